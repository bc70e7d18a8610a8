package broadcast

import (
	"fmt"
	"time"

	"shoal/internal/media"
)

// keyframeWait is how long a session waits for a keyframe before it switches epochs at any frame.
const keyframeWait = 10 * time.Second

// epochSwitch is a pending switch to a new epoch. Each claim of a stream has its own epoch, so a
// switch is needed when, for example, a claim made without quorum is committed. The switch waits for
// the next keyframe (see isSwitchDue). Feed.Split then requests a new run of segments, which starts
// the epoch. The encoder stays connected.
type epochSwitch struct {
	epoch       media.Epoch
	position    media.Position // where the new epoch starts
	requestedAt time.Time      // when the switch was requested
}

// switchEpoch switches to a new epoch and a new cutter. It must run on the encoder's goroutine.
func (s *Session) switchEpoch(pending *epochSwitch) error {
	s.pendingSwitch.CompareAndSwap(pending, nil)
	if err := s.cutter.Close(); err != nil {
		return fmt.Errorf("flush final segment of epoch: %w", err)
	}
	s.epoch = pending.epoch
	s.cutter = s.actor.lives.NewCutter(s.actor.id, pending.epoch, maxPosition(s.stream.Position(), pending.position), output{s})
	return nil
}

// isSwitchDue reports whether a pending epoch should start with the next frame. canStart says whether
// playback can start at that frame, as at a keyframe.
func (s *Session) isSwitchDue(canStart bool, now time.Time) bool {
	pending := s.pendingSwitch.Load()
	return pending != nil && (canStart || now.Sub(pending.requestedAt) > keyframeWait)
}

// maxPosition returns the stream's position, advanced to the claimed position if the claim is
// further ahead.
func maxPosition(stream, claimed media.Position) media.Position {
	if stream.Segment < claimed.Segment {
		stream.Segment = claimed.Segment
		stream.DiscontinuitySequence = max(stream.DiscontinuitySequence, claimed.DiscontinuitySequence)
	}
	stream.Discontinuity = stream.Discontinuity || claimed.Discontinuity
	if stream.PartTarget == 0 {
		stream.PartTarget, stream.AudioPartTarget = claimed.PartTarget, claimed.AudioPartTarget
	}
	return stream
}
