package listen

import (
	"context"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/testkit/assert"
)

func TestDivert(t *testing.T) {
	l, err := ListenTCP(t.Context(), "http", "127.0.0.1:0", 10, NewMetrics(prometheus.NewRegistry()))
	assert.NoError(t, err)
	defer l.Close()
	send := func(c net.Conn, text string) {
		_, _ = io.WriteString(c, text)
		_ = c.Close()
	}
	receive := func(c net.Conn, err error) string {
		assert.NoError(t, err)
		defer c.Close()
		text, _ := io.ReadAll(c)
		return string(text)
	}
	silent := dial(t, l)
	send(dial(t, l), "early")
	send(dial(t, l), "node")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var taken net.Conn
	l.Divert(ctx, func(c net.Conn, first []byte) bool {
		if string(first) != "node" {
			return false
		}
		taken = c
		cancel()
		return true
	})
	if got := receive(taken, nil); got != "node" {
		t.Errorf("diverted connection: read %q, want %q", got, "node")
	}

	send(silent, "silent")
	send(dial(t, l), "late")
	got := []string{receive(l.Accept()), receive(l.Accept()), receive(l.Accept())}
	slices.Sort(got)
	if want := []string{"early", "late", "silent"}; !slices.Equal(got, want) {
		t.Errorf("accepted %q, want %q", got, want)
	}
}
