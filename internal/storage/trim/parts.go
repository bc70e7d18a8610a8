package trim

import (
	"context"
	"fmt"

	"shoal/internal/storage/recording"
)

// commit carries out a split, which gives each further format of a replay a video of its own (a
// "part"). It copies each part into a separate recording, and proposes the split command. Several
// nodes may do this at the same time, and the first command wins. A proposal that timed out may
// still be applied later, in which case restorePart copies the parts again.
func (s *Splitter) commit(ctx context.Context, rec *recording.Recording, cmd splitReplayV3) error {
	defer s.Replicas.Wake()
	if len(cmd.Parts) == 0 {
		_, err := s.proposer.Propose(ctx, cmd)
		return err
	}
	return s.copyParts(ctx, rec, cmd.Parts, func() error {
		return s.propose(ctx, cmd, cmd.Parts[0].Session)
	})
}

// restorePart recreates a part of a split replay from the original recording if no node has the
// part. That happens, for example, if the node that created the part was lost before replicating
// it.
func (s *Splitter) restorePart(ctx context.Context, session string, t Trim) error {
	lost, err := s.Replicas.IsLost(ctx, session)
	if err != nil {
		return err
	}
	if !lost {
		return nil
	}
	rec, err := s.Replicas.OpenComplete(ctx, t.Origin)
	if err != nil {
		return err
	}
	// The part already has its video, so there is no command to commit. ctx.Err takes its place.
	if err := s.copyParts(ctx, rec, []replayPart{{Session: session, format: t.Section.Format}}, ctx.Err); err != nil {
		return fmt.Errorf("restore part: %w", err)
	}
	s.Replicas.Wake()
	s.Log.Info("restored a lost part of a split replay", "session", session)
	return nil
}

// copyParts creates the parts' recordings, and fills in their durations, sizes and tracks before it
// calls commit. It never uses the disk space that running broadcasts need.
func (s *Splitter) copyParts(ctx context.Context, rec *recording.Recording, parts []replayPart, commit func() error) error {
	var copies []newRecording
	var size int64
	for i := range parts {
		part := &parts[i]
		view, err := rec.Section(recording.Section{Format: part.format})
		if err != nil {
			return err
		}
		for _, id := range view.Renditions() {
			size += view.Extent(id).Bytes
		}
		write := func(dir string) error { return s.copyPart(ctx, view, dir, part) }
		copies = append(copies, newRecording{session: part.Session, write: write})
	}
	if size > 0 {
		if err := s.checkSpace(ctx, size); err != nil {
			return err
		}
	}
	return s.createRecordings(ctx, copies, commit)
}

// copyPart copies a view into dir, and describes the result in part.
func (s *Splitter) copyPart(ctx context.Context, view *recording.Recording, dir string, part *replayPart) error {
	// During the copy, the callback checks that no more than the spare disk space has been used.
	if err := view.CopyTo(dir, func() error { return s.checkSpace(ctx, 0) }); err != nil {
		return err
	}
	copied, err := recording.Open(dir)
	if err != nil {
		return err
	}
	summary := copied.Summary()
	part.Duration, part.Bytes, part.Tracks = summary.Duration, summary.Bytes, tracksOf(summary)
	return nil
}
