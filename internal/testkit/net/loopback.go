//go:build linux

package testnet

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// portRelease waits for a port that was just closed. A program that the test is starting holds a copy
// of each socket for a moment.
var portRelease = assert.Poller{Timeout: 5 * time.Second, Interval: 50 * time.Millisecond}

// Expose lets clients of the test's own process reach a server on the host, until the test ends. It
// relays TCP and UDP from the loopback address outside to the address inside, whatever the state
// of the network.
func (h *Host) Expose(tb testing.TB, outside, inside string) {
	tb.Helper()
	var listener net.Listener
	var socket net.PacketConn
	portRelease.NoError(tb, "a free TCP port", func() (err error) {
		listener, err = net.Listen("tcp", outside)
		return err
	})
	portRelease.NoError(tb, "a free UDP port", func() (err error) {
		socket, err = net.ListenPacket("udp", outside)
		return err
	})
	e := &exposure{host: h, address: inside}
	tb.Cleanup(func() {
		_ = listener.Close()
		_ = socket.Close()
		e.relays.Wait()
	})
	e.relays.Go(func() { e.serveTCP(tb.Context(), listener) })
	e.relays.Go(func() { e.serveUDP(tb.Context(), socket) })
}

// Import lets programs on the host reach a TCP server of the test's own process, at the same
// loopback address, until the test ends.
func (h *Host) Import(tb testing.TB, address string) {
	tb.Helper()
	var listener net.Listener
	var listenErr error
	err := h.Do(func() { listener, listenErr = net.Listen("tcp", address) })
	assert.NoError(tb, errors.Join(err, listenErr))
	Forward(tb, listener, address)
}

// exposure relays connections to one address on a host.
type exposure struct {
	host    *Host
	address string
	relays  sync.WaitGroup
}

func (e *exposure) serveTCP(ctx context.Context, listener net.Listener) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		e.relays.Go(func() { e.relayTCP(ctx, client) })
	}
}

func (e *exposure) relayTCP(ctx context.Context, client net.Conn) {
	defer client.Close()
	server, err := e.host.Dial(ctx, "tcp", e.address)
	if err != nil {
		return
	}
	cancelClose := context.AfterFunc(ctx, func() { _ = client.Close() })
	defer cancelClose()
	e.relays.Go(func() {
		defer server.Close()
		_, _ = io.Copy(server, client)
	})
	_, _ = io.Copy(client, server)
}

const maxDatagramSize = 1 << 16

// serveUDP gives each client its own socket on the host.
func (e *exposure) serveUDP(ctx context.Context, socket net.PacketConn) {
	servers := map[string]net.Conn{} // by the client's address
	datagram := make([]byte, maxDatagramSize)
	for {
		n, client, err := socket.ReadFrom(datagram)
		if err != nil {
			return
		}
		server, ok := servers[client.String()]
		if !ok {
			server, err = e.host.Dial(ctx, "udp", e.address)
			if err != nil {
				continue
			}
			defer server.Close()
			servers[client.String()] = server
			e.relays.Go(func() { returnDatagrams(server, socket, client) })
		}
		_, _ = server.Write(datagram[:n]) // UDP may lose it
	}
}

func returnDatagrams(server net.Conn, socket net.PacketConn, client net.Addr) {
	datagram := make([]byte, maxDatagramSize)
	for {
		n, err := server.Read(datagram)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil {
			_, _ = socket.WriteTo(datagram[:n], client)
		}
	}
}
