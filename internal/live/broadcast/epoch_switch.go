package broadcast

import (
	"fmt"
	"time"

	"shoal/internal/media"
)

// keyframeWait is how long a session waits for a keyframe before it switches epochs at any frame.
const keyframeWait = 10 * time.Second

// epochSwitch is a pending switch to a new epoch, such as from a provisional claim to a committed
// claim. It happens at the next keyframe, and the encoder does not notice it.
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

// canSwitchAt reports whether the next epoch can start at u: a video keyframe, or any unit if there
// is no video.
func (s *Session) canSwitchAt(u *media.Unit, pending *epochSwitch, now time.Time) bool {
	if len(s.run.Tracks) == 0 {
		return false // no run has started
	}
	hasVideo := false
	for i := range s.run.Tracks {
		t := &s.run.Tracks[i]
		if t.Codec == nil || t.Kind() != media.Video {
			continue
		}
		if hasVideo = true; t.ID == u.Track {
			return u.Independent() || now.Sub(pending.requestedAt) > keyframeWait
		}
	}
	return !hasVideo
}

// switchAt starts the next epoch at u.
func (s *Session) switchAt(u *media.Unit, pending *epochSwitch) error {
	if err := s.switchEpoch(pending); err != nil {
		return err
	}
	if t := s.track(u.Track); t != nil {
		s.shift = media.TicksToDuration(u.DTS, t.Timescale)
	}
	begin := s.run
	begin.Reason, begin.Origin = "settled", begin.Origin+s.shift
	if err := s.cutter.Begin(begin); err != nil {
		return fmt.Errorf("start segmenter: %w", err)
	}
	return nil
}

// shiftTimestamps shifts a unit's timestamps to the cutter's clock. It returns false for a unit
// from before the clock's start, such as audio that precedes the keyframe.
func (s *Session) shiftTimestamps(u *media.Unit) bool {
	if s.shift == 0 {
		return true
	}
	t := s.track(u.Track)
	if t == nil {
		return true // the cutter rejects it
	}
	timescale := int64(t.Timescale)
	shiftTicks := int64(s.shift/time.Second)*timescale + int64(s.shift%time.Second)*timescale/int64(time.Second)
	u.DTS -= shiftTicks
	u.PTS -= shiftTicks
	return u.DTS >= 0
}

// track returns the current run's track with the given ID, or nil.
func (s *Session) track(id uint32) *media.Track {
	for i := range s.run.Tracks {
		if s.run.Tracks[i].ID == id {
			return &s.run.Tracks[i]
		}
	}
	return nil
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
