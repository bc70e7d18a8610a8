package discover

import (
	"errors"
	"net"
	"slices"
	"strings"

	"shoal/internal/network/listen"
)

// The DNS-SD service name and domain (RFC 6763, section 7).
const (
	service = "_shoal._tcp"
	domain  = "local"
	suffix  = "." + service + "." + domain + "."
)

var errNoNetwork = errors.New("no multicast-capable network interface is up: " +
	"connect this node to a network, or specify the other node's address")

// interfaces lists the multicast interfaces that are up, except loopback.
func interfaces() ([]net.Interface, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	const want = net.FlagUp | net.FlagMulticast
	var out []net.Interface
	for _, i := range all {
		if i.Flags&want == want && i.Flags&net.FlagLoopback == 0 {
			out = append(out, i)
		}
	}
	return out, nil
}

// Reach returns the names of the network interfaces on which to announce a socket with the given
// bound address. These are the interfaces on which the socket is reachable. For an unspecified
// address it returns nil, which means all interfaces. The ok result is false if no interface
// qualifies, for example for a loopback address.
func Reach(bound net.IP) (names []string, ok bool) {
	if bound == nil || bound.IsUnspecified() {
		return nil, true
	}
	all, err := interfaces()
	if err != nil {
		return nil, false
	}
	for _, i := range all {
		localIPs, _ := addresses(i)
		if slices.ContainsFunc(localIPs, bound.Equal) {
			return []string{i.Name}, true
		}
	}
	return nil, false
}

// addresses returns the interface's addresses that other machines can use to reach this node.
func addresses(i net.Interface) ([]net.IP, error) {
	all, err := i.Addrs()
	if err != nil {
		return nil, err
	}
	// OwnAddrs lists the machine's addresses without the floating IP, which moves between nodes.
	ownAddrs, err := listen.OwnAddrs()
	if err != nil {
		return nil, err
	}
	var out []net.IP
	for _, a := range all {
		if !slices.ContainsFunc(ownAddrs, func(o net.Addr) bool { return o.String() == a.String() }) {
			continue // a floating IP does not identify a node
		}
		if n, ok := a.(*net.IPNet); ok && !n.IP.IsMulticast() && !n.IP.IsUnspecified() {
			out = append(out, n.IP)
		}
	}
	return out, nil
}

// isServiceName reports whether a query is for this service or for the list of services. DNS names are
// case-insensitive.
func isServiceName(name string) bool {
	name = strings.ToLower(name)
	return strings.HasSuffix("."+name, suffix) || name == "_services._dns-sd._udp."+domain+"."
}
