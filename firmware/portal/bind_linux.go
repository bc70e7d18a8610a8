package portal

import (
	"errors"
	"syscall"
)

// bindToInterface keeps packets from other interfaces out; Linux accepts a local address on any of
// them. It also allows binding before networkd has assigned the address.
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
