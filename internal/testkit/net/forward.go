package testnet

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// Forward relays the connections of l to a TCP address until the test ends. It returns a running
// count of the bytes that the target has sent.
func Forward(tb testing.TB, l net.Listener, target string) *atomic.Int64 {
	var sent byteCounter
	var relays sync.WaitGroup
	tb.Cleanup(func() {
		_ = l.Close()
		relays.Wait()
	})
	relay := func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", target)
		if err != nil {
			return
		}
		cancelClose := context.AfterFunc(tb.Context(), func() { _ = client.Close() })
		defer cancelClose()
		relays.Go(func() {
			defer server.Close()
			_, _ = io.Copy(server, client)
		})
		_, _ = io.Copy(client, io.TeeReader(server, &sent))
	}
	relays.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			relays.Go(func() { relay(client) })
		}
	})
	return &sent.Int64
}

type byteCounter struct{ atomic.Int64 }

func (c *byteCounter) Write(b []byte) (int, error) {
	c.Add(int64(len(b)))
	return len(b), nil
}
