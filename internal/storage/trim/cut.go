package trim

import (
	"cmp"
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/storage/recording"
)

var (
	errCutTrimmed = &state.Refusal{Code: "cut_trimmed", Text: "One of the replays is trimmed at this cut. Undo that trim first."}
	errCutCodecs  = &state.Refusal{
		Code: "cut_codecs",
		Text: "The cut cannot be moved, because the encoder's codecs or audio settings changed.",
	}
)

// Indexes of the replays at a cut.
const earlier, later = 0, 1

// A cut is the boundary between the replays of two talks.
type cut struct {
	stream  string // UUID
	parts   [2]talks.Part
	version string // see cutVersion
}

// cutMove describes a Recut that moves a cut. Its sources and targets are the cut's two replays.
type cutMove struct {
	Later   string `json:"later"`   // UUID of the replay that starts at the cut
	Version string `json:"version"` // see cutVersion
	From    int    `json:"from"`    // index of the replay that loses media
}

// findCut returns the cut at the start of a replay. It fails if the cut cannot be moved, because
// either replay was split by format or is trimmed at the cut.
func (e *Editor) findCut(ctx context.Context, replay string) (c cut, err error) {
	err = e.reader.Read(ctx, func(q state.Querier) (err error) {
		var stream int64
		c.parts[earlier], c.parts[later], stream, err = talks.PartsAtCut(ctx, q, replay)
		if err != nil {
			return err
		}
		c.stream, err = state.Value[string](ctx, q, "stream", `SELECT uuid FROM video WHERE id = ?`, stream)
		if err != nil {
			return err
		}
		c.version, err = cutVersion(ctx, q, c.parts[earlier].Video, replay)
		return err
	})
	if err != nil {
		return c, err
	}
	var trims [2]Trim
	for i, part := range c.parts {
		trims[i], err = e.Get(ctx, part.Recording)
		if err != nil {
			return c, err
		}
		if trims[i].Section.Format != (recording.Format{}) {
			return c, errCutCodecs
		}
	}
	if trims[earlier].End > 0 || trims[later].Start > 0 {
		return c, errCutTrimmed
	}
	return c, nil
}

// openedCut is a cut with its recordings.
type openedCut struct {
	cut
	sources []*Source
	// targets lists the keyframes to which the cut can move, in order. Their times are relative to the
	// cut, and so are negative in the earlier replay. Keyframes that would leave a replay without any
	// untrimmed media are omitted.
	targets []recording.CutPoint
}

// openCut opens both recordings. It returns errCutCodecs if they could not be joined in one file.
func (e *Editor) openCut(ctx context.Context, c cut, open Opener) (*openedCut, error) {
	var sources []*Source
	var targets []recording.CutPoint
	for i, part := range c.parts {
		s, err := e.OpenSource(ctx, part, open)
		if err != nil {
			return nil, err
		}
		keyframes, err := s.Keyframes()
		if err != nil {
			return nil, err
		}
		if i == later {
			targets = append(targets, recording.CutPoint{Position: s.stretches[0].First}) // the cut as it is now
		}
		start, end := s.Visible()
		for _, p := range keyframes {
			if p.Time <= start || p.Time >= end {
				continue
			}
			if i == earlier {
				p.Time -= s.Duration
			}
			targets = append(targets, p)
		}
		sources = append(sources, s)
	}
	if !sources[earlier].Fits(sources[later]) {
		return nil, errCutCodecs
	}
	return &openedCut{cut: c, sources: sources, targets: targets}, nil
}

// nearestTarget returns the target that is closest to offset. ok is false if offset is out of range.
func (c *openedCut) nearestTarget(offset time.Duration) (target recording.CutPoint, ok bool) {
	earliest := c.targets[0].Time - snapTolerance
	latest := c.targets[len(c.targets)-1].Time + snapTolerance
	if offset < earliest || offset > latest {
		return target, false
	}
	return slices.MinFunc(c.targets, func(a, b recording.CutPoint) int {
		return cmp.Compare((a.Time - offset).Abs(), (b.Time - offset).Abs())
	}), true
}

// moveTo returns the edit that moves the cut to another keyframe in c.targets. Both replays keep
// their audiences, because talks.CheckMove refuses a move that would show media to more viewers.
func (c *openedCut) moveTo(keyframe recording.CutPoint) *Recut {
	// The replay in which the keyframe lies loses media. It is split there, which gives three pieces
	// in all. The pieces before the keyframe form the earlier replay, and the others the later one.
	losing, splitAt := later, keyframe.Time
	if keyframe.Time < 0 {
		losing, splitAt = earlier, keyframe.Time+c.sources[earlier].Duration
	}
	var pieces []Piece
	for i, s := range c.sources {
		if i == losing {
			pieces = append(pieces,
				Piece{Source: i, To: keyframe.Number, End: splitAt},
				Piece{Source: i, From: keyframe.Number, To: catalog.NoEndSegment, Start: splitAt, End: s.Duration})
		} else {
			pieces = append(pieces, Piece{Source: i, To: catalog.NoEndSegment, End: s.Duration})
		}
	}
	var newReplays []Target
	earlierPieces, laterPieces := pieces[:losing+1], pieces[losing+1:]
	for i, own := range [][]Piece{earlierPieces, laterPieces} {
		part := &c.parts[i]
		newReplays = append(newReplays, Target{
			Pieces:     own,
			Keeps:      i,
			Talk:       part.Talk,
			Unrecorded: part.Unrecorded,
			Manual:     part.Manual,
			// The replay keeps its talk, so Refused skips the check that rejects a newly chosen talk
			// that must not be recorded (recutting.checkTargets).
			Labels: Labels{KeepAudience: true, Refused: true},
		})
	}
	move := &cutMove{Later: c.parts[later].Video, Version: c.version, From: losing}
	return &Recut{Stream: c.stream, Sources: c.sources, Targets: newReplays, move: move}
}
