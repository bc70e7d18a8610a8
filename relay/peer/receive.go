package peer

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

const (
	// opening is the timeout for connecting to a source, and again for sending the request.
	opening = time.Second
	// silence is the read timeout, a little over three heartbeats. Any byte received resets it.
	silence = 900 * time.Millisecond
	// ackEvery is the interval between acknowledgements.
	ackEvery = 50 * time.Millisecond
)

// line is a connection to a source.
type line struct {
	net.Conn
	r     *bufio.Reader
	w     *writer
	taken uint64 // total frame bytes received
	acked time.Time
}

func (l *line) next() (kind byte, body []byte, err error) {
	kind, body, err = readFrame(l.r)
	l.taken += uint64(headSize + len(body))
	return kind, body, err
}

// Read reads from the connection, and fails if nothing arrives within the silence timeout.
func (l *line) Read(p []byte) (int, error) {
	if err := l.SetReadDeadline(time.Now().Add(silence)); err != nil {
		return 0, err
	}
	return l.Conn.Read(p)
}

// dial connects to a node and sends a request frame.
func (r *Relay) dial(ctx context.Context, node string, kind byte, question func([]byte) []byte) (*line, error) {
	open, cancel := context.WithTimeout(ctx, opening)
	defer cancel()
	c, err := r.Network.Open(open, node, Service)
	if err != nil {
		return nil, fmt.Errorf("connect to node %s: %w", node, err)
	}
	l := &line{Conn: c, w: newWriter(c)}
	l.r = bufio.NewReaderSize(l, 32<<10)
	_ = c.SetWriteDeadline(time.Now().Add(opening))
	_ = l.w.frame(kind, question, nil) // Flush reports any error
	if err := l.w.Flush(); err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("send request to node %s: %w", node, err)
	}
	return l, nil
}

// route waits for the source's hop list, which means that it accepted the request. That can take a
// while, because the source may have to get the stream from another node.
func (l *line) route(self string) ([]string, error) {
	for {
		kind, body, err := l.next()
		switch {
		case err != nil:
			return nil, fmt.Errorf("read response: %w", err)
		case kind == beatFrame:
			continue
		case kind != routeFrame:
			return nil, errNone
		}
		hops, err := readRoute(body)
		if err == nil && slices.Contains(hops, self) {
			err = errCircle
		}
		return hops, err
	}
}

// offered reports whether a node can supply the stream.
func (f *follow) offered(ctx context.Context, node string) bool {
	q := question{live: f.id, path: []string{f.relay.Self}}
	l, err := f.relay.dial(ctx, node, liveFrame, q.append)
	if err != nil {
		return false
	}
	defer func() { _ = l.Close() }()
	_, err = l.route(f.relay.Self)
	return err == nil
}

// take relays the stream from source until the connection ends, the stream goes idle or a better
// source appears. It reports whether anything was received.
func (f *follow) take(source string) (came bool, err error) {
	path, err := f.path(source)
	if err != nil {
		return false, err
	}
	f.asking(source, nil)
	ctx, cancel := context.WithCancelCause(f.relay.stopping)
	var beside sync.WaitGroup
	defer beside.Wait()
	defer cancel(nil)
	q := question{live: f.id, path: path}
	if s, ok := f.relay.Hub.Stream(f.id); ok {
		if at, ok := s.Cursor(); ok {
			q.from = &at
		}
	}
	l, err := f.relay.dial(ctx, source, liveFrame, q.append)
	if err != nil {
		return false, err
	}
	defer func() { _ = l.Close() }()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	beside.Go(func() { f.watch(ctx, cancel, source) })
	hops, err := l.route(f.relay.Self)
	if err == nil {
		f.asking(source, hops)
		beside.Go(func() { f.backfill(ctx) })
		came, err = f.listen(l, source, q.from, &alternateFollower{follow: f, source: source, ctx: ctx, tasks: &beside})
	}
	if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, context.Canceled) {
		err = cause
	}
	return came, err
}

// listen reads the source's frames and applies them to the stream.
func (f *follow) listen(l *line, source string, from *cursor, alternates *alternateFollower) (came bool, err error) {
	feed := feeder{follow: f}
	if from != nil {
		feed.epoch, feed.known = from.Epoch, true
	}
	for {
		kind, body, err := l.next()
		if err != nil {
			return came, fmt.Errorf("read from node %s: %w", source, err)
		}
		switch kind {
		case beatFrame:
			feed.groups = body
			alternates.start(readAlternates(body))
		case routeFrame:
			hops, err := readRoute(body)
			if err == nil && slices.Contains(hops, f.relay.Self) {
				err = errCircle
			}
			if err != nil {
				return came, err
			}
			f.asking(source, hops)
		default:
			if err := feed.event(f.opened(), kind, body); err != nil {
				return came, err
			}
			came = true
			f.tell()
		}
		if err := l.acknowledge(); err != nil {
			return came, fmt.Errorf("write to node %s: %w", source, err)
		}
	}
}

// acknowledge tells the source how much has arrived, if that is due.
func (l *line) acknowledge() error {
	now := time.Now()
	if since := now.Sub(l.acked); since < ackEvery || l.r.Buffered() > 0 && since < 2*ackEvery {
		return nil
	}
	l.acked = now
	_ = l.SetWriteDeadline(now.Add(silence))
	_ = l.w.frame(ackFrame, func(b []byte) []byte { return binary.AppendUvarint(b, l.taken) }, nil)
	return l.w.Flush()
}

// feeder applies frames to a follow's stream.
type feeder struct {
	*follow
	epoch  media.Epoch // epoch of the incoming chunks
	known  bool        // epoch is set, by an init, a snapshot or the resume position
	groups []byte      // encoded groups of the next snapshot
}

func (f *feeder) snapshot(body []byte) (*live.Snapshot, error) {
	n, err := readSeed(f.id, body)
	if err == nil {
		err = readGroups(n, f.groups)
	}
	if err != nil {
		return nil, err
	}
	f.epoch, f.known = n.Epoch, true
	return n, nil
}

func (f *feeder) event(s *live.Stream, kind byte, body []byte) error {
	switch kind {
	case seedFrame:
		n, err := f.snapshot(body)
		if err != nil {
			return err
		}
		return s.Seed(n)
	case initFrame:
		i, err := readInit(f.id, body)
		if err != nil {
			return err
		}
		f.epoch, f.known = i.Epoch, true
		if at, ok := s.Cursor(); ok && at.Epoch == i.Epoch && i.Index <= at.Init {
			return nil // duplicate from a source that is behind
		}
		return s.Begin(i)
	case chunkFrame:
		return f.chunk(s, body)
	case interruptFrame, endFrame:
		e, err := readEpoch(body)
		if err != nil {
			return err
		}
		// Ignore the end of an older epoch, sent by a source that is behind.
		if at, ok := s.Cursor(); ok && e.Compare(at.Epoch) < 0 {
			return nil
		}
		if kind == endFrame {
			s.End(e)
		} else {
			s.Interrupt(e)
		}
		return nil
	}
	return fmt.Errorf("%w: unexpected frame %q", errFrame, kind)
}

func (f *feeder) chunk(s *live.Stream, body []byte) error {
	at, ok := s.Cursor()
	if !f.known {
		return fmt.Errorf("%w: chunk received before init segment", errFrame)
	}
	c, err := readChunk(f.id, f.epoch, body)
	if err != nil {
		return err
	}
	f.relay.metrics.received.Add(float64(len(c.Data)))
	if ok && at.Epoch == c.Epoch && c.Seq < at.Chunk {
		return nil // duplicate from a source that is behind
	}
	return s.Append(c)
}
