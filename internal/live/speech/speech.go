// Package speech decides whether an interpreter or a captioner has missed any of a stream's speech.
//
// They may be connected to any node. The stream's ingest node therefore adds the length of the current
// silence to the result of its source, which all nodes can read without waiting. No audio is decoded, so
// anything but digital silence counts as speech.
package speech

import (
	"context"
	"maps"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/health"
)

const (
	// silenceKey is the key in health.Result.Values.
	silenceKey = "silentSeconds"
	// minPause is the shortest silence that counts as a pause.
	minPause = 2 * time.Second
	// maxLead is how long before a pause someone may have stopped. It includes the age of the result.
	maxLead = 8 * time.Second
)

// NewReason returns a reason for a person who is not heard. The problem is reported only after a grace
// period that is long enough for one person to hand over to the next.
func NewReason(code string, isWarning bool) *health.Reason {
	return &health.Reason{
		Code:         code,
		Warning:      isWarning,
		Grace:        12 * time.Second,
		Dismissible:  true,
		Page:         health.StudioPage,
		EmailedSince: health.Release070,
	}
}

// Annotate adds the length of a broadcast's silence to the result of its source, if it has an encoder.
func Annotate(r health.Result, s *broadcast.Status) health.Result {
	if s.State != broadcast.Running || s.Fallback {
		return r
	}
	values := map[string]float64{silenceKey: s.Vitals.Silence.Truncate(time.Second).Seconds()}
	maps.Copy(values, r.Values)
	r.Values = values
	return r
}

// Results is the source of the whole cluster's results.
type Results interface {
	// VideoResults returns the latest results about videos, without waiting for other nodes.
	VideoResults() []health.Result
}

// Program knows the rooms' talks.
type Program interface {
	// IsBetweenTalks reports whether a stream has a program, and none of its talks is running.
	IsBetweenTalks(context.Context, media.LiveID) bool
}

// Detector knows when streams have speech.
type Detector struct {
	Results Results
	Program Program
}

// IsMissed reports whether someone who has not been heard for the given time is missing a stream's speech.
// That is not so during a break, between talks, without an encoder, or in a silence that began as they
// stopped.
func (d Detector) IsMissed(ctx context.Context, id media.LiveID, unheard time.Duration) bool {
	silence, hasEncoder := d.silence(id)
	if !hasEncoder {
		return false
	}
	isPause := silence >= minPause
	unheardBeforePause := unheard - silence
	if isPause && unheardBeforePause < maxLead {
		return false
	}
	return !d.Program.IsBetweenTalks(ctx, id)
}

// silence returns what Annotate has added for a stream.
func (d Detector) silence(id media.LiveID) (length time.Duration, ok bool) {
	for _, r := range d.Results.VideoResults() {
		if seconds, ok := r.Values[silenceKey]; ok && r.Subject == string(id) {
			return time.Duration(seconds) * time.Second, true
		}
	}
	return 0, false
}
