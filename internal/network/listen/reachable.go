package listen

import (
	"net"
	"strconv"
)

// ReachableAddrs returns the host:port addresses at which other machines can reach a socket. For a
// wildcard IP, these are up to eight of the machine's addresses.
func ReachableAddrs(ip net.IP, port int) (all []string) {
	if ip != nil && !ip.IsUnspecified() {
		return []string{net.JoinHostPort(ip.String(), strconv.Itoa(port))}
	}
	for _, h := range Hosts() {
		all = append(all, net.JoinHostPort(h, strconv.Itoa(port)))
	}
	return all[:min(len(all), 8)]
}
