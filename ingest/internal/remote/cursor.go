package remote

import (
	"context"
	"strings"
	"time"
)

// An HLS media playlist is a sliding list of numbered segments. After each reload, the follower
// (which downloads the segments of one playlist) must find the segments that it has not read yet.
// Usually the sequence numbers tell. They do not if the encoder has restarted, if another variant
// (quality) was selected, or if a load balancer alternates between servers that number their
// segments differently. This file handles those cases.
//
// A playlist "continues" if its numbering agrees with the last segment that was read. f.lead() is
// the playback delay, which is also how long the buffered media lasts. f.list.target is the
// playlist's target segment duration.

const (
	// maxBacklog is how much media is caught up on after an outage. More is skipped.
	maxBacklog = 30 * time.Second
	// If the sequence numbers of a playlist do not continue those that were read, it may have come
	// from a second server behind a load balancer. It is then requested again every
	// recheckInterval, for recheckTimeout.
	recheckInterval, recheckTimeout = 200 * time.Millisecond, time.Second
	// maxVariantOffset is how many segments two variants with the same numbering may be apart.
	maxVariantOffset = 2
)

// cursor is the position in a stream's media playlists. It outlasts a Run.
type cursor struct {
	last     segment // the last one that was read or skipped, even if its download failed
	playlist string  // the URL of the playlist that last came from
	listed   segment // the final entry of a playlist that is not yet known to be live; see join
	seen     history // hashes of the content of the segments that were read

	received   int64     // sequence number of the last segment whose download did not fail
	receivedAt time.Time // about when it was first listed

	renumberedAt time.Time // when the numbering first stopped agreeing with last, or zero
	balanced     bool      // the old numbering has returned before, which suggests a load balancer
}

// sameSegment compares two entries, except for their queries, which often hold changing tokens.
func sameSegment(a, b segment) bool {
	pathA, _, _ := strings.Cut(a.uri, "?")
	pathB, _, _ := strings.Cut(b.uri, "?")
	return a.sequence == b.sequence && pathA == pathB && a.offset == b.offset && a.duration == b.duration &&
		(a.date == b.date || a.date == "" || b.date == "")
}

// identity returns what sameSegment compares, without keeping the playlist's text in memory.
func (s segment) identity() segment {
	s.uri, s.date = strings.Clone(s.uri), strings.Clone(s.date)
	s.init, s.title = resource{}, ""
	return s
}

// unread returns the segments at which to continue.
func (f *follower) unread(ctx context.Context) ([]segment, error) {
	// The last segment came from another playlist, or none has been read yet.
	if f.playlist != f.url().String() {
		return f.join(), nil
	}
	all := f.list.segments
	// i is the index of the last segment that was read, or -1 if the playlist starts right after
	// it. If the playlist ends before that segment, i is the index of its final entry.
	i := min(f.last.sequence, f.list.tail().sequence) - all[0].sequence
	startsRightAfter := i == -1
	listsLast := i >= 0 && sameSegment(all[i], f.last)
	continues := startsRightAfter || listsLast
	// The numbering was different a moment ago and is now back, so several servers take turns.
	if continues && !f.renumberedAt.IsZero() {
		f.balanced = true
	}
	if !continues && i >= 0 && !f.awaitsOldNumbers() {
		var err error
		if continues, err = f.hasReadContent(ctx, all[i]); err != nil {
			return nil, err
		}
	}
	if continues {
		return f.limitBacklog(all[i+1:]), nil
	}
	return f.afterRenumbering(), nil
}

// hasReadContent downloads a segment, and reports whether the same content has been read before.
// Only the content tells a restarted encoder from an outdated copy of the playlist, or from new URLs
// for the same segments.
func (f *follower) hasReadContent(ctx context.Context, s segment) (bool, error) {
	data, err := f.downloadSegment(ctx, s)
	// A segment that is gone, empty or marked as a gap is no error here. It only fails to show that
	// the playlist continues.
	isMissing := err == ErrOffline || err == errNoMedia || s.gap
	if err != nil && !isMissing {
		return false, f.segmentError(err)
	}
	return f.seen.contains(data), nil
}

// afterRenumbering returns the segments to read from a playlist that does not continue.
func (f *follower) afterRenumbering() []segment {
	if f.renumberedAt.IsZero() {
		f.renumberedAt = time.Now()
	}
	// Ignore this playlist and reload it soon, in case the server with the old numbering answers.
	if f.awaitsOldNumbers() {
		f.source.client.http.CloseIdleConnections() // a balancer may choose by connection
		f.list.ended, f.reloadAt = false, time.Now().Add(recheckInterval)
		return nil
	}
	if f.balanced {
		return f.sinceLast()
	}
	return f.liveEdge()
}

// awaitsOldNumbers reports whether to ignore a playlist whose numbering has changed, and wait for
// the old numbering to return. The wait lasts recheckTimeout, or longer if a load balancer has been
// detected. It always ends when less than a second of buffered media is left.
func (f *follower) awaitsOldNumbers() bool {
	hasBuffer := time.Since(f.receivedAt) < f.lead()-time.Second
	return hasBuffer && (f.balanced || time.Since(f.renumberedAt) < recheckTimeout)
}

// join returns the first segments to read from a new playlist.
func (f *follower) join() []segment {
	// Encoders leave their last playlist behind, so only one that changes is live.
	hasChanged := f.listed.uri != "" && !f.list.ended && !sameSegment(f.list.tail(), f.listed)
	f.isLive = f.isLive || hasChanged
	if !f.isLive {
		f.listed = f.list.tail().identity()
		return nil
	}
	f.listed = segment{}
	return f.sinceLast()
}

// sinceLast returns the segments that follow the last received segment, when that segment came from
// a playlist whose numbering may differ. It estimates the position from the time that has passed,
// and uses the sequence numbers only if they roughly agree with that estimate.
func (f *follower) sinceLast() []segment {
	all, elapsed := f.list.segments, time.Since(f.receivedAt)
	if elapsed > f.lead()+maxBacklog {
		return f.liveEdge()
	}
	f.interrupted = true
	start := len(all) - 1
	// Go back from the end until the segments cover the elapsed time. A quarter of a segment is
	// allowed for imprecise timing.
	for start > 0 && totalDuration(all[start:]) < elapsed-f.list.target/4 {
		start--
	}
	// start is now the estimate by time. Prefer the segment with the next number if it is nearby.
	offset := f.received + 1 - all[start].sequence
	if max(offset, -offset) <= maxVariantOffset {
		start = min(max(start+int(offset), 0), len(all))
	}
	return all[start:]
}

func (f *follower) limitBacklog(segments []segment) []segment {
	if totalDuration(segments) > f.lead()+maxBacklog {
		return f.liveEdge()
	}
	return segments
}

// liveEdge skips ahead, and returns the newest segments that fit into the playback delay (see
// lead). It sets f.interrupted, which marks the next segment as a discontinuity.
func (f *follower) liveEdge() []segment {
	f.interrupted = true
	all, span := f.list.segments, f.lead()+f.list.target/4
	isSeparateAudio, isFirstRead := f.index > 0, len(f.seen.hashes) == 0
	if isSeparateAudio && isFirstRead {
		span += f.list.target // separate audio must not start later than the video
	}
	i := len(all) - 1
	for i > 0 && totalDuration(all[i-1:]) <= span {
		i--
	}
	return all[i:]
}

func totalDuration(segments []segment) (d time.Duration) {
	for i := range segments {
		d += segments[i].duration
	}
	return d
}
