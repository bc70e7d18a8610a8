// Package speech decides whether an interpreter or a captioner has missed any of a stream's speech.
//
// Those people may be connected to any node, but only the stream's ingest node sees its audio. That
// node therefore adds the length of the current silence to the health result for the stream's
// encoder. All nodes can read such results without waiting. No audio is decoded, so anything but
// digital silence counts as speech.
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
	// A person who stopped less than maxLead before a pause began has missed nothing. maxLead also
	// allows for the age of the health result.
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

// Annotate adds the length of a broadcast's silence to r, the health result for its encoder. It
// returns r unchanged if no encoder is sending.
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

// IsMissed reports whether a person who has not been heard for the given time is missing a stream's
// speech. Nothing is missed during a break or without an encoder, because Annotate then reports no
// silence. Nor is anything missed between talks, or in a pause that began about when the person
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
