package trim

import (
	"context"
	"errors"
	"fmt"

	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
)

var errNoSpace = errors.New("not enough free disk space")

// commit copies each part of a split replay into a separate recording, and then proposes the split
// command. Several nodes may do this at the same time. The first command wins, and the other nodes
// remove their copies.
func (s *Splitter) commit(ctx context.Context, rec *recording.Recording, cmd splitReplay) error {
	err := s.copyParts(ctx, rec, cmd.Parts)
	if err == nil {
		_, err = s.proposer.Propose(ctx, cmd)
	}
	if err == nil {
		s.Replicas.Wake()
		return nil
	}
	// Remove the copies. A proposal that timed out may still be applied later, in which case
	// restorePart copies the parts again.
	for _, p := range cmd.Parts {
		if _, lookupErr := s.Catalog.Recording(context.WithoutCancel(ctx), p.Session); errors.Is(lookupErr, catalog.ErrNotFound) {
			err = errors.Join(err, s.Files.Remove(p.Session))
		}
	}
	return err
}

// restorePart recreates a part of a split replay from the original recording if no node has the
// part. That happens, for example, if the node that created the part was lost before replicating
// it.
func (s *Splitter) restorePart(ctx context.Context, session string, t Trim) error {
	if lost, err := s.Replicas.IsLost(ctx, session); !lost {
		return err
	}
	rec, err := s.Replicas.OpenComplete(ctx, t.Origin)
	if err != nil {
		return err
	}
	if err := s.copyParts(ctx, rec, []replayPart{{Session: session, format: t.Section.Format}}); err != nil {
		return fmt.Errorf("restore part: %w", err)
	}
	s.Replicas.Wake()
	s.Log.Info("restored a lost part of a split replay", "session", session)
	return nil
}

// copyParts writes the parts' recordings, and fills in their durations, sizes and tracks. It never
// uses the disk space that running broadcasts need.
func (s *Splitter) copyParts(ctx context.Context, rec *recording.Recording, parts []replayPart) error {
	var views []*recording.Recording
	var size int64
	for _, p := range parts {
		view, err := rec.Section(recording.Section{Format: p.format})
		if err != nil {
			return err
		}
		views = append(views, view)
		for _, id := range view.Renditions() {
			size += view.Extent(id).Bytes
		}
	}
	checkSpace := func(bytes int64) error {
		if d := s.Files.Disk(); d.Err == nil && d.Spare() < bytes {
			return errNoSpace
		}
		return ctx.Err()
	}
	if err := checkSpace(size); err != nil && size > 0 {
		return err
	}
	for i, view := range views {
		p := &parts[i]
		err := s.Files.Create(p.Session, func(dir string) error { return view.CopyTo(dir, func() error { return checkSpace(0) }) })
		if err != nil {
			return err
		}
		copied, err := s.Files.Open(p.Session)
		if err != nil {
			return err
		}
		summary := copied.Summary()
		p.Duration, p.Bytes, p.Tracks = summary.Duration, s.Files.Size(p.Session), tracksOf(summary)
	}
	return nil
}
