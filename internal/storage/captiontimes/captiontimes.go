// Package captiontimes finds where a broadcast's segments are in its recording, so that live captions
// can be placed in the replay.
package captiontimes

import (
	"context"
	"errors"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/event/livecaptions"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/replica"
	"shoal/internal/storage/trim"
)

// Reader reads finished recordings. All fields are required.
type Reader struct {
	Catalog  *catalog.Catalog
	Replicas *replica.Manager
	Trims    *trim.Store
}

// Timeline implements livecaptions.Options.Timeline. It returns the time at which each segment
// starts in a session's recording, or nil if this node has no replica of the recording.
func (r Reader) Timeline(ctx context.Context, session string) (*livecaptions.Timeline, error) {
	// This node's replica may lack a part of the recording.
	partial := r.Replicas.IsShort(ctx, session)
	rec, err := r.Replicas.Open(session)
	if errors.Is(err, blob.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	points, duration, err := rec.CutPoints()
	if err != nil {
		return nil, err
	}
	status, err := r.Catalog.RecordingStatus(ctx, session)
	if err != nil {
		return nil, err
	}
	edit, err := r.Trims.Get(ctx, session)
	if err != nil {
		return nil, err
	}
	// end is the first segment that is not in the replay. The files may go on beyond it: this node may
	// have recorded past the start of the next session, or into a talk that must not be recorded.
	end := status.EndSegment
	if edit.Section.Limited {
		end = min(end, edit.Section.Limit)
	}
	t := &livecaptions.Timeline{Starts: map[livecaptions.SegmentID]time.Duration{}, Duration: duration, Partial: partial}
	for _, p := range points {
		if p.Number >= end {
			t.Duration = p.Time
			break
		}
		t.Starts[livecaptions.SegmentID(p.Position)] = p.Time
	}
	return t, nil
}
