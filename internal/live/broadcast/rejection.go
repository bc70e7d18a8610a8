package broadcast

import (
	"errors"
	"time"

	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

// rejectionRetention is how long the reason for a rejection stays visible on a stream that never
// started.
const rejectionRetention = time.Hour

// Reject records why the server is about to disconnect the encoder, for the stream's owner.
func (s *Session) Reject(r vitals.Rejection) {
	if s.closedErr() == nil {
		s.actor.vitals.Reject(r, time.Now())
	}
}

// Unreadable records that a frame was dropped because it is corrupt or lacks codec parameters.
func (s *Session) Unreadable(k media.Kind) { s.actor.vitals.Unreadable(k, time.Now()) }

// LateAudio records that audio of the given length was dropped because it arrived too late.
func (s *Session) LateAudio(length time.Duration) { s.actor.vitals.LateAudio(length, time.Now()) }

// reportRefusal records why an encoder with a valid key was not accepted.
func (a *actor) reportRefusal(err error) {
	refusal, _ := errors.AsType[*Refusal](err)
	switch {
	case errors.Is(err, ErrKeyInUse):
		a.vitals.Reject(vitals.Rejection{Code: vitals.RejectedKeyInUse}, time.Now())
	case refusal != nil && refusal.Limit:
		a.vitals.Reject(vitals.Rejection{Code: vitals.RejectedStreamLimit}, time.Now())
	}
}

// neverStarted reports whether the stream is known not to have carried any media.
func (a *actor) neverStarted(o *Outcome) bool {
	isRecordingUnknown := o.Error != "" // it could not be finished, so it may hold media
	recorderGotMedia := o.Recorded != nil && o.Recorded.Duration+o.Recorded.Lost > 0
	if isRecordingUnknown || recorderGotMedia {
		return false
	}
	a.mu.Lock()
	stream, hadNoMedia, isRecorded := a.stream, a.hadNoMedia, a.settings.Record
	a.mu.Unlock()
	if stream == nil {
		// After a restart, an empty recording is the only evidence that no media arrived. That
		// evidence is reliable only if no other node could hold the recording.
		return isRecorded && a.lives.Recorder != nil && a.lives.cluster() == nil
	}
	return hadNoMedia && stream.Info().Init == nil
}

// lowerLimit returns the stricter of two limits, where 0 means none.
func lowerLimit(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}
