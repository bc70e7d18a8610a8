package bbr

import (
	"crypto/tls"
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/internal/testkit/assert"
)

// connFrom is a loopback connection that reports another peer address.
type connFrom struct {
	*net.TCPConn
	ip string
}

func (c connFrom) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.ip)} }

func TestEnableIfRemote(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	defer l.Close()
	c, err := net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	assert.NoError(t, err)
	defer c.Close()
	file, err := c.File()
	assert.NoError(t, err)
	defer file.Close()
	fd := int(file.Fd())
	if err := unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, "bbr"); err != nil {
		t.Skipf("the kernel does not offer BBR: %v", err)
	}
	for ip, want := range map[string]string{
		"203.0.113.7": "bbr", "2001:db8::7": "bbr", "100.64.0.7": "bbr",
		"127.0.0.1": "reno", "192.168.1.7": "reno", "fe80::7": "reno", "fd00::7": "reno",
	} {
		assert.NoError(t, unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, "reno"))
		EnableIfRemote(tls.Server(connFrom{c, ip}, nil))
		if got, err := unix.GetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION); got != want {
			t.Errorf("peer %s: controller = %q, %v; want %q", ip, got, err, want)
		}
	}
}
