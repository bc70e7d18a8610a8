package remote

import (
	"cmp"
	"context"
	"net/url"
	"time"

	"shoal/internal/sys/retry"
)

// This file follows one live HLS media playlist: it reloads the playlist and downloads each new
// segment. A variant is one quality of the stream. It has a main playlist (index 0), and may have a
// second playlist with separate audio (index 1). Each playlist has its own follower. The followers
// report their progress to the selector, which switches them to another variant if the current one
// fails. The selected variant is called the choice.

const (
	retryDelay = 500 * time.Millisecond
	// offlineDelay is how long a stream may be without new media once the buffer is used up.
	offlineDelay = 5 * time.Second
	// maxSegmentAttempts is how often a segment is requested while later ones are listed.
	maxSegmentAttempts = 3
)

var (
	errNoMedia = fail(reasonUnreachable, "the server sent an empty file or an error page")
	errStalled = fail(reasonUnreachable, "it lists no new segments")
)

// follower downloads each new segment of the selected variant's video or audio once.
type follower struct {
	*cursor
	source       *Source
	selector     *selector
	choice       *choice
	index, count int // which of the variant's playlists this is, and how many there are

	list               playlist
	location           location // of list
	isLive             bool     // list has been seen to advance
	loadedAt, reloadAt time.Time
	changedAt          time.Time // when list last differed from the previous one
	pending            []segment // the end of list that is still to be read
	interrupted        bool      // the next segment does not continue the last one
	attempts           int       // failed downloads of the next segment
	buf                []byte    // holds the latest segment

	init     resource // where the last init segment was downloaded from
	initData []byte   // its content
}

func (f *follower) url() *url.URL { return f.choice.playlists[f.index] }

// lead is how far playback stays behind the end of the playlist. It covers the wait for the next
// segment, its discovery and its download.
func (f *follower) lead() time.Duration { return 2*f.list.target + 2*time.Second }

// next waits for the next segment, whose data is valid until the next call.
func (f *follower) next(ctx context.Context) (*download, error) {
	for start := time.Now(); ; {
		// If the selector has chosen another variant, switch to it and load its playlist at once.
		if current, _ := f.selector.state(); current != f.choice {
			if len(current.playlists) != f.count {
				return nil, errNewLayout
			}
			f.choice, f.isLive = current, current.verified
			f.attempts = 0
			f.reloadAfter(0)
		}
		// variantCtx also ends when the selector chooses another variant.
		variantCtx, cancel := context.WithCancel(ctx)
		stop := context.AfterFunc(f.choice.ctx, cancel)
		d, err := f.await(variantCtx, start)
		stop()
		cancel()
		if err == ErrEnded {
			f.selector.report(f.choice, f.index, progress{ended: true})
		}
		// Try again only if the wait ended without a segment because another variant was selected.
		if d != nil || ctx.Err() != nil || f.choice.ctx.Err() == nil {
			return d, err
		}
	}
}

// await retries the selected variant until it has a segment, or until the buffer that was full at
// start has been empty for offlineDelay. start is when the wait for this segment began, perhaps
// with another variant, and selectedAt is when it began with this one.
func (f *follower) await(ctx context.Context, start time.Time) (*download, error) {
	var playlistErr, segmentErr error
	for selectedAt := time.Now(); ctx.Err() == nil; {
		f.selector.report(f.choice, f.index, progress{
			sequence:    f.last.sequence,
			deadline:    selectedAt.Add(max(f.list.overdueAfter(), probeTimeout)),
			playlistErr: playlistErr,
			segmentErr:  segmentErr,
		})
		var d *download
		var err error
		switch {
		case len(f.pending) > 0:
			d, err = f.fetch(ctx)
			segmentErr = cmp.Or(err, segmentErr)
		case f.list.ended:
			return nil, ErrEnded
		// Give up, but first allow a variant that was only just selected some time to load.
		case time.Since(start) > f.lead()+offlineDelay && time.Since(selectedAt) > retryDelay:
			return nil, f.explain(playlistErr, segmentErr)
		default:
			err = f.reload(ctx)
			playlistErr = err
			if err != nil {
				f.reloadAfter(retryDelay)
			}
		}
		if d != nil {
			f.selector.report(f.choice, f.index, progress{sequence: f.last.sequence})
			return d, nil
		}
		if err != nil && !isRetryable(err) {
			return nil, err
		}
	}
	return nil, ctx.Err()
}

// explain returns the error for a wait that has timed out, given its latest failures.
func (f *follower) explain(playlistErr, segmentErr error) error {
	// Blame the segments if the playlist loads but they do not. The exception is a missing segment
	// of a playlist that has stopped growing, which only means that the stream is offline.
	isAdvancing := time.Since(f.changedAt) < f.lead()
	onlySegmentFailed := playlistErr == nil && segmentErr != nil
	if onlySegmentFailed && (isAdvancing || segmentErr != ErrOffline) {
		return f.segmentError(segmentErr)
	}
	_, progress := f.selector.state()
	// Index 0 is the main playlist and 1 is separate audio. If the other one works, name this one
	// in the error.
	other := progress[1-f.index]
	otherWorks := f.count > 1 && other.playlistErr == nil && !other.ended
	// If this playlist loads but the other is overdue or failing too, neither is to blame alone.
	if playlistErr == nil && other.isFailing() {
		otherWorks = false
	}
	switch {
	case otherWorks && f.index > 0:
		return partError(reasonAudio, "the audio playlist", cmp.Or(playlistErr, errStalled))
	case otherWorks:
		return partError(reasonPlaylist, "the video playlist", cmp.Or(playlistErr, errStalled))
	case playlistErr == nil, playlistErr == ErrOffline:
		return ErrOffline
	case f.choice.depth == 0: // no multivariant playlist led here, so there is no part to name
		return playlistErr
	}
	return partError(reasonPlaylist, "the media playlist", playlistErr)
}

func (f *follower) segmentError(cause error) error {
	if f.index > 0 {
		return partError(reasonAudio, "the audio segments", cause)
	}
	return partError(reasonSegments, "the segments", cause)
}

// reloadAfter schedules the next reload of the playlist. It also forgets the unread segments, whose
// URLs may have expired by then.
func (f *follower) reloadAfter(delay time.Duration) {
	f.pending = nil
	f.list.ended = false // or await would take the empty f.pending for the end of the stream
	f.reloadAt = time.Now().Add(delay)
}

// reload loads the playlist when that is due (RFC 8216, section 6.3.4), and finds its new segments.
func (f *follower) reload(ctx context.Context) error {
	if err := retry.Sleep(ctx, time.Until(f.reloadAt)); err != nil {
		return err
	}
	began := time.Now()
	text, at, err := f.source.loadPlaylist(ctx, f.choice.variant, f.index)
	if err != nil {
		return err
	}
	list, err := parsePlaylist(text)
	if err == errRecording && len(f.list.segments) > 0 {
		return ErrEnded // the live playlist has turned into a recording
	} else if err != nil {
		return err
	}
	if !sameSegment(list.tail(), f.list.tail()) {
		f.changedAt = began
	}
	f.list, f.location = list, at
	f.loadedAt, f.reloadAt = time.Now(), began.Add(list.target/2)
	if len(list.segments) > 0 {
		f.pending, err = f.unread(ctx)
	}
	// An unchanged playlist is reloaded after half the target duration, and a changed one after the
	// duration of its newest segment.
	if n := len(f.pending); n > 0 {
		f.reloadAt = began.Add(max(f.pending[n-1].duration, retryDelay))
	}
	return err
}

// fetch downloads the first pending segment and moves the cursor past it. It returns nil and an
// error if the download fails, and nil without an error if the segment is skipped.
func (f *follower) fetch(ctx context.Context) (d *download, err error) {
	d = &download{segment: f.pending[0]}
	d.discontinuity = d.discontinuity || f.interrupted
	// Schedule the segment so that the playlist's end plays lead() after the playlist was loaded.
	// Playback may deviate by a third of that before the pacer adjusts its speed.
	d.schedule = schedule{
		due:   f.loadedAt.Add(f.lead() - totalDuration(f.pending)),
		early: f.lead() / 3,
		late:  f.lead() / 3,
	}
	if !d.gap {
		d.initData, err = f.loadInit(ctx, d.segment)
		if err == nil {
			d.data, err = f.downloadSegment(ctx, d.segment)
		}
	}
	if err != nil {
		f.attempts++
		// The segment stays unread, so that it is requested again after a reload. It is skipped
		// only if a retryable failure has recurred maxSegmentAttempts times and a later segment is
		// listed.
		maySkip := isRetryable(err) && ctx.Err() == nil && f.attempts >= maxSegmentAttempts && len(f.pending) > 1
		if !maySkip {
			f.reloadAfter(retryDelay)
			return nil, err
		}
	}
	f.pending, f.attempts = f.pending[1:], 0
	f.last, f.playlist = d.identity(), f.url().String()
	f.renumberedAt = time.Time{}
	if err != nil {
		f.interrupted = true
		return nil, err
	}
	f.received, f.receivedAt = d.sequence, f.loadedAt.Add(-totalDuration(f.pending))
	// Skip a segment that is marked as a gap. After an interruption, also skip segments whose
	// content has been read before.
	f.interrupted = d.gap || (f.interrupted && f.seen.contains(d.data))
	if f.interrupted {
		return nil, nil
	}
	d.findMedia()
	return d, nil
}

func (f *follower) downloadSegment(ctx context.Context, s segment) ([]byte, error) {
	data, _, err := f.source.client.download(ctx, f.location, s.resource, segmentFile.forReader(f.index), f.buf)
	if err != nil {
		return nil, err
	}
	if isErrorPage(data) {
		return nil, errNoMedia
	}
	f.buf = data
	return data, nil
}

// loadInit returns a segment's init segment, or nil if it has none. It downloads the init segment
// if its URI has changed, and also at each discontinuity, because a restarted encoder may serve a
// different init segment under the same name.
func (f *follower) loadInit(ctx context.Context, s segment) ([]byte, error) {
	if s.init.uri == "" {
		return nil, nil
	}
	if s.init != f.init || s.discontinuity {
		data, _, err := f.source.client.download(ctx, f.location, s.init, metadataFile, nil)
		if err != nil {
			return nil, partError(reasonSegments, "the init segment", err)
		}
		f.init, f.initData = s.init, data
	}
	return f.initData, nil
}
