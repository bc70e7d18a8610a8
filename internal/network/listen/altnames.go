package listen

import (
	"crypto/x509"
	"fmt"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
)

// localNetworks lists the networks that the local CA may certify. None is routed on the Internet.
var localNetworks = []netip.Prefix{
	netip.MustParsePrefix("127.0.0.0/8"),    // RFC 1122, section 3.2.1.3
	netip.MustParsePrefix("10.0.0.0/8"),     // RFC 1918
	netip.MustParsePrefix("172.16.0.0/12"),  // RFC 1918
	netip.MustParsePrefix("192.168.0.0/16"), // RFC 1918
	netip.MustParsePrefix("169.254.0.0/16"), // RFC 3927
	netip.MustParsePrefix("100.64.0.0/10"),  // RFC 6598, also used by private overlays
	netip.MustParsePrefix("::1/128"),        // RFC 4291, section 2.5.3
	netip.MustParsePrefix("fc00::/7"),       // RFC 4193
}

// localDomains are the domains that are not delegated in the Internet: localhost and local (RFC
// 6761, RFC 6762), home.arpa (RFC 8375), internal (reserved for private use by ICANN's board in
// 2024).
var localDomains = []string{"localhost", "local", "home.arpa", "internal"}

// IsLocalName reports whether a host name cannot exist in the public DNS.
func IsLocalName(name string) bool {
	name = strings.TrimSuffix(strings.ToLower(name), ".")
	return !strings.Contains(name, ".") ||
		slices.ContainsFunc(localDomains, func(domain string) bool { return strings.HasSuffix("."+name, "."+domain) })
}

// dnsName is a host name in the preferred syntax (RFC 1123, section 2.1). It must be in lower case,
// as in certificates.
var dnsName = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

// checkHost validates an entry of tls.hosts.
func checkHost(h string) error {
	if _, err := netip.ParseAddr(h); err == nil && !strings.Contains(h, "%") {
		return nil
	}
	if len(h) > 253 || !dnsName.MatchString(h) {
		return fmt.Errorf("hosts contains %q: must be a lowercase hostname or an IP address, without scheme or port", h)
	}
	return nil
}

// altNames holds a certificate's subject alternative names.
type altNames struct {
	dns []string
	ips []net.IP
}

// wantedNames returns the node's current names: localhost, its .local name, its local addresses and
// the configured hosts.
func (a *localCA) wantedNames() (altNames, error) {
	host, err := os.Hostname()
	if err != nil {
		return altNames{}, fmt.Errorf("get hostname: %w", err)
	}
	n := altNames{dns: []string{"localhost"}}
	firstLabel, _, _ := strings.Cut(strings.ToLower(host), ".")
	if localName := firstLabel + ".local"; checkHost(localName) == nil {
		n.dns = append(n.dns, localName)
	}
	for _, h := range a.hosts {
		if ip, err := netip.ParseAddr(h); err == nil {
			n.addIP(ip)
		} else if !slices.Contains(n.dns, h) {
			n.dns = append(n.dns, h)
		}
	}
	if a.aliases != nil {
		n.addAliases(a.aliases())
	}
	addrs, err := a.addrs()
	if err != nil {
		return altNames{}, fmt.Errorf("list interface addresses: %w", err)
	}
	for _, addr := range addrs {
		p, err := netip.ParsePrefix(addr.String())
		if err == nil && slices.ContainsFunc(localNetworks, func(local netip.Prefix) bool { return local.Contains(p.Addr().Unmap()) }) {
			n.addIP(p.Addr())
		}
	}
	return n, nil
}

// addAliases adds the aliases that are local addresses or .local names. It skips any other alias,
// because violating the CA's name constraints would invalidate the certificate.
func (n *altNames) addAliases(aliases []string) {
	for _, alias := range aliases {
		ip, _ := netip.ParseAddr(alias)
		if slices.ContainsFunc(localNetworks, func(p netip.Prefix) bool { return p.Contains(ip) }) {
			n.addIP(ip)
		} else if strings.HasSuffix(alias, ".local") && !slices.Contains(n.dns, alias) {
			n.dns = append(n.dns, alias)
		}
	}
}

func (n *altNames) addIP(addr netip.Addr) {
	ip := net.IP(addr.Unmap().AsSlice())
	if !slices.ContainsFunc(n.ips, ip.Equal) {
		n.ips = append(n.ips, ip)
	}
}

// coveredBy reports whether leaf covers all of n. Extra names are fine, because a removed address
// may return.
func (n altNames) coveredBy(leaf *x509.Certificate) bool {
	for _, d := range n.dns {
		if !slices.Contains(leaf.DNSNames, d) {
			return false
		}
	}
	for _, ip := range n.ips {
		if !slices.ContainsFunc(leaf.IPAddresses, ip.Equal) {
			return false
		}
	}
	return true
}

// nameConstraints returns the domains and networks that the local CA may certify: all local ones,
// plus the given hosts.
func nameConstraints(hosts []string) (dns []string, ips []*net.IPNet) {
	dns = slices.Clone(localDomains)
	nets := slices.Clone(localNetworks)
	for _, h := range hosts {
		if ip, err := netip.ParseAddr(h); err == nil {
			nets = append(nets, netip.PrefixFrom(ip.Unmap(), ip.Unmap().BitLen()))
		} else {
			dns = append(dns, h)
		}
	}
	for _, p := range nets {
		ips = append(ips, &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())})
	}
	return dns, ips
}
