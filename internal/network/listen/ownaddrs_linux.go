package listen

import (
	"encoding/binary"
	"net"
	"net/netip"
	"syscall"
)

// unusableAddrs returns the addresses that OwnAddrs omits. It reads them through netlink, because
// package net does not expose address flags.
func unusableAddrs() map[netip.Addr]bool {
	interfaces, _ := net.Interfaces()
	down := map[int]bool{}
	for _, i := range interfaces {
		down[i.Index] = i.Flags&net.FlagRunning == 0
	}
	// If this request fails, all addresses are kept.
	dump, _ := syscall.NetlinkRIB(syscall.RTM_GETADDR, syscall.AF_UNSPEC)
	messages, _ := syscall.ParseNetlinkMessage(dump)
	unusable := map[netip.Addr]bool{}
	for _, m := range messages {
		if m.Header.Type != syscall.RTM_NEWADDR || len(m.Data) < syscall.SizeofIfAddrmsg {
			continue
		}
		// These are fields of struct ifaddrmsg.
		flags, index := m.Data[2], int(binary.NativeEndian.Uint32(m.Data[4:]))
		if flags&syscall.IFA_F_DEPRECATED == 0 && !down[index] {
			continue
		}
		attributes, _ := syscall.ParseNetlinkRouteAttr(&m)
		for _, a := range attributes {
			if a.Attr.Type == syscall.IFA_ADDRESS || a.Attr.Type == syscall.IFA_LOCAL {
				addr, _ := netip.AddrFromSlice(a.Value)
				unusable[addr] = true
			}
		}
	}
	return unusable
}
