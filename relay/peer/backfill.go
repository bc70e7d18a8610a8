package peer

import (
	"context"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

// A relayed stream may list parts whose bytes this node has not received. Such parts are "absent".

// backfill fetches a stream's absent parts, newest first. It does so only while this node is the
// stream's standby and must keep a complete copy (see Relay.Hold). It fetches one segment at a time
// so as not to delay viewers' requests.
func (f *followedStream) backfill(ctx context.Context) {
	for range retry.Every(ctx, sourceCheckInterval) {
		s, ok := f.relay.Hub.Stream(f.id)
		if !ok || !f.isHeld() {
			continue
		}
		for _, id := range s.Renditions() {
			// Skip a rendition whose video is being withheld because a link to this node is too
			// slow.
			if req := newestMissing(f.id, s.Window(id)); req != nil && !s.Withheld(id) {
				f.relay.load(ctx, req)
				break
			}
		}
	}
}

// newestMissing returns a request for the missing parts of the newest segment that has any, or nil.
func newestMissing(id media.LiveID, w *live.Window) *partsRequest {
	if w == nil {
		return nil
	}
	for seg := w.Last(); seg != nil; seg = w.Segment(seg.Number - 1) {
		if !seg.Absent() {
			continue
		}
		req := &partsRequest{live: id, rendition: w.Rendition, epoch: seg.Init.Epoch, segment: seg.Number}
		for n, p := range seg.Parts {
			if p.Absent() {
				req.parts = append(req.parts, uint32(n))
			}
		}
		return req
	}
	return nil
}
