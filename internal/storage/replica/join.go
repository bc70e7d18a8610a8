package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"shoal/internal/storage/recording"
)

// errInProgress means that a recording is still being written.
var errInProgress = errors.New("recording is in progress")

// Join merges a local source recording into a local destination recording, and then removes the
// source. It is needed when part of a broadcast ran while the cluster had no quorum, and was
// therefore recorded under a separate session. It does nothing if the source is empty. After an
// error, neither recording has lost any segments.
func (c *Manager) Join(ctx context.Context, from, dst string) error {
	if c.isGrowing(from) || c.isGrowing(dst) {
		return fmt.Errorf("append recording %s to %s: %w", from, dst, errInProgress)
	}
	srcRuns, err := c.listings(from)
	if err != nil || len(srcRuns) == 0 {
		return err
	}
	dstRuns, err := c.listings(dst)
	if err != nil {
		return err
	}
	m := recording.PlanMerge(dstRuns, srcRuns)
	if free, ok := c.store.Free(); !ok || free < m.Bytes()+diskReserve {
		return errNoSpace
	}
	dir, err1 := c.store.Recording(dst)
	staging, err2 := c.store.StagingDir(dst)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	for i := range m.Pieces {
		if err := c.copyLocalPiece(ctx, from, dir, staging, &m.Pieces[i]); err != nil {
			return fmt.Errorf("append recording %s to %s: %w", from, dst, err)
		}
	}
	if err := m.ApplyCuts(dir); err != nil {
		return err
	}
	c.metrics.merged.Inc()
	if err := errors.Join(c.store.MarkFinished(dst), c.store.RemoveStaging(dst)); err != nil {
		return err
	}
	c.Wake()
	return c.store.Remove(from)
}

// copyLocalPiece copies one piece from a local recording.
func (c *Manager) copyLocalPiece(ctx context.Context, from, dir, staging string, p *recording.Piece) (err error) {
	pw, err := recording.OpenPieceWriter(staging, p)
	if err != nil {
		return err
	}
	for pw.Received() < p.Bytes() && err == nil {
		offset, n := p.SourceOffset(pw.Received())
		r := &request{Type: requestBytes, Session: from, Run: p.From, Offset: offset, Size: min(n, maxRead)}
		var f *os.File
		if f, err = c.openRunFile(r); err == nil {
			_, err = io.Copy(pw, io.NewSectionReader(f, r.Offset, r.Size))
			err = errors.Join(err, f.Close(), ctx.Err())
		}
	}
	if err != nil {
		return errors.Join(err, pw.Close())
	}
	return pw.Finish(dir)
}
