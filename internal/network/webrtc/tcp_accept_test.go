package webrtc

import (
	"net"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// exhaustedListener fails its first Accept, as if the process had no file descriptor left.
type exhaustedListener struct {
	net.Listener
	hasFailed bool
}

func (l *exhaustedListener) Accept() (net.Conn, error) {
	if !l.hasFailed {
		l.hasFailed = true
		return nil, syscall.EMFILE
	}
	return l.Listener.Accept()
}

func TestAcceptContinuesAfterError(t *testing.T) {
	own, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	l := newTCPListener(&exhaustedListener{Listener: own})
	defer l.Close()
	timeout := time.AfterFunc(time.Minute, l.cancel)
	defer timeout.Stop()

	client, err := net.Dial("tcp", own.Addr().String())
	assert.NoError(t, err)
	defer client.Close()
	accepted, err := l.Accept()
	assert.NoError(t, err)
	assert.NoError(t, accepted.Close())
}
