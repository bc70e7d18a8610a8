package transport

import (
	"crypto/tls"

	"github.com/quic-go/quic-go"

	"shoal/internal/network/carrier"
)

// guestProtocol is an ALPN protocol for clients that are not members. The protocol's handler is
// responsible for authenticating them.
type guestProtocol struct {
	config func(*tls.ClientHelloInfo) (*tls.Config, error)
	serve  func(*quic.Conn)
}

// HandleGuests registers a protocol for clients that are not members. The config function is called
// for each handshake. The serve function takes ownership of the connection, which has the limits of
// an unauthenticated client. Each call of serve has its own goroutine, and Run waits for it to
// return. HandleGuests can be called at any time.
func (t *Transport) HandleGuests(alpn string, config func(*tls.ClientHelloInfo) (*tls.Config, error), serve func(*quic.Conn)) {
	t.guests.Store(alpn, guestProtocol{config, serve})
}

// guestProtocol returns the protocol for the first of the given ALPNs that was registered with
// HandleGuests.
func (t *Transport) guestProtocol(alpns ...string) (guestProtocol, bool) {
	for _, alpn := range alpns {
		if p, ok := t.guests.Load(alpn); ok {
			return p.(guestProtocol), true
		}
	}
	return guestProtocol{}, false
}

// tcpGuestProtocol is like guestProtocol, for the TCP carrier.
type tcpGuestProtocol struct {
	config func(*tls.ClientHelloInfo) (*tls.Config, error)
	serve  func(carrier.Conn)
}

// HandleTCPGuests is like HandleGuests, for the TCP carrier. The serve function must call
// carrier.Trust once it has authenticated the client. The connection is closed when it returns.
func (t *Transport) HandleTCPGuests(alpn string, config func(*tls.ClientHelloInfo) (*tls.Config, error), serve func(carrier.Conn)) {
	t.tcpGuests.Store(alpn, tcpGuestProtocol{config: config, serve: serve})
}
