package link

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/quic-go/quic-go"

	"shoal/internal/network/listen"
)

const dialTimeout = 4 * time.Second

var dialConfig = &quic.Config{
	InitialPacketSize:    listen.QUICPacketSize,
	HandshakeIdleTimeout: dialTimeout, MaxIdleTimeout: 6 * time.Second, KeepAlivePeriod: 2 * time.Second,
	MaxIncomingStreams: 2 * MaxSwarms, MaxIncomingUniStreams: -1,
}

// Dial tries all addresses at once and returns the first connection. If a node ID is given, only
// that node accepts the handshake.
func Dial(ctx context.Context, t *quic.Transport, config *tls.Config, node string, addresses []string) (Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	config = config.Clone()
	config.ServerName = node
	type result struct {
		conn *quic.Conn
		err  error
	}
	results := make(chan result)
	for _, address := range addresses {
		go func() {
			conn, err := dialAddress(ctx, t, config, address)
			results <- result{conn, err}
		}()
	}
	var first Conn
	dialErr := fmt.Errorf("no answer from UDP %s", strings.Join(addresses, ", "))
	for range addresses {
		switch r := <-results; {
		case errors.Is(r.err, ErrKeyMismatch):
			dialErr = ErrKeyMismatch
		case r.err != nil:
		case first.Conn == nil:
			first.Conn = r.conn
			cancel()
		default: // another address was faster
			Conn{Conn: r.conn}.Close(CodeNoError, "")
		}
	}
	if first.Conn == nil {
		return first, dialErr
	}
	return first, nil
}

// dialAddress connects to one address. If the host name has an IPv4 address, it uses that address,
// because more networks can reach IPv4.
func dialAddress(ctx context.Context, t *quic.Transport, config *tls.Config, address string) (*quic.Conn, error) {
	host, service, _ := net.SplitHostPort(address)
	port, err := net.DefaultResolver.LookupPort(ctx, "udp", service)
	if err != nil {
		return nil, err
	}
	ips, err := net.DefaultResolver.LookupIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	addr := &net.UDPAddr{IP: ips[0], Port: port}
	for _, ip := range ips {
		if ip.To4() != nil {
			addr.IP = ip
			break
		}
	}
	return t.Dial(ctx, addr, config, dialConfig)
}
