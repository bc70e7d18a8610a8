// Package forwarded parses the X-Forwarded-For header.
package forwarded

import (
	"iter"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Hops yields the addresses in X-Forwarded-For from right to left, so the one that the nearest
// proxy added comes first. They have no zone, and IPv4 is unmapped. An entry that is not an address,
// such as "unknown", yields the zero value.
func Hops(h http.Header) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		for _, line := range slices.Backward(h["X-Forwarded-For"]) {
			for end := len(line); end >= 0; {
				comma := strings.LastIndexByte(line[:end], ',')
				if !yield(parseHop(line[comma+1 : end])) {
					return
				}
				end = comma
			}
		}
	}
}

// parseHop ignores a port, which IIS and Azure's Application Gateway add, and brackets around IPv6.
func parseHop(text string) netip.Addr {
	text = strings.TrimSpace(text)
	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		text += ":0"
	}
	addr, err := netip.ParseAddr(text)
	if err != nil {
		withPort, _ := netip.ParseAddrPort(text)
		addr = withPort.Addr()
	}
	return addr.Unmap().WithZone("")
}
