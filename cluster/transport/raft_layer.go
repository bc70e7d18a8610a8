package transport

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Layer is a raft.StreamLayer whose addresses are node IDs. It has its own connections, on which
// either side can open streams. The layer can be cut off on purpose (see Sever). A leader with a
// hung disk needs this, because it would otherwise keep sending Raft heartbeats and prevent a new
// election.
type Layer struct {
	t         *Transport
	incoming  chan net.Conn
	closed    chan struct{}
	closeOnce sync.Once

	mu        sync.Mutex
	severed   bool
	severedCh chan struct{} // closed while severed
}

var _ raft.StreamLayer = (*Layer)(nil)

// RaftLayer returns the Raft layer, and creates it if there is none or it has been closed. Without
// a layer there are no Raft connections.
func (t *Transport) RaftLayer() *Layer {
	t.mu.Lock()
	if t.layer == nil || t.layer.isClosed() {
		t.layer = &Layer{t: t, incoming: make(chan net.Conn), closed: make(chan struct{}), severedCh: make(chan struct{})}
	}
	layer, peers := t.layer, t.sortedPeers()
	t.mu.Unlock()
	for _, p := range peers {
		p.wakeDialers()
	}
	return layer
}

// currentLayer returns the Raft layer, or nil if it is severed, closed or not created yet.
func (t *Transport) currentLayer() *Layer {
	t.mu.Lock()
	layer := t.layer
	t.mu.Unlock()
	if layer == nil || layer.isClosed() || layer.Severed() {
		return nil
	}
	return layer
}

// raftOpen reports whether Raft connections are currently allowed.
func (t *Transport) raftOpen() bool { return t.currentLayer() != nil }

// offerToRaft waits for Raft to accept an incoming stream, and closes the stream if Raft is
// unavailable.
func (t *Transport) offerToRaft(l *link, c *stream) {
	if layer := t.currentLayer(); layer != nil {
		select {
		case layer.incoming <- newRaftStream(c):
			return
		case <-layer.closed:
		case <-layer.severedSignal():
		case <-l.conn.Context().Done():
		}
	}
	_ = c.Close()
}

// Dial opens a stream to the node whose ID is given as the address. If there is no connection, it
// waits for one second or for the given timeout, whichever is shorter, and then returns
// ErrUnreachable. While the layer is severed it returns ErrSevered at once.
func (l *Layer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	wait := time.NewTimer(min(timeout, raftDialTimeout))
	defer wait.Stop()
	p := l.t.peer(string(address))
	if p == nil {
		return nil, fmt.Errorf("dial node %s for raft: %w", address, ErrUnreachable)
	}
	for {
		severed := l.severedSignal()
		if l.Severed() {
			return nil, ErrSevered
		}
		if l.isClosed() {
			return nil, net.ErrClosed
		}
		link, changed := p.activeLink(kindRaft)
		if link != nil {
			c, err := link.open(ctx)
			if err != nil {
				return nil, fmt.Errorf("dial node %s for raft: %w", address, err)
			}
			return newRaftStream(c), nil
		}
		select {
		case <-changed:
		case <-severed:
		case <-l.closed:
		case <-wait.C:
			return nil, fmt.Errorf("dial node %s for raft: %w", address, ErrUnreachable)
		}
	}
}

// Accept waits for a peer to open a stream. It returns ErrSevered while the layer is severed, and
// net.ErrClosed after Close.
func (l *Layer) Accept() (net.Conn, error) {
	severed := l.severedSignal()
	if l.isClosed() {
		return nil, net.ErrClosed
	}
	if l.Severed() {
		return nil, ErrSevered
	}
	select {
	case c := <-l.incoming:
		return c, nil
	case <-severed:
		return nil, ErrSevered
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Addr returns the node's ID.
func (l *Layer) Addr() net.Addr { return nodeAddr(l.t.opts.ID) }

// Close closes the Raft connections, and rejects new ones until RaftLayer is called again. It
// always returns nil.
func (l *Layer) Close() error {
	l.closeOnce.Do(func() {
		close(l.closed)
		l.closeLinks()
	})
	return nil
}

// Sever closes the Raft connections, and makes Dial and Accept fail until Restore. The transport's
// heartbeats and services continue.
func (l *Layer) Sever() {
	l.mu.Lock()
	if l.severed {
		l.mu.Unlock()
		return
	}
	l.severed = true
	close(l.severedCh)
	l.mu.Unlock()
	l.closeLinks()
}

// Restore undoes Sever. Connections are re-established at once if this node is the dialer. If the
// peer is the dialer, that takes up to 2 s.
func (l *Layer) Restore() {
	l.mu.Lock()
	if !l.severed {
		l.mu.Unlock()
		return
	}
	l.severed = false
	l.severedCh = make(chan struct{})
	l.mu.Unlock()
	for _, p := range l.peers() {
		p.wakeDialers()
	}
}

// Severed reports whether the layer is severed.
func (l *Layer) Severed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.severed
}

func (l *Layer) severedSignal() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.severedCh
}

func (l *Layer) isClosed() bool {
	select {
	case <-l.closed:
		return true
	default:
		return false
	}
}

func (l *Layer) peers() []*peer {
	l.t.mu.Lock()
	defer l.t.mu.Unlock()
	return l.t.sortedPeers()
}

func (l *Layer) closeLinks() {
	for _, p := range l.peers() {
		p.closeAll(codeSevered, "", kindRaft)
	}
}
