package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"shoal/internal/storage/recording"
)

// errWritten means that a recording is still being written.
var errWritten = errors.New("recording is in progress")

// Join merges one local recording (from) into another (into), and removes the first. It is for a
// broadcast that was split in two because one part ran without quorum. It does nothing if the first
// is empty. After an error, neither recording has lost any segments.
func (c *Manager) Join(ctx context.Context, from, into string) error {
	if c.growing(from) || c.growing(into) {
		return fmt.Errorf("append recording %s to %s: %w", from, into, errWritten)
	}
	theirs, err := c.listings(from)
	if err != nil || len(theirs) == 0 {
		return err
	}
	ours, err := c.listings(into)
	if err != nil {
		return err
	}
	m := recording.Missing(ours, theirs)
	if free, ok := c.store.Free(); !ok || free < m.Bytes()+spare {
		return errNoRoom
	}
	dir, err1 := c.store.Recording(into)
	beside, err2 := c.store.Beside(into)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	for i := range m.Pieces {
		if err := c.graft(ctx, from, dir, beside, &m.Pieces[i]); err != nil {
			return fmt.Errorf("append recording %s to %s: %w", from, into, err)
		}
	}
	if err := m.Apply(dir); err != nil {
		return err
	}
	c.metrics.merged.Inc()
	if err := errors.Join(c.store.Settle(into), c.store.Clear(into)); err != nil {
		return err
	}
	c.Wake()
	return c.store.Remove(from)
}

// graft copies one piece from a local recording.
func (c *Manager) graft(ctx context.Context, from, dir, beside string, p *recording.Piece) (err error) {
	g, err := recording.OpenGraft(beside, p)
	if err != nil {
		return err
	}
	for g.At() < p.Bytes() && err == nil {
		offset, n := p.Source(g.At())
		r := &request{Ask: askBytes, Session: from, Run: p.From, Offset: offset, Size: min(n, maxRead)}
		var f *os.File
		if f, err = c.file(r); err == nil {
			_, err = io.Copy(g, io.NewSectionReader(f, r.Offset, r.Size))
			err = errors.Join(err, f.Close(), ctx.Err())
		}
	}
	if err != nil {
		return errors.Join(err, g.Close())
	}
	return g.Finish(dir)
}
