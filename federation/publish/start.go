package publish

import (
	"context"
	"errors"
	"time"

	"shoal/federation/links"
	"shoal/internal/catalog"
)

const (
	// startSegments is how many segments a stream's playlist must have before the stream is
	// announced, as on PeerTube. Waiting viewers start playing at once, and would stall repeatedly
	// with fewer segments.
	startSegments = 4
	// startTimeout limits the wait for those segments, because later activities are delayed too.
	startTimeout = time.Minute
	// startEstimate is a fixed wait for a node that cannot count the stream's segments. A witness
	// node, for example, handles no media.
	startEstimate = 10 * time.Second
)

// ErrStarting is returned by Tell for a stream that has too few segments to be announced yet.
var ErrStarting = errors.New("stream is starting")

// isStarting reports whether the announcement of a broadcast must wait.
func (p *Publisher) isStarting(ctx context.Context, v *catalog.Video) bool {
	// A stream's publication time is the start of its broadcast. Abs keeps a start time far in the
	// future from blocking the announcement.
	age := p.now().Sub(v.Published).Abs()
	// With a safety delay, remote viewers get the first segments only after that delay. Wait for
	// the delay plus the usual time for those segments, even if that exceeds startTimeout.
	if p.SafetyDelay != nil && links.OnAir(v) {
		if delay := p.SafetyDelay(v.UUID); delay > 0 {
			return age < delay+startEstimate
		}
	}
	if p.ListedSegments == nil || !links.OnAir(v) || age >= startTimeout {
		return false
	}
	if n, ok := p.ListedSegments(ctx, v.UUID); ok {
		return n < startSegments
	}
	return age < startEstimate
}
