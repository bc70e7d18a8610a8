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
func (m *Manager) Join(ctx context.Context, src, dst string) error {
	if src == dst {
		return fmt.Errorf("cannot append recording %s to itself", src)
	}
	if m.isGrowing(src) || m.isGrowing(dst) {
		return fmt.Errorf("append recording %s to %s: %w", src, dst, errInProgress)
	}
	srcRuns, err := m.listings(src)
	if err != nil || len(srcRuns) == 0 {
		return err
	}
	dstRuns, err := m.listings(dst)
	if err != nil {
		return err
	}
	merge := recording.PlanMerge(dstRuns, srcRuns)
	if free, ok := m.store.Free(); !ok || free < merge.Bytes()+diskReserve {
		return errNoSpace
	}
	dir, err1 := m.store.Recording(dst)
	staging, err2 := m.store.StagingDir(dst)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	for i := range merge.Pieces {
		if err := m.copyLocalPiece(ctx, src, dir, staging, &merge.Pieces[i]); err != nil {
			return fmt.Errorf("append recording %s to %s: %w", src, dst, err)
		}
	}
	if err := merge.ApplyCuts(dir); err != nil {
		return err
	}
	m.metrics.merged.Inc()
	if err := errors.Join(m.store.MarkFinished(dst), m.store.RemoveStaging(dst)); err != nil {
		return err
	}
	m.Wake()
	return m.store.Remove(src)
}

// copyLocalPiece copies one piece from a local recording.
func (m *Manager) copyLocalPiece(ctx context.Context, srcSession, dir, staging string, p *recording.Piece) (err error) {
	pw, err := recording.OpenPieceWriter(staging, p)
	if err != nil {
		return err
	}
	for pw.Received() < p.Bytes() && err == nil {
		offset, n := p.SourceOffset(pw.Received())
		r := &request{Type: requestBytes, Session: srcSession, Run: p.From, Offset: offset, Size: min(n, maxRead)}
		var f *os.File
		if f, err = m.openRunFile(r); err == nil {
			_, err = io.Copy(pw, io.NewSectionReader(f, r.Offset, r.Size))
			err = errors.Join(err, f.Close(), ctx.Err())
		}
	}
	if err != nil {
		return errors.Join(err, pw.Close())
	}
	return pw.Finish(dir)
}
