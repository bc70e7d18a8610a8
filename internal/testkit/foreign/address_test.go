package foreign

import (
	"io"
	"net"
	"net/netip"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestFreeAddress(t *testing.T) {
	for network, listen := range map[string]func(string) (io.Closer, error){
		"tcp": func(address string) (io.Closer, error) { return net.Listen("tcp", address) },
		"udp": func(address string) (io.Closer, error) { return net.ListenPacket("udp", address) },
	} {
		t.Run(network, func(t *testing.T) {
			address := FreeAddress(t)
			port := int(netip.MustParseAddrPort(address).Port())
			if lockPort(t, port) {
				t.Errorf("port %d was locked twice", port)
			}
			socket, err := listen(address)
			assert.NoError(t, err)
			defer socket.Close()
			if portUnused(port) {
				t.Errorf("portUnused(%d) = true for a bound port", port)
			}
		})
	}
}
