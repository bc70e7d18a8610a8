package listen

import (
	"cmp"
	"errors"
	"net/netip"
	"strings"
)

// ParseFloatingIP parses a floating IP: an address that a cluster's nodes share on their local
// network. It ignores a prefix length, which users of keepalived often add.
func ParseFloatingIP(text string) (netip.Addr, error) {
	text = strings.TrimSpace(text)
	addr, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(text, "["), "]"))
	if p, prefixErr := netip.ParsePrefix(text); prefixErr == nil {
		addr, err = p.Addr(), nil
	}
	notAnAddress := errors.New("must be an IP address without a port, such as 192.168.1.50")
	if err != nil {
		return netip.Addr{}, notAnAddress
	}
	switch {
	case addr.Zone() != "":
		return netip.Addr{}, notAnAddress
	case !addr.IsGlobalUnicast():
		return netip.Addr{}, errors.New("must not be a loopback, link-local, multicast or broadcast address")
	}
	return addr.Unmap(), nil
}

// ParseLocalName returns the mDNS name of a floating IP in lower case, with the suffix ".local". An
// empty text gives the default, shoal-cluster.local, which differs from the default host name of an
// appliance.
func ParseLocalName(text string) (string, error) {
	text = cmp.Or(strings.ToLower(strings.TrimSpace(text)), "shoal-cluster")
	label := strings.TrimSuffix(strings.TrimSuffix(text, "."), ".local")
	if strings.Contains(label, ".") || !dnsName.MatchString(label) {
		return "", errors.New("must be up to 63 letters, digits and hyphens, such as live.local")
	}
	return label + ".local", nil
}
