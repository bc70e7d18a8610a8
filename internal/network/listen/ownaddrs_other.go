//go:build !linux

package listen

import "net/netip"

func unusableAddrs() map[netip.Addr]bool { return nil }
