package remote

import (
	"cmp"
	"context"
	"net/url"
	"strings"
	"time"

	"shoal/internal/media/charset"
	"shoal/internal/sys/retry"
)

const (
	retryDelay = 500 * time.Millisecond
	// offlineDelay is how long a stream may be without new media once the buffer is used up.
	offlineDelay = 5 * time.Second
	// maxBacklog is how much media is caught up on after an outage. More is skipped.
	maxBacklog = 30 * time.Second
	// maxSegmentAttempts is how often a segment is requested while later ones are listed.
	maxSegmentAttempts = 3
)

// cursor is the position in a media playlist.
type cursor struct {
	last segment // the last one that was read; before that, the last one that was listed
	seen history // of the segments that were read
}

// sameSegment compares two entries, except for their queries, which often hold changing tokens.
func sameSegment(a, b segment) bool {
	pathA, _, _ := strings.Cut(a.uri, "?")
	pathB, _, _ := strings.Cut(b.uri, "?")
	return a.sequence == b.sequence && pathA == pathB && a.offset == b.offset && a.duration == b.duration &&
		(a.date == b.date || a.date == "" || b.date == "")
}

// follower downloads each new segment of a media playlist once.
type follower struct {
	*cursor
	source       *Source
	index, count int // which of the target's playlists this is, and how many there are
	url          *url.URL

	list               playlist
	base               *url.URL // of list, after redirects
	loadedAt, reloadAt time.Time
	pending            []segment // the end of list that is still to be read
	interrupted        bool      // the next segment does not continue the last one
	attempts           int       // failed downloads of the next segment

	init     resource
	initData []byte
}

// download is a segment with its data.
type download struct {
	segment
	data, initData []byte
	schedule
}

// lead is how far playback stays behind the end of the playlist. It covers the wait for the next
// segment, its discovery and its download.
func (f *follower) lead() time.Duration { return 2*f.list.target + 2*time.Second }

// next waits for the next segment. It reuses buf if it can.
func (f *follower) next(ctx context.Context, buf []byte) (*download, error) {
	var err error
	for start := time.Now(); ctx.Err() == nil; {
		if len(f.pending) > 0 {
			var d *download
			d, err = f.fetch(ctx, buf)
			if d != nil {
				return d, nil
			}
		} else if f.list.ended {
			return nil, ErrEnded
		} else if time.Since(start) > f.lead()+offlineDelay {
			return nil, cmp.Or(err, ErrOffline)
		} else {
			err = f.reload(ctx)
		}
		if err != nil {
			if fatal := f.relocate(ctx, err); fatal != nil {
				return nil, fatal
			}
		}
	}
	return nil, ctx.Err()
}

// relocate prepares another attempt after an error, or returns the reason to give up. It starts from
// the entered URL, because a playlist's URL can expire or change when its server restarts.
func (f *follower) relocate(ctx context.Context, cause error) error {
	if !isTemporary(cause) && !isDenied(cause) {
		return cause
	}
	f.pending, f.list.ended, f.reloadAt = nil, false, time.Now().Add(retryDelay)
	t, err := f.source.resolve(ctx)
	switch {
	case isTemporary(err):
		return nil
	case err == errRecording: // the stream has become its replay
		return ErrEnded
	case err != nil:
		return err
	case len(t.playlists) != f.count:
		return ErrOffline // the next Run reads the new kind of stream
	}
	f.url = t.playlists[f.index]
	return nil
}

// reload loads the playlist when that is due (RFC 8216, section 6.3.4), and finds its new segments.
func (f *follower) reload(ctx context.Context) error {
	if err := retry.Sleep(ctx, time.Until(f.reloadAt)); err != nil {
		return err
	}
	began := time.Now()
	data, base, err := f.source.client.download(ctx, f.url, resource{}, playlistLimit, nil)
	if err != nil {
		return err
	}
	list, err := parsePlaylist(charset.Decode(data))
	if err == errRecording && len(f.list.segments) > 0 {
		return ErrEnded
	} else if err != nil {
		return err
	}
	f.list, f.base, f.loadedAt, f.reloadAt = list, base, time.Now(), began.Add(list.target/2)
	if len(list.segments) > 0 {
		f.pending, err = f.unread(ctx)
	}
	if n := len(f.pending); n > 0 {
		f.reloadAt = began.Add(max(f.pending[n-1].duration, retryDelay))
	}
	return err
}

// unread returns the segments at which to continue.
func (f *follower) unread(ctx context.Context) ([]segment, error) {
	all := f.list.segments
	tail := all[len(all)-1]
	if len(f.seen.hashes) == 0 {
		// Encoders leave their last playlist behind, so only one that changes is live.
		if f.last.uri == "" || f.list.ended || sameSegment(tail, f.last) {
			f.last = tail
			return nil, nil
		}
		return f.liveEdge(), nil
	}
	i := min(f.last.sequence, tail.sequence) - all[0].sequence
	if i >= 0 && !sameSegment(all[i], f.last) {
		// Only the content tells a restarted encoder from an outdated copy of the playlist, or from
		// new URLs for the same segments.
		data, _, err := f.source.client.download(ctx, f.base, all[i].resource, segmentLimit, nil)
		if err != nil && err != ErrOffline && !all[i].gap {
			return nil, err
		}
		if !f.seen.contains(data) {
			return f.liveEdge(), nil
		}
	}
	if i < -1 || totalDuration(all[i+1:]) > f.lead()+maxBacklog {
		return f.liveEdge(), nil
	}
	return all[i+1:], nil
}

// liveEdge returns the last segments that fit into the lead.
func (f *follower) liveEdge() []segment {
	f.interrupted = true
	all, span := f.list.segments, f.lead()+f.list.target/4
	if f.index > 0 && len(f.seen.hashes) == 0 {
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

// fetch downloads the first pending segment. It returns nil and no error if it skips the segment.
func (f *follower) fetch(ctx context.Context, buf []byte) (d *download, err error) {
	d = &download{segment: f.pending[0]}
	d.discontinuity = d.discontinuity || f.interrupted
	d.schedule = schedule{due: f.loadedAt.Add(f.lead() - totalDuration(f.pending)), early: f.lead() / 3, late: f.lead() / 3}
	if !d.gap {
		d.initData, err = f.loadInit(ctx, d.segment)
		if err == nil {
			d.data, _, err = f.source.client.download(ctx, f.base, d.resource, segmentLimit, buf)
		}
	}
	if err != nil {
		f.attempts++
		if !isTemporary(err) || f.attempts < maxSegmentAttempts || len(f.pending) == 1 {
			return nil, err
		}
	}
	f.last, f.pending, f.attempts = d.segment, f.pending[1:], 0
	f.interrupted = err != nil || len(d.data) == 0 || f.interrupted && f.seen.contains(d.data)
	if f.interrupted {
		return nil, nil
	}
	f.seen.add(d.data)
	return d, nil
}

// loadInit returns a segment's init segment, or nil. A restarted encoder may reuse its name.
func (f *follower) loadInit(ctx context.Context, s segment) ([]byte, error) {
	if s.init.uri == "" {
		return nil, nil
	}
	if s.init != f.init || s.discontinuity {
		data, _, err := f.source.client.download(ctx, f.base, s.init, metadataLimit, nil)
		if err != nil {
			return nil, err
		}
		f.init, f.initData = s.init, data
	}
	return f.initData, nil
}
