//go:build linux

package testnet

import (
	"net/netip"
	"os/exec"
	"testing"

	"shoal/internal/testkit/testenv"
)

// AddPublicAddress gives a host a second address that is not private, from a range that is reserved
// for documentation. The existing hosts connect to it with CUBIC by default.
func (n *Network) AddPublicAddress(tb testing.TB, h *Host) netip.Addr {
	tb.Helper()
	addr, program := netip.AddrFrom4([4]byte{203, 0, 113, byte(h.number)}), testenv.Program(tb, "ip")
	n.mu.Lock()
	n.byAddr[addr.As4()] = h
	hosts := n.hosts
	n.mu.Unlock()
	// h gets the address, and every other host gets a route to it.
	for _, host := range hosts {
		cmd := exec.Command(program, "route", "add", addr.String(), "dev", device, "congctl", "cubic")
		if host == h {
			cmd = exec.Command(program, "address", "add", addr.String(), "dev", "lo")
		}
		err := host.Start(cmd)
		if err == nil {
			err = cmd.Wait()
		}
		if err != nil {
			tb.Fatalf("host %s: %v: %v", host.Name, cmd, err)
		}
	}
	return addr
}
