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
		d.Control = func(_, address string, _ syscall.RawConn) error { return new(Client).checkAddress(address, false) }
	}
	return d
}

// CheckHost returns ErrForbidden if host is localhost or a private IP address. It does not resolve
// names, so it is only suitable for rejecting form input early. The connection must still be made
// with Dialer.
func CheckHost(host string) error {
	if strings.EqualFold(host, "localhost") {
		host = "127.0.0.1"
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return new(Client).checkAddress(netip.AddrPortFrom(ip, 0).String(), false)
	}
	return nil
}
