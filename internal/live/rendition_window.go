package live

import (
	"slices"
	"time"

	"shoal/internal/media"
)

// This file builds a rendition's Window, the immutable copy of its state that readers get. A segment
// is "open" while it is still growing, "retained" while it is in memory, and "listed" while it is in
// the playlist.

// publish creates the next window and wakes the readers that wait for it. dropped says that the rendition
// is an alternate that is no longer offered to players.
func (r *rendition) publish(version uint64, listedDuration time.Duration, ended, dropped bool, groups []Group) {
	r.dirty = false
	all := slices.Clip(r.retained)
	if r.hasOpenSegment() && len(r.segment.Parts) > 0 {
		all = append(all, r.segment)
	}
	if r.listFrom > 0 {
		all = r.dropRelisted(all)
	}
	if len(all) == 0 {
		return
	}
	first := r.firstToList(all, listedDuration)
	r.firstListed = all[first].Number
	w := &Window{
		Rendition:  r.id,
		Version:    version,
		PartTarget: r.partTarget,
		Ended:      ended,
		Dropped:    dropped,
		Segments:   all[first:],
		Groups:     groups,
		Recordable: r.recordable,
		retained:   all,
		changed:    make(chan struct{}),
	}
	w.HintSegment, w.HintPart = r.predictNextPart(all)
	old := r.window
	r.window = w
	if old != nil {
		close(old.changed)
	}
}

// firstToList returns the index of the playlist's first segment in all, which must not be empty.
// The playlist lasts at most listedDuration, but always has the last segment.
func (r *rendition) firstToList(all []*media.Segment, listedDuration time.Duration) int {
	var total time.Duration
	for _, s := range all {
		total += s.Duration
	}
	// Segments must stay available after they leave the playlist (RFC 8216, section 6.2.2), so list
	// only half of what is kept. Delta updates need six target durations (12 s), so allow at least that.
	const neededForDeltaUpdates = 6 * TargetDuration
	listedDuration = min(listedDuration, max(neededForDeltaUpdates, total/2))
	// Extend the list backwards while it fits. A segment that has left the playlist never returns.
	first := len(all) - 1
	for length := all[first].Duration; first > 0; first-- {
		previous := all[first-1]
		if length+previous.Duration > listedDuration || previous.Number < r.firstListed {
			break
		}
		length += previous.Duration
	}
	return first
}

// dropRelisted filters the segments of a rendition whose numbering restarted below numbers that
// were already listed. It returns nil until a segment reaches r.listFrom. It then drops the earlier
// segments and marks that segment as a discontinuity.
func (r *rendition) dropRelisted(all []*media.Segment) []*media.Segment {
	i := slices.IndexFunc(all, func(s *media.Segment) bool { return s.Number >= r.listFrom })
	if i < 0 {
		return nil
	}
	s := *all[i]
	s.Discontinuity = true
	// Segments are immutable, so the marked copy replaces the original, whether open or complete.
	if r.hasOpenSegment() && r.segment == all[i] {
		r.segment = &s
	}
	r.dropBefore(s.Number)
	if len(r.retained) > 0 && r.retained[0].Number == s.Number {
		r.retained = slices.Clone(r.retained)
		r.retained[0] = &s
	}
	r.listFrom = 0
	return append([]*media.Segment{&s}, all[i+1:]...)
}

// predictNextPart predicts the numbers of the next part. If the open segment is as long as the
// previous segment and both started with a keyframe, another keyframe is due, so the next part
// starts a new segment.
func (r *rendition) predictNextPart(all []*media.Segment) (segment uint64, part uint32) {
	s := all[len(all)-1]
	if s.Complete {
		return s.Number + 1, 0
	}
	if n := len(all); n > 1 && len(r.chunks) == 0 && r.init != nil && r.video() != nil {
		previous := all[n-2]
		// The tolerance is about one frame at 50 fps, and well above the error from rounding
		// timestamps to milliseconds.
		const tolerance = 20 * time.Millisecond
		// The segment before a discontinuity was cut short, so its length means nothing.
		if s.Independent && previous.Independent && !s.Discontinuity && s.Duration > previous.Duration-tolerance {
			return s.Number + 1, 0
		}
	}
	return s.Number, uint32(len(s.Parts))
}
