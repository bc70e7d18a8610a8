//go:build linux

package testnet

import (
	"errors"
	"fmt"
	"log"
	"net"
	"net/netip"
	"os"
	"testing"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// mtu is below Ethernet's, as behind many DSL routers, and large enough for QUIC.
const mtu = 1400

// device is the name of a host's interface. Chromium ignores interfaces whose names start with
// "tun", so it would consider the host offline, and abort its first requests.
const device = "eth0"

// openTUN creates a TUN device in the thread's namespace, with address a and a default route.
func openTUN(a netip.Addr) (_ *os.File, err error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/net/tun: %w", err)
	}
	defer func() {
		if err != nil {
			_ = unix.Close(fd)
		}
	}()
	req, err := unix.NewIfreq(device)
	if err != nil {
		return nil, err
	}
	req.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, req); err != nil {
		return nil, fmt.Errorf("create %s: %w", device, err)
	}
	// Linux would announce a link-local address up to a second later, and Chromium aborts its
	// requests when an address changes. The setting is missing if the kernel has no IPv6.
	err = os.WriteFile("/proc/sys/net/ipv6/conf/"+device+"/disable_ipv6", []byte("1"), 0)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		// Containers often have a read-only /proc/sys, and most tests work with IPv6 on.
		log.Printf("testnet: cannot turn off IPv6: %v", err)
	}
	if err := configure(a); err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), device), nil
}

// subnetOf returns a host's address with the length of its subnet.
func subnetOf(a netip.Addr) netip.Prefix {
	if a.IsPrivate() {
		return netip.PrefixFrom(a, 24)
	}
	return netip.PrefixFrom(a, 32) // hosts on the Internet are not each other's neighbors
}

// configure sets up lo and the TUN device in the thread's namespace (netdevice(7)).
func configure(a netip.Addr) error {
	mask := [4]byte(net.CIDRMask(subnetOf(a).Bits(), 32))
	sock, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(sock) }()
	set := func(name string, request uint, fill func(*unix.Ifreq) error) (*unix.Ifreq, error) {
		req, err := unix.NewIfreq(name)
		if err == nil {
			err = fill(req)
		}
		if err == nil {
			err = unix.IoctlIfreq(sock, request, req)
		}
		if err != nil {
			return nil, fmt.Errorf("configure %s (%#x): %w", name, request, err)
		}
		return req, nil
	}
	flags := func(f uint16) func(*unix.Ifreq) error {
		return func(req *unix.Ifreq) error { req.SetUint16(f); return nil }
	}
	address := func(ip [4]byte) func(*unix.Ifreq) error {
		return func(req *unix.Ifreq) error { return req.SetInet4Addr(ip[:]) }
	}
	for _, step := range []struct {
		name string
		what uint
		fill func(*unix.Ifreq) error
	}{
		{"lo", unix.SIOCSIFFLAGS, flags(unix.IFF_UP)},
		{device, unix.SIOCSIFADDR, address(a.As4())},
		{device, unix.SIOCSIFNETMASK, address(mask)},
		{device, unix.SIOCSIFMTU, func(req *unix.Ifreq) error { req.SetUint32(mtu); return nil }},
		{device, unix.SIOCSIFFLAGS, flags(unix.IFF_UP | unix.IFF_MULTICAST)},
	} {
		if _, err := set(step.name, step.what, step.fill); err != nil {
			return err
		}
	}
	req, err := set(device, unix.SIOCGIFINDEX, func(*unix.Ifreq) error { return nil })
	if err != nil {
		return err
	}
	if err := addRoute(req.Uint32(), netip.PrefixFrom(netip.IPv4Unspecified(), 0), ""); err != nil {
		return fmt.Errorf("add the default route: %w", err)
	}
	return nil
}

// UseCUBIC makes CUBIC the default for the host's TCP connections to other hosts, as it is on most
// machines. It works like "ip route add ... congctl cubic", because a namespace cannot always
// change the default that it inherits.
func (h *Host) UseCUBIC(tb testing.TB) {
	tb.Helper()
	var err error
	enterErr := h.Do(func() {
		var link *net.Interface
		if link, err = net.InterfaceByName(device); err == nil {
			// These two /25 routes cover the host's /24 subnet. They are more specific than the
			// interface's own route, and so take precedence over it.
			low, high := h.ExternalAddr.As4(), h.ExternalAddr.As4()
			low[3], high[3] = 0, 128
			err = errors.Join(
				addRoute(uint32(link.Index), netip.PrefixFrom(netip.AddrFrom4(low), 25), "cubic"),
				addRoute(uint32(link.Index), netip.PrefixFrom(netip.AddrFrom4(high), 25), "cubic"))
		}
	})
	if err := errors.Join(enterErr, err); err != nil {
		tb.Fatalf("host %s: select CUBIC: %v", h.Name, err)
	}
}

// addRoute adds a route through an interface (rtnetlink(7), RTM_NEWROUTE). If a congestion
// controller is named, the route's TCP connections start with it.
func addRoute(index uint32, to netip.Prefix, controller string) error {
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, nil)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	attributes := netlink.NewAttributeEncoder()
	attributes.Uint32(unix.RTA_OIF, index)
	attributes.Bytes(unix.RTA_DST, to.Addr().AsSlice())
	if controller != "" {
		attributes.Nested(unix.RTA_METRICS, func(metrics *netlink.AttributeEncoder) error {
			metrics.String(unix.RTAX_CC_ALGO, controller)
			return nil
		})
	}
	encoded, err := attributes.Encode()
	if err != nil {
		return err
	}
	// This is a struct rtmsg: the family, the lengths of the destination and source prefixes, the type
	// of service, the table, the protocol, the scope, the type, and four bytes of flags.
	rtmsg := []byte{
		unix.AF_INET, byte(to.Bits()), 0, 0, unix.RT_TABLE_MAIN, unix.RTPROT_BOOT,
		unix.RT_SCOPE_LINK, unix.RTN_UNICAST, 0, 0, 0, 0,
	}
	_, err = conn.Execute(netlink.Message{
		Header: netlink.Header{Type: unix.RTM_NEWROUTE, Flags: netlink.Request | netlink.Create | netlink.Acknowledge},
		Data:   append(rtmsg, encoded...),
	})
	return err
}
