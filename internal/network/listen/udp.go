package listen

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
)

// QUICPacketSize is the InitialPacketSize of every QUIC connection, and the smallest that RFC 9000
// allows. The default does not fit a tunnel with an MTU of 1280. Path MTU discovery raises it.
const QUICPacketSize = 1200

// ListenUDP opens a UDP socket on address, "host:port". Port 0 picks a free port, and an empty host
// means all addresses.
func ListenUDP(ctx context.Context, name, address string) (*net.UDPConn, error) {
	var lc net.ListenConfig
	c, err := lc.ListenPacket(ctx, "udp", address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("listen for %s: another process is using %s (UDP); stop it or configure a different address: %w",
			name, address, err)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("listen for %s: %s (UDP) is a privileged port; use a port above 1023 or grant CAP_NET_BIND_SERVICE: %w",
			name, address, err)
	case err != nil:
		return nil, fmt.Errorf("listen for %s: %w", name, err)
	}
	return c.(*net.UDPConn), nil
}
