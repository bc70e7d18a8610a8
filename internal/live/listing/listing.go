// Package listing keeps a stream that has ended on this node out of the lists of running streams.
// Without quorum, the end waits in the broadcast journal, and the catalog still reports the stream
// as live.
package listing

import (
	"context"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// Broadcasts is this node's own knowledge of its broadcasts. broadcast.Lives implements it.
type Broadcasts interface {
	EndOverdue(media.LiveID) bool
	Get(media.LiveID) (broadcast.Status, bool)
}

// Catalog is a catalog whose lists take uncommitted ends into account.
type Catalog struct {
	*catalog.Catalog
	Broadcasts Broadcasts // if nil, no end is uncommitted
}

// StateOf returns the state that a video has once the ends on this node are committed.
func (c Catalog) StateOf(v *catalog.Video) catalog.VideoState {
	if v.Live == nil || v.State != catalog.Published || !c.hasEnded(v.LiveID()) {
		return v.State
	}
	if v.Live.Permanent {
		return catalog.WaitingForLive
	}
	return catalog.LiveEnded
}

// hasEnded reports whether a stream's end waits to be committed, and no broadcast has followed it.
func (c Catalog) hasEnded(id media.LiveID) bool {
	if c.Broadcasts == nil || !c.Broadcasts.EndOverdue(id) {
		return false
	}
	status, _ := c.Broadcasts.Get(id)
	return !status.State.IsOpen()
}

// Videos is like catalog.Catalog.Videos. A stream that has ended gets its new state, or is left out
// if the filter does not select that state.
func (c Catalog) Videos(ctx context.Context, f catalog.VideoFilter) (videos []catalog.Video, total int, err error) {
	stored, total, err := c.Catalog.Videos(ctx, f)
	if err != nil {
		return nil, 0, err
	}
	videos = make([]catalog.Video, 0, len(stored))
	for _, v := range stored {
		state := c.StateOf(&v)
		// The catalog has applied the filter to the old state only. OnlyScheduled depends on the
		// stream's next start, which is not checked here, so it selects no stream that has just
		// ended.
		if state != v.State && (f.OnlyScheduled || !slices.Contains(f.States, state)) {
			total--
			continue
		}
		v.State = state
		videos = append(videos, v)
	}
	return videos, total, nil
}
