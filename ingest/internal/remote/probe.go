package remote

import (
	"context"
	"io"
	"slices"
	"time"
)

// When the current variant (quality) of an HLS stream fails, the selector probes the others to find
// one that is live. A probe downloads a variant's playlists once. A playlist is "advancing" if it
// has been seen to gain a segment. It is "failing" if it cannot be loaded, has ended or has stayed
// unchanged for too long. It is "undecided" until a later probe shows which applies.

const (
	// probeTimeout bounds the first probe of a playlist, so that a server that hangs does not use up
	// the buffer. A slow server gets idleTimeout at every other attempt.
	probeTimeout = 2 * time.Second
	maxNesting   = 3
)

// verdict is the result of a probe, from the worst to the best.
type verdict int

const (
	failing verdict = iota
	undecided
	advancing
)

// observation is what probes have seen of a media playlist.
type observation struct {
	tail            segment
	since, probedAt time.Time // when tail was first and last seen
	hasAdvanced     bool      // tail replaced another segment between two recent probes
	timedOut        bool      // the last probe exceeded probeTimeout, so the next gets idleTimeout
}

// overdueAfter returns how long a live playlist may stay unchanged (RFC 8216, section 6.2.1).
func (p playlist) overdueAfter() time.Duration { return p.target*3/2 + retryDelay }

// probe checks that a variant's playlists advance and that their newest segments are served.
func (s *selector) probe(ctx context.Context, v *variant) verdict {
	worst := advancing
	for i := 0; i < len(v.playlists) && worst != failing && v.nested == nil; i++ {
		timeout := probeTimeout
		if v.observed[i].timedOut {
			timeout = idleTimeout
		}
		limited, cancel := context.WithTimeout(ctx, timeout)
		var result verdict
		result, v.err = s.probePlaylist(limited, v, i)
		// Only a timeout of the short probe counts, so that short and long probes alternate.
		v.observed[i].timedOut = limited.Err() != nil && timeout == probeTimeout
		cancel()
		worst = min(worst, result)
	}
	return worst
}

// probePlaylist probes one playlist of a variant: index 0 is the main playlist, and 1 is separate
// audio. If the main playlist turns out to list further variants, probePlaylist stores them in
// v.nested, and the caller probes those later.
func (s *selector) probePlaylist(ctx context.Context, v *variant, index int) (verdict, error) {
	text, at, err := s.source.loadPlaylist(ctx, v, index)
	if err != nil {
		return failing, err
	}
	if isMultivariant(text) && index == 0 && v.depth < maxNesting {
		if v.nested, err = s.source.listVariants(ctx, text, at, v); err != nil {
			return failing, err
		}
		return undecided, nil
	}
	list, err := parsePlaylist(text)
	if err != nil {
		return failing, err
	}
	if list.ended || len(list.segments) == 0 {
		return failing, nil
	}
	result := v.observed[index].update(list)
	if result == undecided && s.isAhead(v, index, list) {
		result = advancing
	}
	if result == advancing {
		if err := s.source.client.checkSegment(ctx, at, list.tail()); err != nil {
			return failing, err
		}
	}
	return result, nil
}

// isAhead reports whether v has the same quality (rank) as the current variant, and its playlist
// ends a few segments after the last segment that was read. Such a variant is a backup that has
// continued after the current variant stopped, so it is known to be live without a second probe.
// last is 0 if no segment has been read.
func (s *selector) isAhead(v *variant, index int, list playlist) bool {
	current, progress := s.state()
	last := progress[index].sequence
	ahead := list.tail().sequence - last
	isSlightlyAhead := last > 0 && ahead > 0 && ahead <= 2*maxVariantOffset
	return slices.Equal(v.rank, current.rank) && isSlightlyAhead
}

// update records a newly loaded playlist, and judges whether it is live. A new last segment counts
// as an advance only if the previous probe was recent.
func (o *observation) update(list playlist) verdict {
	now := time.Now()
	isRecent := now.Sub(o.probedAt) < list.overdueAfter()+idleTimeout
	if !isRecent || !sameSegment(o.tail, list.tail()) {
		o.tail, o.since = list.tail().identity(), now
		o.hasAdvanced = isRecent // after an old probe, or none, the observation starts afresh
	}
	o.probedAt = now
	switch {
	case now.Sub(o.since) > list.overdueAfter():
		return failing
	case o.hasAdvanced:
		return advancing
	}
	return undecided
}

// checkSegment reads the start of a segment.
func (c *client) checkSegment(ctx context.Context, at location, s segment) error {
	if s.gap {
		return ErrOffline
	}
	response, err := c.open(ctx, at, s.resource, segmentFile)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	start, err := io.ReadAll(io.LimitReader(response.Body, sniffSize))
	if err != nil {
		return networkError(err)
	}
	if isErrorPage(start) {
		return errNoMedia
	}
	return nil
}
