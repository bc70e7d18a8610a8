package listen

import (
	"io"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/testkit/assert"
)

func TestRefuse(t *testing.T) {
	l, err := ListenTCP(t.Context(), "https", "127.0.0.1:0", 1, NewMetrics(prometheus.NewRegistry()))
	assert.NoError(t, err)
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			defer c.Close()
			_, _ = c.Write([]byte{1})
		}
	}()
	expect := func(what string, c net.Conn, want error) {
		t.Helper()
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		if _, err := c.Read(make([]byte, 1)); err != want {
			t.Fatalf("%s: error %v, want %v", what, err, want)
		}
	}
	l.Refuse(netip.Addr.IsPrivate)
	open := dial(t, l)
	expect("a client that does not match", open, nil)
	l.Refuse(netip.Addr.IsLoopback)
	expect("an open connection", open, io.EOF)
	expect("a new connection", dial(t, l), io.EOF)
	l.Refuse(nil)
	expect("without a filter", dial(t, l), nil)
}
