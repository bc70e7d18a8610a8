package remote

import (
	"context"
	"io"
	"slices"
	"time"
)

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
	hasAdvanced     bool
	timedOut        bool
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

// isAhead reports whether a playlist of the current quality ends just after the last segment that
// was read. That shows at once that it is live.
func (s *selector) isAhead(v *variant, index int, list playlist) bool {
	current, progress := s.state()
	last := progress[index].sequence
	ahead := list.tail().sequence - last
	return slices.Equal(v.rank, current.rank) && last > 0 && ahead > 0 && ahead <= 2*maxVariantOffset
}

// update records a newly loaded playlist, and judges whether it is live. A new last segment counts
// as an advance only if the previous probe was recent.
func (o *observation) update(list playlist) verdict {
	now := time.Now()
	isRecent := now.Sub(o.probedAt) < list.overdueAfter()+idleTimeout
	if !isRecent || !sameSegment(o.tail, list.tail()) {
		o.tail, o.since, o.hasAdvanced = list.tail().identity(), now, isRecent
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
