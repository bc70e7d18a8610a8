package peer

import (
	"context"
	"slices"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// preloadTimeout limits the wait in Preload. It is shorter than the time after which the player
// tries another transport.
const preloadTimeout = 500 * time.Millisecond

// Preload fetches a stream's missing media from the latest keyframe on, so that a live.Viewer can
// start there. A node that has just started to follow a stream has only the index of that media,
// and its first viewer would otherwise wait for the next keyframe. If the media does not arrive
// within half a second, Preload returns and the transfers continue.
func (r *Relay) Preload(ctx context.Context, s *live.Stream) {
	ctx, cancel := context.WithTimeout(ctx, preloadTimeout)
	defer cancel()
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, req := range missingSinceKeyframe(s.ID(), s.Window(media.Main)) {
		wg.Go(func() { r.load(ctx, req) })
	}
}

// resumeViewers lets a stream's viewers continue after a failover or an outage, without waiting
// for the next keyframe.
func (r *Relay) resumeViewers(s *live.Stream) {
	if s.ResumeViewers() {
		return
	}
	// The viewers need media that is still on another node. Fetch it, and then try again.
	r.tasks.Go(func() {
		r.Preload(r.stopping, s)
		s.ResumeViewers()
	})
}

// missingSinceKeyframe returns one request for each segment that has absent parts at or after the
// latest keyframe. It returns nil if the window has no keyframe since the last init segment.
func missingSinceKeyframe(id media.LiveID, w *live.Window) (requests []*partsRequest) {
	if w == nil {
		return nil
	}
	for seg := w.Last(); seg != nil && seg.Init == w.Last().Init; seg = w.Segment(seg.Number - 1) {
		absent, foundKeyframe := absentSinceKeyframe(seg)
		if len(absent) > 0 {
			requests = append(requests, &partsRequest{
				live:      id,
				rendition: w.Rendition,
				epoch:     seg.Init.Epoch,
				segment:   seg.Number,
				parts:     absent,
			})
		}
		if foundKeyframe {
			return requests
		}
	}
	return nil
}

// absentSinceKeyframe returns the numbers of a segment's parts whose bytes this node lacks, from
// the segment's last keyframe on. Without a keyframe, it covers the whole segment.
func absentSinceKeyframe(seg *media.Segment) (absent []uint32, foundKeyframe bool) {
	for n, p := range slices.Backward(seg.Parts) {
		if p.Absent() {
			absent = slices.Insert(absent, 0, uint32(n))
		}
		if p.Independent {
			return absent, true
		}
	}
	return absent, false
}
