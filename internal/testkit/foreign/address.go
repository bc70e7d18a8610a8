package foreign

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"
)

// FreeAddress uses ports below 32768, where Linux's default ephemeral range begins, so that the
// kernel does not assign them to other sockets. A listener on port+portCount locks a port.
const firstPort, portCount = 11000, 10000

// FreeAddress returns a loopback address that is unused for both TCP and UDP, for programs that must
// be told their address before they start. No other call, in any process, returns the same address
// until the test ends. Its port is even and the next one is unused too, because RTP needs such a pair.
func FreeAddress(tb testing.TB) string {
	tb.Helper()
	for range 100 {
		port := firstPort + 2*rand.IntN(portCount/2)
		if lockPort(tb, port) && portUnused(port) && portUnused(port+1) {
			return loopback(port)
		}
	}
	tb.Fatal("found no free loopback port")
	return ""
}

// lockPort locks port until the test ends. It returns false if the port is already locked.
func lockPort(tb testing.TB, port int) bool {
	lock, err := net.Listen("tcp", loopback(port+portCount))
	if err != nil {
		return false
	}
	tb.Cleanup(func() { _ = lock.Close() })
	return true
}

func portUnused(port int) bool {
	tcp, err := net.Listen("tcp", loopback(port))
	if err != nil {
		return false
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp", loopback(port))
	if err != nil {
		return false
	}
	defer udp.Close()
	return true
}

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }
