package listen

import (
	"context"
	"net"
	"sync"
	"time"
)

// firstByteTimeout is how long Split waits for a client to send something.
const firstByteTimeout = 5 * time.Second

// Split lets a second protocol share the port. It passes the connections whose first bytes match to
// serve, with those bytes unread, and never evicts them as idle. The returned listener accepts the
// other connections, and replaces l. Clients of both protocols must send first.
func (l *TCP) Split(match func(first []byte) bool, serve func(net.Conn)) net.Listener {
	ctx, cancel := context.WithCancel(context.Background())
	s := &splitListener{TCP: l, match: match, serve: serve, results: make(chan acceptResult), closed: ctx.Done(), cancel: cancel}
	s.running.Go(func() { s.run(ctx) })
	return s
}

type splitListener struct {
	*TCP
	match   func(first []byte) bool
	serve   func(net.Conn)
	results chan acceptResult
	closed  <-chan struct{}
	cancel  context.CancelFunc
	running sync.WaitGroup
}

type acceptResult struct {
	conn net.Conn
	err  error
}

func (s *splitListener) run(ctx context.Context) {
	for ctx.Err() == nil {
		c, err := s.TCP.Accept()
		if err != nil {
			s.deliver(acceptResult{err: err}) // the caller of Accept decides when to try again
			continue
		}
		s.running.Go(func() { s.route(ctx, c.(*conn)) })
	}
}

func (s *splitListener) route(ctx context.Context, c *conn) {
	ctx, cancel := context.WithTimeout(ctx, firstByteTimeout)
	defer cancel()
	first := c.peek(ctx)
	switch {
	case len(first) == 0:
		_ = c.Close()
	case s.match(first):
		c.AddBusy(1) // a busy connection is never evicted
		s.serve(c)
	default:
		s.deliver(acceptResult{conn: c})
	}
}

func (s *splitListener) deliver(r acceptResult) {
	select {
	case s.results <- r:
	case <-s.closed:
		if r.conn != nil {
			_ = r.conn.Close()
		}
	}
}

func (s *splitListener) Accept() (net.Conn, error) {
	select {
	case r := <-s.results:
		return r.conn, r.err
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

func (s *splitListener) Close() error {
	s.cancel()
	defer s.running.Wait()
	return s.TCP.Close()
}
