//go:build !linux

package floating

import (
	"errors"
	"net/netip"
)

// kernelDevice fails every operation, because a floating IP requires Linux.
type kernelDevice struct{}

// privileged returns true so that the Keeper uses kernelDevice instead of the helper process.
func privileged() bool { return true }

func (*kernelDevice) do(operation, netip.Addr) error {
	return errors.New("a floating IP requires Linux")
}
func (*kernelDevice) close() {}
