package portal

import (
	"errors"
	"syscall"
)

// bindToInterface returns a socket control function that restricts the socket to one interface.
// Binding to an address is not enough, because Linux accepts packets for a local address on any
// interface. The function also allows binding before networkd has assigned the address.
func bindToInterface(iface string) func(_, _ string, c syscall.RawConn) error {
	return func(_, _ string, c syscall.RawConn) error {
		var optionErr error
		err := c.Control(func(fd uintptr) {
			optionErr = errors.Join(
				syscall.BindToDevice(int(fd), iface),
				syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, syscall.IP_FREEBIND, 1),
			)
		})
		return errors.Join(err, optionErr)
	}
}
