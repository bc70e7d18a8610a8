package fetch

import (
	"errors"
	"net"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestDialer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	for _, host := range []string{"127.0.0.1", "localhost"} {
		if _, err := Dialer(false).DialContext(t.Context(), "tcp4", net.JoinHostPort(host, port)); !errors.Is(err, ErrForbidden) {
			t.Errorf("dial %s: got %v, want ErrForbidden", host, err)
		}
		if err := CheckHost(host); !errors.Is(err, ErrForbidden) {
			t.Errorf("CheckHost(%s): got %v, want ErrForbidden", host, err)
		}
	}
	if err := CheckHost("live.example.org"); err != nil {
		t.Error(err)
	}
	c, err := Dialer(true).DialContext(t.Context(), "tcp", l.Addr().String())
	assert.NoError(t, err)
	c.Close()
}
