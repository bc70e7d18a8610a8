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

// openTimeout is the timeout for opening a stream.
const openTimeout = 5 * time.Second

// peer is a client's connection to another node's Service. It is not safe for concurrent use.
type peer struct {
	node   string
	conn   net.Conn
	reader *bufio.Reader
	stop   func() bool // cancels the callback that closes conn when the context ends
	buf    []byte
}

// dial opens a stream to a node. The stream is closed when ctx ends.
func (m *Manager) dial(ctx context.Context, node string) (*peer, error) {
	dialCtx, done := context.WithTimeout(ctx, openTimeout)
	defer done()
	conn, err := m.network.Open(dialCtx, node, Service)
	if err != nil {
		return nil, fmt.Errorf("connect to node %s for recordings: %w", node, err)
	}
	p := &peer{node: node, conn: conn, reader: bufio.NewReaderSize(conn, maxLine)}
	p.stop = context.AfterFunc(ctx, func() { _ = conn.Close() })
	return p, nil
}

func (p *peer) close() {
	p.stop()
	_ = p.conn.Close()
}

// request sends a request and passes each block of the response to consume. It rejects a response
// longer than limit.
func (p *peer) request(r request, limit int64, consume func([]byte) error) error {
	if err := p.exchange(r, limit, consume); err != nil {
		return fmt.Errorf("node %s: %s request: %w", p.node, r.Type, err)
	}
	return nil
}

// exchange implements the request method, which only adds the node's name to errors.
func (p *peer) exchange(r request, limit int64, consume func([]byte) error) error {
	if err := p.conn.SetDeadline(time.Now().Add(stallTimeout)); err != nil {
		return err
	}
	if err := writeJSONLine(p.conn, r); err != nil {
		return err
	}
	var header responseHeader
	if err := readJSONLine(p.reader, &header); err != nil {
		return err
	}
	if err := header.err(); err != nil {
		return err
	}
	if header.Size < 0 || header.Size > limit {
		return fmt.Errorf("invalid size %d: %w", header.Size, errBadResponse)
	}
	if p.buf == nil {
		p.buf = make([]byte, maxBlock)
	}
	for remaining := header.Size; remaining > 0; {
		if err := p.conn.SetReadDeadline(time.Now().Add(stallTimeout)); err != nil {
			return err
		}
		b, err := readBlock(p.reader, p.buf, remaining)
		if err != nil {
			return err
		}
		remaining -= int64(len(b))
		if err := consume(b); err != nil {
			return err
		}
	}
	return nil
}

// requestAll is like request but returns the whole response.
func (p *peer) requestAll(r request, limit int64) (b []byte, err error) {
	err = p.request(r, limit, func(block []byte) error { b = append(b, block...); return nil })
	return b, err
}

// requestJSON is like requestAll but decodes the response as JSON.
func requestJSON[T any](p *peer, r request, limit int64) (v T, err error) {
	b, err := p.requestAll(r, limit)
	if err != nil {
		return v, err
	}
	if err := json.Unmarshal(b, &v); err != nil {
		return v, fmt.Errorf("%s response from node %s: %w: %w", r.Type, p.node, errBadResponse, err)
	}
	return v, nil
}

// listings returns the peer's Listing, which is a parsed index file, for each run of a session. It
// first requests a short summary (outline) of each run, and then downloads only the listings that
// differ from those in local.
func (p *peer) listings(session string, local []recording.Listing) ([]recording.Listing, error) {
	return p.listingsOf(request{Type: requestOutline, Session: session}, local)
}

// listingsOf is like listings, with a custom outline request.
func (p *peer) listingsOf(r request, local []recording.Listing) ([]recording.Listing, error) {
	remote, err := p.outline(r)
	if err != nil {
		return nil, err
	}
	return p.listingsFor(r.Session, remote, local)
}

// outline sends an outline request.
func (p *peer) outline(r request) ([]runOutline, error) {
	remote, err := requestJSON[[]runOutline](p, r, maxOutline)
	if err != nil {
		return nil, err
	}
	if len(remote) > maxRuns {
		return nil, fmt.Errorf("too many runs (%d) from node %s: %w", len(remote), p.node, errBadResponse)
	}
	return remote, nil
}

// listingsFor returns the listings of some of the peer's runs. It reuses those in local that match.
func (p *peer) listingsFor(session string, remote []runOutline, local []recording.Listing) ([]recording.Listing, error) {
	outlines := outlineOf(local)
	all := make([]recording.Listing, 0, len(remote))
	for _, o := range remote {
		if i := slices.Index(outlines, o); i >= 0 {
			all = append(all, local[i])
			continue
		}
		b, err := p.requestAll(request{Type: requestIndex, Session: session, Run: o.Run}, recording.MaxListingSize)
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
