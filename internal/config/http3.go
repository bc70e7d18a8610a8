package config

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
)

const firstUnprivilegedPort = 1024

// http3Warnings lists reasons why browsers may not use HTTP/3 although it is enabled.
func (c *Config) http3Warnings() (warnings []string) {
	if !c.HTTP3 || c.HTTPS == "" || c.Cluster.Listen == "" {
		return nil
	}
	httpsHost, httpsPort := splitAddress(c.HTTPS)
	udpHost, udpPort := splitAddress(c.Cluster.Listen)
	// Chromium assumes that an unprivileged port may belong to a different user.
	if 0 < httpsPort && httpsPort < firstUnprivilegedPort && udpPort >= firstUnprivilegedPort {
		warnings = append(warnings, fmt.Sprintf("https is on port %d and cluster.listen, which serves HTTP/3, is on port %d: "+
			"Chromium does not switch from a port below %d "+
			"to an unprivileged port; set cluster.listen to :%d", httpsPort, udpPort, firstUnprivilegedPort, httpsPort))
	}
	if udpHost != "" && udpHost != httpsHost {
		warnings = append(warnings, fmt.Sprintf("HTTP/3 is served only on %s, the address of cluster.listen: "+
			"viewers who connect to other addresses cannot use it", udpHost))
	}
	return warnings
}

// splitAddress splits an address. host is "" for a wildcard, and port is 0 if it is invalid or
// dynamic.
func splitAddress(address string) (host string, port int) {
	host, text, _ := net.SplitHostPort(address)
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
		host = ""
	}
	port, _ = strconv.Atoi(text)
	return host, port
}
