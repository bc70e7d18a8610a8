package recorder

import (
	"shoal/internal/live"
	"shoal/internal/media"
)

// view is what a stream holds at one moment, in the order of Stream.Renditions.
type view []renditionView

type renditionView struct {
	id media.RenditionID
	// window holds the recent segments. skipped holds those that the stream dropped when its
	// segment numbers last jumped, and that a recorder still needs. Either may be nil.
	window, skipped *live.Window
}

func viewOf(stream *live.Stream) view {
	var v view
	for _, id := range stream.Renditions() {
		// The window is read first, so that it is never newer than the skipped segments.
		window := stream.Window(id)
		v = append(v, renditionView{id: id, window: window, skipped: stream.Skipped(id)})
	}
	return v
}

// view returns what there is to record. After Stop, it returns the view that Stop saved. A hanging
// disk can delay the recorder until the next broadcast is running, and that broadcast must not
// enter this recording.
func (r *Recorder) view() view {
	// Read the stream before checking for Stop. In the other order, Stop could come in between, and
	// the view could include media from after it.
	current := viewOf(r.stream)
	if final := r.finalView.Load(); final != nil {
		return *final
	}
	return current
}
