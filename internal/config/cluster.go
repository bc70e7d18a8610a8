package config

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"shoal/internal/network/listen"
)

// Cluster configures how this node connects to other nodes.
type Cluster struct {
	Listen string `yaml:"listen"` // UDP host:port; "" disables clustering
	Name   string `yaml:"name"`   // display name; "" for the hostname
	Site   string `yaml:"site"`   // name of the node's LAN; each stream is sent to a site only once
	Timing string `yaml:"timing"` // heartbeat and election timeouts: lan, wifi or wan
	// Advertise lists the host:port addresses at which other nodes reach this one. If it is empty,
	// the machine's addresses are used.
	Advertise []string `yaml:"advertise"`
	// URL is this node's own base URL for viewers. If it is "", viewers are not steered to this
	// node.
	URL string `yaml:"url"`
	// RTMP is the host:port at which encoders reach this node directly. If it is "", the machine's
	// address is used.
	RTMP string `yaml:"rtmp"`
	// VirtualIP is the cluster's floating IP. If it is "", the IP can be set in the web UI.
	// VirtualName is the IP's mDNS name, or "" for the default.
	VirtualIP   string `yaml:"virtual_ip"`
	VirtualName string `yaml:"virtual_name"`
}

// Validate reports all invalid fields at once.
func (c Cluster) Validate() error {
	var errs []error
	if c.Listen != "" {
		if _, _, err := parseHostPort(c.Listen); err != nil {
			errs = append(errs, fmt.Errorf("listen is %q: must be a UDP address (host:port or :port), or empty to disable clustering",
				truncate(c.Listen)))
		}
	}
	for _, n := range []struct{ key, value string }{{"name", c.Name}, {"site", c.Site}} {
		if len(n.value) > 63 || strings.ContainsFunc(n.value, func(r rune) bool { return r < ' ' || r == 0x7f }) {
			errs = append(errs, fmt.Errorf("%s is %q: must be at most 63 bytes, without control characters", n.key, truncate(n.value)))
		}
	}
	switch c.Timing {
	case "lan", "wifi", "wan":
	default:
		errs = append(errs, fmt.Errorf("timing is %q: must be lan, wifi or wan", truncate(c.Timing)))
	}
	errs = append(errs, c.addressErrors()...)
	if c.URL != "" && !isNodeURL(c.URL) {
		errs = append(errs, fmt.Errorf("url is %q: must be an http or https URL without a path, such as https://node1.example.org",
			truncate(c.URL)))
	}
	errs = append(errs, c.virtualIPErrors()...)
	return errors.Join(errs...)
}

// virtualIPErrors checks the floating IP and its name.
func (c Cluster) virtualIPErrors() (errs []error) {
	if _, err := listen.ParseFloatingIP(c.VirtualIP); c.VirtualIP != "" && err != nil {
		errs = append(errs, fmt.Errorf("virtual_ip is %q: %w", truncate(c.VirtualIP), err))
	}
	if _, err := listen.ParseLocalName(c.VirtualName); err != nil {
		errs = append(errs, fmt.Errorf("virtual_name is %q: %w", truncate(c.VirtualName), err))
	}
	switch {
	case c.VirtualIP != "" && c.Listen == "":
		errs = append(errs, errors.New("virtual_ip requires cluster.listen"))
	case c.VirtualIP == "" && c.VirtualName != "":
		errs = append(errs, errors.New("virtual_name requires cluster.virtual_ip"))
	}
	return errs
}

// addressErrors checks the rtmp address and the advertised addresses, which follow the same rule.
func (c Cluster) addressErrors() (errs []error) {
	for _, a := range append([]string{c.RTMP}, c.Advertise...) {
		if a == "" || isDialable(a) {
			continue
		}
		key := "advertise contains"
		if a == c.RTMP {
			key = "rtmp is"
		}
		errs = append(errs, fmt.Errorf("%s %q: must be host:port", key, truncate(a)))
	}
	return errs
}

// parseHostPort splits an address of the form host:port or :port. The port must be a number.
func parseHostPort(address string) (host string, port uint64, err error) {
	host, portText, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, err
	}
	port, err = strconv.ParseUint(portText, 10, 16)
	return host, port, err
}

// isDialable reports whether address has a host and a port other than 0.
func isDialable(address string) bool {
	host, port, err := parseHostPort(address)
	if err != nil {
		return false
	}
	return host != "" && port != 0
}

// isNodeURL reports whether text is an HTTP or HTTPS URL without a path or a query.
func isNodeURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil {
		return false
	}
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	return isHTTP && u.Host != "" && strings.Trim(u.Path, "/") == "" && u.RawQuery == ""
}
