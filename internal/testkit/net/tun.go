//go:build linux

package testnet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log"
	"net/netip"
	"os"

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

// configure sets up lo and the TUN device in the thread's namespace (netdevice(7)).
func configure(a netip.Addr) error {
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
		{device, unix.SIOCSIFNETMASK, address([4]byte{255, 255, 255, 0})},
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
	if err := addDefaultRoute(req.Uint32()); err != nil {
		return fmt.Errorf("add the default route: %w", err)
	}
	return nil
}

// addDefaultRoute adds a default route through an interface (rtnetlink(7), RTM_NEWROUTE).
func addDefaultRoute(index uint32) error {
	sock, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(sock) }()
	order := binary.NativeEndian
	msg := make([]byte, 0, 36)
	msg = order.AppendUint32(msg, 36) // struct nlmsghdr: length, type, flags, sequence, sender
	msg = order.AppendUint16(msg, unix.RTM_NEWROUTE)
	msg = order.AppendUint16(msg, unix.NLM_F_REQUEST|unix.NLM_F_CREATE|unix.NLM_F_ACK)
	msg = order.AppendUint32(msg, 1)
	msg = order.AppendUint32(msg, 0)
	// struct rtmsg, with a destination prefix length of 0
	msg = append(msg, unix.AF_INET, 0, 0, 0, unix.RT_TABLE_MAIN, unix.RTPROT_BOOT, unix.RT_SCOPE_LINK, unix.RTN_UNICAST, 0, 0, 0, 0)
	msg = order.AppendUint16(msg, 8) // struct rtattr: length, type; the interface's number
	msg = order.AppendUint16(msg, unix.RTA_OIF)
	msg = order.AppendUint32(msg, index)
	if err := unix.Sendto(sock, msg, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return err
	}
	answer := make([]byte, 4096)
	n, _, err := unix.Recvfrom(sock, answer, 0)
	switch {
	case err != nil:
		return err
	case n < 20 || order.Uint16(answer[4:]) != unix.NLMSG_ERROR:
		return errors.New("unexpected netlink reply")
	}
	if errno := int32(order.Uint32(answer[16:])); errno != 0 {
		return unix.Errno(-errno)
	}
	return nil
}
