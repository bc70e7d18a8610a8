package listen

import (
	"context"
	"net"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	maxHeld  = 256     // connections that Divert keeps for Accept; the oldest are closed
	peekSize = 2 << 10 // more than one packet
)

// Divert lets a starting node serve a few clients before its real server runs. Until ctx ends, it
// accepts connections and calls take with the first bytes of each, which remain unread. Each call
// has its own goroutine. If take returns false, the connection waits for Accept, as it would have
// in the kernel's backlog. Accept must not be called until Divert has returned.
func (l *TCP) Divert(ctx context.Context, take func(c net.Conn, first []byte) bool) {
	var peeking sync.WaitGroup
	defer peeking.Wait()
	defer interruptAfter(ctx, l.inner.(*net.TCPListener).SetDeadline)()
	for ctx.Err() == nil {
		c, err := l.accept()
		if err != nil {
			select { // the process may be out of file descriptors
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
			continue
		}
		peeking.Go(func() {
			if first := c.peek(ctx); len(first) == 0 || !take(c, first) {
				l.hold(c)
			}
		})
	}
}

// hold keeps a connection for Accept.
func (l *TCP) hold(c *conn) {
	for {
		select {
		case l.held <- c:
			return
		default:
			if oldest := l.nextHeld(); oldest != nil {
				_ = oldest.Close()
			}
		}
	}
}

// nextHeld returns the oldest connection that Divert has kept, or nil.
func (l *TCP) nextHeld() *conn {
	select {
	case c := <-l.held:
		return c
	default:
		return nil
	}
}

// peek waits for data and returns it without consuming it. The result is empty after an error.
func (c *conn) peek(ctx context.Context) []byte {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil
	}
	defer interruptAfter(ctx, c.SetReadDeadline)()
	b, n := make([]byte, peekSize), 0
	_ = raw.Read(func(fd uintptr) bool {
		n, _, err = unix.Recvfrom(int(fd), b, unix.MSG_PEEK)
		return err != unix.EAGAIN
	})
	return b[:max(n, 0)] // n is -1 after an error
}

// interruptAfter sets an expired deadline when ctx ends. The returned function undoes that.
func interruptAfter(ctx context.Context, setDeadline func(time.Time) error) (undo func()) {
	done := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		_ = setDeadline(time.Unix(1, 0)) // any time in the past
		close(done)
	})
	return func() {
		if !stop() {
			<-done
			_ = setDeadline(time.Time{})
		}
	}
}
