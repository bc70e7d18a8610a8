//go:build !linux

package portal

import (
	"errors"
	"syscall"
)

// bindToInterface returns a socket control function that always fails, because the portal requires
// Linux.
func bindToInterface(string) func(_, _ string, c syscall.RawConn) error {
	return func(_, _ string, _ syscall.RawConn) error { return errors.ErrUnsupported }
}
