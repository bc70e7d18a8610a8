package webrtc

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
)

// Config describes how clients reach an Endpoint.
type Config struct {
	// Advertise lists addresses that are forwarded to the endpoint, as host or host:port. They are
	// offered in addition to the machine's own. Hostnames are resolved for each connection.
	Advertise []string `yaml:"advertise"`
}

// Validate reports all errors at once.
func (c Config) Validate() error {
	var errs []error
	for _, a := range c.Advertise {
		if _, _, ok := splitAddress(a, 0); !ok {
			errs = append(errs, fmt.Errorf("advertise contains %q: must be an IP address or a hostname, with an optional port", a))
		}
	}
	return errors.Join(errs...)
}

// splitAddress parses host or host:port.
func splitAddress(address string, defaultPort uint16) (host string, port uint16, ok bool) {
	host, port = address, defaultPort
	if h, p, err := net.SplitHostPort(address); err == nil {
		n, err := strconv.ParseUint(p, 10, 16)
		if err != nil {
			return "", 0, false
		}
		if n == 0 {
			return "", 0, false
		}
		host, port = h, uint16(n)
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return host, port, !ip.IsUnspecified() && !ip.IsMulticast() && ip.Zone() == ""
	}
	return host, port, hostname.MatchString(host)
}

var hostname = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9.-]*$`)
