package listen

import (
	"errors"
	"io"
	"net"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/testkit/assert"
)

func TestSplit(t *testing.T) {
	l, err := ListenTCP(t.Context(), "test", "127.0.0.1:0", 10, NewMetrics(prometheus.NewRegistry()))
	assert.NoError(t, err)
	l.EvictIdle(2)
	diverted := make(chan net.Conn)
	rest := l.Split(func(first []byte) bool { return first[0] == 'b' }, func(c net.Conn) { diverted <- c })
	send := func(text string) {
		c, err := net.Dial("tcp", l.Addr().String())
		assert.NoError(t, err)
		t.Cleanup(func() { _ = c.Close() })
		_, _ = io.WriteString(c, text)
	}
	expect := func(c net.Conn, want string) {
		got := make([]byte, len(want))
		if _, err := io.ReadFull(c, got); err != nil || string(got) != want {
			t.Errorf("read %q with error %v, want %q", got, err, want)
		}
	}

	send("b1")
	second := <-diverted
	defer second.Close()
	send("") // a silent client delays nobody
	for range 3 {
		send("a1")
		c, err := rest.Accept()
		assert.NoError(t, err)
		defer c.Close()
		expect(c, "a1")
	}
	expect(second, "b1") // it was the longest without a request, but has not been evicted

	if err := rest.Close(); err != nil {
		t.Error(err)
	}
	if _, err := rest.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept after Close: %v", err)
	}
}
