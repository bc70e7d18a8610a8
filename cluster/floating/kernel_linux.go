package floating

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// kernelDevice implements device by changing the kernel's network configuration directly. The
// process must have CAP_NET_ADMIN and CAP_NET_RAW.
type kernelDevice struct {
	addr      netip.Addr
	iface     *net.Interface // nil unless addr is held
	renewedAt time.Time
}

// privileged reports whether the process has the capabilities that kernelDevice needs.
func privileged() bool {
	const required = 1<<unix.CAP_NET_ADMIN | 1<<unix.CAP_NET_RAW
	// The kernel fills in two words of 32 capabilities each. Both required ones are in the first.
	var sets [2]unix.CapUserData
	if err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]); err != nil {
		return false
	}
	return sets[0].Effective&required == required
}

// do carries out one operation on the floating IP addr. opCheck only tests the process's privileges.
// opAnnounce fails unless this device holds the address.
func (k *kernelDevice) do(op operation, addr netip.Addr) error {
	switch {
	case op == opRelease:
		k.close()
		return nil
	case !privileged():
		return Problem{Code: NoPrivilege}
	case op == opCheck:
		return nil
	}
	iface, err := findInterface(addr)
	switch {
	case err != nil:
		return err
	case op == opHold:
		return k.hold(iface, addr)
	case op == opProbe:
		return probe(iface, addr)
	case op == opAnnounce && k.holds(iface, addr):
		return announce(iface, addr)
	}
	return fmt.Errorf("operation %q is not possible", op)
}

// holds reports whether addr is still assigned to iface. It returns false if the last renewal is
// older than addressLifetime, because the address has then expired and another node may have taken
// it.
func (k *kernelDevice) holds(iface *net.Interface, addr netip.Addr) bool {
	return k.iface != nil && k.iface.Index == iface.Index && k.addr == addr && time.Since(k.renewedAt) < addressLifetime
}

// hold renews addr if the device already holds it. Otherwise it probes for conflicts, adds the
// address to iface and announces it.
func (k *kernelDevice) hold(iface *net.Interface, addr netip.Addr) error {
	isRenewal := k.holds(iface, addr)
	if !isRenewal {
		k.close()
		if err := probe(iface, addr); err != nil {
			return err
		}
	}
	k.addr, k.iface, k.renewedAt = addr, iface, time.Now()
	if err := k.sendNetlink(unix.RTM_NEWADDR, netlink.Create|netlink.Replace); err != nil {
		k.close()
		return fmt.Errorf("add %s to %s: %w", addr, iface.Name, err)
	}
	if isRenewal {
		return nil
	}
	return announce(iface, addr)
}

func (k *kernelDevice) close() {
	if k.iface != nil {
		_ = k.sendNetlink(unix.RTM_DELADDR, 0) // on failure, the address expires anyway
		k.iface = nil
	}
}

// sendNetlink adds, renews or deletes the address. The address has a single-host prefix and is
// marked as deprecated from the start. As a result, neither the kernel nor the node treats it as
// one of the machine's own addresses.
func (k *kernelDevice) sendNetlink(kind netlink.HeaderType, flags netlink.HeaderFlags) error {
	// The header is a struct ifaddrmsg: family, prefix length, flags and scope (one byte each), and
	// then the interface index.
	header := make([]byte, unix.SizeofIfAddrmsg)
	header[0], header[1] = unix.AF_INET, byte(k.addr.BitLen())
	if k.addr.Is6() {
		// The hold method has already probed for duplicates.
		header[0], header[2] = unix.AF_INET6, unix.IFA_F_NODAD
	}
	binary.NativeEndian.PutUint32(header[4:], uint32(k.iface.Index))
	// The first field, the preferred lifetime, stays 0. That marks the address as deprecated.
	lifetimes := make([]byte, unix.SizeofIfaCacheinfo)
	binary.NativeEndian.PutUint32(lifetimes[4:], uint32(addressLifetime/time.Second)) // ifa_valid
	attributes, err := netlink.MarshalAttributes([]netlink.Attribute{
		{Type: unix.IFA_LOCAL, Data: k.addr.AsSlice()},
		{Type: unix.IFA_ADDRESS, Data: k.addr.AsSlice()},
		{Type: unix.IFA_CACHEINFO, Data: lifetimes},
	})
	if err != nil {
		return err
	}
	c, err := netlink.Dial(unix.NETLINK_ROUTE, nil)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Execute(netlink.Message{
		Header: netlink.Header{Type: kind, Flags: netlink.Request | netlink.Acknowledge | flags},
		Data:   append(header, attributes...),
	})
	return err
}
