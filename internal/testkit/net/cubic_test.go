//go:build linux

package testnet

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/internal/testkit/assert"
)

func TestUseCUBIC(t *testing.T) {
	n := New(t, 1)
	client, server := n.Host(t, "client"), n.Host(t, "server")
	client.UseCUBIC(t)
	l, err := server.Listen(0)
	assert.NoError(t, err)
	defer l.Close()
	c, err := client.Dial(t.Context(), "tcp", l.Addr().String())
	assert.NoError(t, err)
	defer c.Close()
	file, err := c.(*net.TCPConn).File()
	assert.NoError(t, err)
	defer file.Close()
	if got, err := unix.GetsockoptString(int(file.Fd()), unix.IPPROTO_TCP, unix.TCP_CONGESTION); got != "cubic" {
		t.Errorf("controller = %q, %v; want cubic", got, err)
	}
}
