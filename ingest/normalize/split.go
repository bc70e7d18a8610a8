package normalize

import "shoal/internal/media"

// SplitSink is a Sink that can request a new run, for example to continue on another stream. Both
// sides of the boundary are then padded as for a reconnect.
type SplitSink interface {
	// Split is called before each access unit of an open run, and reports whether a new run must
	// begin there. canStart is true if playback of all tracks can start at that unit.
	Split(canStart bool) (bool, error)
}

// splitIfRequested begins a new run at s if the sink requests it.
func (n *Normalizer) splitIfRequested(s *sample) error {
	sink, ok := n.sink.(SplitSink)
	if !ok {
		return nil
	}
	origin, canStart := s.time, s.independent()
	if s.kind == media.Audio {
		// Playback can start at an audio frame only if there is no video, which would need a
		// keyframe.
		origin, canStart = s.time+n.audio.shift, n.run.video == nil
	}
	// A stale frame is one that has waited in the normalizer for a noticeable time. It may date
	// from before the sink wanted the split, for example from a rehearsal that has just ended, so
	// the new run must not start with it.
	split, err := sink.Split(canStart && !n.stall.isStale(s))
	if err != nil {
		return err
	}
	if !split {
		return nil
	}
	return n.beginRun("released", origin)
}
