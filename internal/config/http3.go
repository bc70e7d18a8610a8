package config

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
)

// lowPort is the first port that programs may use without a privilege.
const lowPort = 1024

// http3Warnings are why browsers may not come to HTTP/3 though it is on.
func (c *Config) http3Warnings() (w []string) {
	if !c.HTTP3 || c.HTTPS == "" || c.Cluster.Listen == "" {
		return nil
	}
	httpsHost, httpsPort := place(c.HTTPS)
	udpHost, udpPort := place(c.Cluster.Listen)
	// Chromium takes what listens above for somebody else's than what listens below.
	if 0 < httpsPort && httpsPort < lowPort && udpPort >= lowPort {
		w = append(w, fmt.Sprintf("https is on port %d and cluster.listen, which serves HTTP/3, is on port %d: Chromium does not switch from a port below %d "+
			"to an unprivileged port; set cluster.listen to :%d", httpsPort, udpPort, lowPort, httpsPort))
	}
	if udpHost != "" && udpHost != httpsHost {
		w = append(w, fmt.Sprintf("HTTP/3 is served only on %s, the address of cluster.listen: viewers who connect to other addresses cannot use it", udpHost))
	}
	return w
}

// place is a host and a port; the host is "" for every address, the port 0 where it cannot be read or is the kernel's choice.
func place(address string) (host string, port int) {
	host, text, _ := net.SplitHostPort(address)
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
		host = ""
	}
	port, _ = strconv.Atoi(text)
	return host, port
}
