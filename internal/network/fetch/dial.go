package fetch

import (
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"
)

// Dialer returns a dialer for user-supplied addresses, such as cameras and restream targets. Unless
// allowPrivate is set, it refuses private and internal addresses with ErrForbidden. It checks each
// address after name resolution, so DNS cannot bypass the check.
func Dialer(allowPrivate bool) *net.Dialer {
	d := &net.Dialer{Timeout: 10 * time.Second}
	if !allowPrivate {
		d.Control = func(_, address string, _ syscall.RawConn) error { return checkPublicAddress(address) }
	}
	return d
}

// checkPublicAddress returns ErrForbidden unless an ip:port address is public. It uses the check of
// a zero Client, which allows no private network.
func checkPublicAddress(address string) error {
	const isPlainHTTP = false // skips the rule that requires HTTPS, because the caller chooses the protocol
	return new(Client).checkAddress(address, isPlainHTTP)
}

// CheckHost returns ErrForbidden if host is localhost or a private IP address. It does not resolve
// names, so it is only suitable for rejecting form input early. The connection must still be made
// with Dialer.
func CheckHost(host string) error {
	if strings.EqualFold(host, "localhost") {
		host = "127.0.0.1"
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return checkPublicAddress(netip.AddrPortFrom(ip, 0).String()) // the port is not checked
	}
	return nil
}
