package moq

import (
	"math"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// maxBacklog is the most past media that a subscriber may request.
const maxBacklog = 6 * time.Second

// startPoint is where a subscriber wants to start. The zero value is the latest group. A group is a
// run of frames that begins with a keyframe.
type startPoint struct {
	// backlog is the least duration of past media, with which a player fills its buffer at once.
	backlog time.Duration
	// from, if positive, is the earliest timestamp in microseconds that the player lacks. It has
	// received the frames before it in another session, and so needs no keyframe.
	from int64
}

// startPoint returns where a subscription to a track starts.
func (s *session) startPoint(requested startPoint, key trackKey) startPoint {
	if !s.choosesStart || key.name == catalogTrack {
		return startPoint{}
	}
	if key.kind == media.Audio && requested.backlog > 0 && requested.from == 0 {
		// The video starts at a keyframe, which may be older than requested; stream.Backlog returns how
		// old. The audio must reach back as far, plus a margin, within what a track keeps (retention).
		requested.backlog = min(s.broadcast.stream.Backlog(requested.backlog)+shortInterval, retention)
	}
	return requested
}

// start returns a new viewer's position. If no suitable frame is buffered, or the admit function
// rejects its chunk, that is the next frame to arrive.
func (t *track) start(p startPoint, admit func(*media.Chunk) bool) cursor {
	t.mu.Lock()
	frames, first := t.frames, t.firstNumber
	t.mu.Unlock()
	// A cursor skips ahead when its viewer lags. The lag of buffered frames is measured from since, so
	// a time in the future allows twice the backlog's duration for sending them. tolerance raises the
	// permitted lag for a player with a long buffer.
	c := cursor{next: first + uint64(len(frames)), since: time.Now().Add(2 * p.backlog), tolerance: p.backlog}
	i, ok := p.find(frames, t.key.kind)
	if !ok {
		return c
	}
	// No access check is needed if there is no frame to send yet, or if the frame is not media.
	if i == len(frames) || frames[i].chunk == nil || admit(frames[i].chunk) {
		c.next, c.opensGroup = first+uint64(i), true // that frame starts the viewer's first group
	}
	return c
}

// latestGroup returns a position at the latest group that never skips a frame for being late. If
// the track has ended, that group is outdated, and the position is after it.
func (t *track) latestGroup() cursor {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended {
		return cursor{next: t.end()}
	}
	return cursor{next: t.latestGroupStart, tolerance: math.MaxInt64}
}

// find returns the index of the first frame to send, which is len(frames) if the subscriber
// already has them all.
func (p startPoint) find(frames []*frame, kind media.Kind) (index int, ok bool) {
	// A resuming player continues after the newest frame that it already has.
	for i, f := range slices.Backward(frames) {
		if p.from > 0 && f.timestamp < p.from {
			return i + 1, true
		}
	}
	// Otherwise search backwards for a starting frame that is at least p.backlog old. If that frame
	// would be too old, keep the oldest one found so far. Video can start only where a group starts,
	// but an audio backlog can start at any frame.
	for i, f := range slices.Backward(frames) {
		age := time.Duration(frames[len(frames)-1].timestamp-f.timestamp) * time.Microsecond
		if ok && age > p.backlog+live.MaxExtraBacklog {
			break
		}
		canStart := f.startsGroup || (kind == media.Audio && p.backlog > 0)
		if canStart {
			index, ok = i, true
			if age >= p.backlog || p.backlog == 0 {
				break
			}
		}
	}
	return index, ok
}
