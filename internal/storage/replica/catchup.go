package replica

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"shoal/internal/storage/recording"
)

// catching is the time limit for one call to Catch. The next call resumes the transfer.
const catching = time.Hour

// errEarly means that the local recording has no segments to prepend to yet.
var errEarly = errors.New("no local data for the recording yet")

// Catch completes the start of a running recording that this node joined late. before is the
// segment at which it joined. It fetches the earlier segments from node, which is recording too,
// and stores them as separate runs without changing existing files. After a failure it can be
// called again, and resumes the transfer.
func (c *Manager) Catch(ctx context.Context, session, node string, before uint64) error {
	release, ok := c.hold(session)
	if !ok {
		return errEarly // another Catch is running
	}
	defer release()
	ours, err := c.listings(session)
	if err != nil {
		return fmt.Errorf("read recording %s: %w", session, err)
	}
	limit, ok := begun(ours, before)
	if !ok {
		return errEarly
	}
	p, err := c.dial(ctx, node)
	if err != nil {
		return err
	}
	defer p.close()
	theirs, err := p.listingsOf(request{Ask: askOutline, Session: session, Growing: true}, ours)
	if err != nil {
		return err
	}
	m := earlier(ours, theirs, limit)
	if free, ok := c.store.Free(); !ok || free < m.Bytes()+spare {
		return errNoRoom
	}
	dir, err1 := c.store.Recording(session)
	beside, err2 := c.store.Beside(session)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	until := c.now().Add(catching)
	for i := range m.Pieces {
		if err := c.piece(ctx, p, session, dir, beside, &m.Pieces[i], until); err != nil {
			return fmt.Errorf("fetch the beginning of recording %s: %w", session, err)
		}
	}
	if m.Empty() {
		return nil
	}
	c.metrics.merged.Inc()
	c.log.Info("fetched start of active recording from another node", "session", session, "bytes", m.Bytes())
	return c.store.Clear(session)
}

// hold reserves a recording for one Catch until release is called. It returns false if the
// recording is already reserved.
func (c *Manager) hold(session string) (release func(), ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.catches[session] {
		return nil, false
	}
	c.catches[session] = true
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.catches, session)
	}, true
}

// growing reports whether a recorder or Catch is writing to a recording.
func (c *Manager) growing(session string) bool {
	c.mu.Lock()
	catches := c.catches[session]
	c.mu.Unlock()
	return catches || c.store.Growing(session)
}

// begun returns the lowest local segment number that is at least the given one.
func begun(ours []recording.Listing, before uint64) (first uint64, ok bool) {
	first = math.MaxUint64
	for i := range ours {
		l := &ours[i]
		if n := l.Run.First + uint64(l.Len()); l.Len() > 0 && n > before {
			first, ok = min(first, max(l.Run.First, before)), true
		}
	}
	return first, ok
}

// earlier returns the missing pieces that end before segment limit, with no cuts to existing runs.
func earlier(ours, theirs []recording.Listing, limit uint64) recording.Merge {
	m := recording.Missing(ours, theirs)
	var pieces []recording.Piece
	for i := range m.Pieces {
		if p := &m.Pieces[i]; p.Run.First+uint64(p.Len()) <= limit {
			pieces = append(pieces, *p)
		}
	}
	return recording.Merge{Pieces: pieces}
}
