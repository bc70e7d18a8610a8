package listen

import (
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestListenUDP(t *testing.T) {
	c, err := ListenUDP(t.Context(), "nodes", "127.0.0.1:0")
	assert.NoError(t, err)
	defer c.Close()
	if u := Dialable(c.LocalAddr()); u != c.LocalAddr().String() {
		t.Errorf("usable is %s", u)
	}
	if u := Dialable(&net.UDPAddr{IP: net.IPv6unspecified, Port: 7}); u != "127.0.0.1:7" {
		t.Errorf("usable is %s", u)
	}
	_, err = ListenUDP(t.Context(), "nodes", c.LocalAddr().String())
	if !errors.Is(err, syscall.EADDRINUSE) || !strings.Contains(err.Error(), "another process") {
		t.Errorf("second listener: %v", err)
	}
}
