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
	dump, _ := syscall.NetlinkRIB(syscall.RTM_GETADDR, syscall.AF_UNSPEC) // on failure, all are kept
	messages, _ := syscall.ParseNetlinkMessage(dump)
	unusable := map[netip.Addr]bool{}
	for _, m := range messages {
		if m.Header.Type != syscall.RTM_NEWADDR || len(m.Data) < syscall.SizeofIfAddrmsg {
			continue
		}
		flags, index := m.Data[2], int(binary.NativeEndian.Uint32(m.Data[4:])) // fields of struct ifaddrmsg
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
