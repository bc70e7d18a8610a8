package replica

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"time"

	"shoal/internal/storage/recording"
)

// openFor is the timeout for opening a stream.
const openFor = 5 * time.Second

// peer is a client stream to another node. It is not safe for concurrent use.
type peer struct {
	node string
	conn net.Conn
	read *bufio.Reader
	stop func() bool
	buf  []byte
}

// dial opens a stream to node, which is closed when ctx ends.
func (c *Manager) dial(ctx context.Context, node string) (*peer, error) {
	opening, done := context.WithTimeout(ctx, openFor)
	defer done()
	conn, err := c.network.Open(opening, node, Service)
	if err != nil {
		return nil, fmt.Errorf("connect to node %s for recordings: %w", node, err)
	}
	p := &peer{node: node, conn: conn, read: bufio.NewReaderSize(conn, maxLine)}
	p.stop = context.AfterFunc(ctx, func() { _ = conn.Close() })
	return p, nil
}

func (p *peer) close() {
	p.stop()
	_ = p.conn.Close()
}

// ask sends a request and passes each block of the response to take. It rejects a response longer
// than limit.
func (p *peer) ask(r request, limit int64, take func([]byte) error) error {
	if err := p.exchange(r, limit, take); err != nil {
		return fmt.Errorf("node %s: %s request: %w", p.node, r.Ask, err)
	}
	return nil
}

func (p *peer) exchange(r request, limit int64, take func([]byte) error) error {
	if err := p.conn.SetDeadline(time.Now().Add(stallFor)); err != nil {
		return err
	}
	if err := say(p.conn, r); err != nil {
		return err
	}
	var a answer
	if err := line(p.read, &a); err != nil {
		return err
	}
	if err := a.err(); err != nil {
		return err
	}
	if a.Size < 0 || a.Size > limit {
		return fmt.Errorf("invalid size %d: %w", a.Size, errBroken)
	}
	if p.buf == nil {
		p.buf = make([]byte, maxBlock)
	}
	for left := a.Size; left > 0; {
		if err := p.conn.SetReadDeadline(time.Now().Add(stallFor)); err != nil {
			return err
		}
		b, err := block(p.read, p.buf, left)
		if err != nil {
			return err
		}
		left -= int64(len(b))
		if err := take(b); err != nil {
			return err
		}
	}
	return nil
}

// all is like ask but returns the whole response.
func (p *peer) all(r request, limit int64) (b []byte, err error) {
	err = p.ask(r, limit, func(some []byte) error { b = append(b, some...); return nil })
	return b, err
}

// value is like all but decodes the response as JSON.
func value[T any](p *peer, r request, limit int64) (v T, err error) {
	b, err := p.all(r, limit)
	if err != nil {
		return v, err
	}
	if err := json.Unmarshal(b, &v); err != nil {
		return v, fmt.Errorf("%s response from node %s: %w: %w", r.Ask, p.node, errBroken, err)
	}
	return v, nil
}

// listings returns the indexes of the node's runs of a session. It downloads only those that differ
// from ours.
func (p *peer) listings(session string, ours []recording.Listing) ([]recording.Listing, error) {
	return p.listingsOf(request{Ask: askOutline, Session: session}, ours)
}

// listingsOf is like listings, with a custom outline request.
func (p *peer) listingsOf(r request, ours []recording.Listing) ([]recording.Listing, error) {
	session := r.Session
	there, err := value[[]outline](p, r, maxOutline)
	if err != nil {
		return nil, err
	}
	if len(there) > maxRuns {
		return nil, fmt.Errorf("too many runs (%d) from node %s: %w", len(there), p.node, errBroken)
	}
	here := outlineOf(ours)
	all := make([]recording.Listing, 0, len(there))
	for _, o := range there {
		if i := slices.Index(here, o); i >= 0 {
			all = append(all, ours[i])
			continue
		}
		b, err := p.all(request{Ask: askIndex, Session: session, Run: o.Run}, recording.MaxListing)
		if err != nil {
			return nil, err
		}
		l, err := recording.ParseListing(o.Run, b)
		if err != nil {
			return nil, fmt.Errorf("from node %s: %w", p.node, err)
		}
		all = append(all, l)
	}
	return all, nil
}
