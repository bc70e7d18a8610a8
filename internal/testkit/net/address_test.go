//go:build linux

package testnet

import (
	"net"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestHostHasOnlyItsIPv4Address(t *testing.T) {
	h := New(t, 1).Host(t, "viewer")
	err := h.Do(func() {
		link, err := net.InterfaceByName(device)
		if err != nil {
			t.Error(err)
			return
		}
		addrs, err := link.Addrs()
		if want := h.Addr.String() + "/24"; err != nil || len(addrs) != 1 || addrs[0].String() != want {
			t.Errorf("Addrs() = %v, %v; want only %s", addrs, err, want)
		}
	})
	assert.NoError(t, err)
}
