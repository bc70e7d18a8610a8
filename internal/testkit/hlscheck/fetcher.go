package hlscheck

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"shoal/internal/live/m3u8"
)

// fetcher fetches the files in a rendition's playlist, in order, and checks the media. One
// goroutine uses it.
type fetcher struct {
	checker *checker
	client  *client
	base    string // URL of the playlist
	stats   Stats  // counts of the fetched files
	pauses  bool   // see Options.Pauses
	inits   map[string]*initSegment

	// The position in the stream, and what has been fetched of the current segment.
	started         bool
	segment         uint64 // the segment that the next part belongs to
	part            int
	begun           bool
	partMissing     bool   // one of its parts could not be fetched
	bytes           []byte // the concatenated parts fetched so far
	chunks          []chunk
	nextDTS         map[uint32]uint64 // expected next decode time of each track
	previousPartEnd time.Duration     // end of the previous part; 0 if it was not seen

	segments []fetchedSegment
	rates    []segmentRate
}

// fetchedSegment is a segment whose parts were all checked.
type fetchedSegment struct {
	segment
	chunks []chunk
}

// segmentRate is a segment's size and duration.
type segmentRate struct {
	bytes    int
	duration time.Duration
}

// fetchNew fetches the parts and segments that are new in this version of the playlist.
func (t *fetcher) fetchNew(ctx context.Context, v playlistVersion) {
	t.checkHint(v)
	for i := range v.p.segments {
		s := &v.p.segments[i]
		if !t.started && len(s.parts) > 0 {
			t.started, t.segment = true, s.number
		}
		if !t.started || s.number < t.segment {
			continue
		}
		if t.pauses && (s.number > t.segment || s.complete() && len(s.parts) == 0 && !s.gap) {
			// A resuming encoder can send a burst that is longer than the playlist's window of
			// parts. Resynchronize at the next part.
			t.resetTimeline()
			t.reset(s.number)
		}
		if s.number > t.segment {
			t.checker.recordViolation(ruleFetch, segmentLabel(s), "its parts were never seen after segment %d", t.segment)
			t.reset(s.number)
		}
		if !t.begun {
			t.begun = true
			t.beginSegment(ctx, s)
		}
		for n := t.part; n < len(s.parts); n++ {
			t.fetchPart(ctx, v, s, n)
			t.part = n + 1
		}
		if s.complete() {
			t.endSegment(ctx, s, v.p)
			t.reset(s.number + 1)
		}
	}
}

func (t *fetcher) reset(segment uint64) {
	t.segment, t.part, t.begun, t.partMissing = segment, 0, false, false
	t.bytes, t.chunks = nil, nil
}

// resetTimeline resets the expected decode times.
func (t *fetcher) resetTimeline() { t.nextDTS, t.previousPartEnd = map[uint32]uint64{}, 0 }

// beginSegment fetches and checks a segment's init segment, if it is new.
func (t *fetcher) beginSegment(ctx context.Context, s *segment) {
	if s.discontinuity {
		t.resetTimeline()
		t.stats.Discontinuities++
	}
	if _, ok := t.inits[s.init]; ok {
		return
	}
	t.inits[s.init] = nil
	res := t.fetch(ctx, s.init)
	if res == nil {
		return
	}
	init, err := parseInit(res.body)
	if err != nil {
		t.checker.recordViolation(ruleInit, s.init, "%v", err)
		return
	}
	if !slices.Contains(init.brands, "iso6") {
		t.checker.recordViolation(ruleInit, s.init, "its brands are %v, without iso6", init.brands)
	}
	t.inits[s.init] = init
	t.client.checkContentType(res, init.video() != nil)
}

// fetch returns a file, or records a violation and returns nil.
func (t *fetcher) fetch(ctx context.Context, uri string) *response {
	u, err := resolve(t.base, uri)
	if err != nil {
		t.checker.recordViolation(ruleFetch, uri, "%v", err)
		return nil
	}
	res, err := t.client.getMedia(ctx, u)
	switch {
	case err != nil:
		t.checker.recordViolation(ruleFetch, uri, "%v", err)
	case res.status != http.StatusOK:
		t.checker.recordViolation(ruleFetch, uri, "it is listed, but answers with status %d", res.status)
	default:
		t.stats.Bytes += int64(len(res.body))
		return res
	}
	return nil
}

// checkHint checks the response to a preload hint once its outcome is known.
func (t *fetcher) checkHint(v playlistVersion) {
	h := v.hint
	if h == nil {
		return
	}
	<-h.done
	listed := false
	for i := range v.p.segments {
		for _, q := range v.p.segments[i].parts {
			listed = listed || q.uri == h.uri
		}
	}
	switch {
	case h.err != nil:
		t.checker.recordViolation(ruleHint, h.uri, "%v", h.err)
	case listed && h.res.status == http.StatusOK:
		t.stats.HintsTrue++
		t.client.checkMediaResponse(h.res)
	case !listed && h.res.status == http.StatusNotFound:
		t.stats.HintsFalse++
	case t.pauses && (h.res.status == http.StatusServiceUnavailable || h.res.status == http.StatusOK):
		// The request timed out, or the part came in a burst and is no longer listed.
	default:
		t.checker.recordViolation(ruleHint, h.uri, "listed: %v, but the request for it was answered with status %d", listed, h.res.status)
		return
	}
	if h.err == nil && h.res.answered.Sub(v.at) > t.client.tolerance {
		t.checker.recordViolation(ruleHint, h.uri, "answered %v after the next part was listed", h.res.answered.Sub(v.at))
	}
}

// fetchPart fetches and checks a part.
func (t *fetcher) fetchPart(ctx context.Context, v playlistVersion, s *segment, n int) {
	q := &s.parts[n]
	var res *response
	if h := v.hint; h != nil && h.uri == q.uri && h.res != nil && h.res.status == http.StatusOK {
		res = h.res
		t.stats.Bytes += int64(len(res.body))
	} else {
		res = t.fetch(ctx, q.uri)
	}
	if res == nil {
		t.partMissing = true
		return
	}
	t.stats.Parts++
	if q.independent {
		t.stats.Independent++
	}
	if q.duration < v.p.partTarget*85/100 {
		t.stats.ShortParts++
	}
	t.bytes = append(t.bytes, res.body...)
	init := t.inits[s.init]
	if init == nil {
		return
	}
	t.client.checkContentType(res, init.video() != nil)
	chunks, err := parseChunks(init, res.body)
	if err != nil {
		t.checker.recordViolation(ruleChunk, partLabel(s, n), "%v", err)
		return
	}
	t.chunks = append(t.chunks, chunks...)
	t.checkChunks(init, chunks, s, n, v.p.partTarget)
}

// checkChunks checks the chunks of part n of a segment. The target is the part's maximum duration.
func (t *fetcher) checkChunks(init *initSegment, chunks []chunk, s *segment, n int, target time.Duration) {
	where, q := partLabel(s, n), &s.parts[n]
	if !isOrdered(chunks) {
		t.checker.recordViolation(ruleOrder, where, "chunks are not sorted by start time, audio first")
	}
	var video, audio, videoEnd, audioEnd time.Duration
	hasKeyframe, independent := false, false
	for i := range chunks {
		c := &chunks[i]
		if due, ok := t.nextDTS[c.track]; ok && due != c.dts {
			t.checker.recordViolation(ruleTime, where, "track %d goes on at %d, not at %d", c.track, c.dts, due)
		}
		t.nextDTS[c.track] = c.dts + c.duration
		if c.video {
			video += c.length()
			videoEnd = ticks(c.dts+c.duration, c.timescale)
			hasKeyframe, independent = hasKeyframe || c.key, independent || c.independent
		} else {
			audio += c.length()
			audioEnd = ticks(c.dts+c.duration, c.timescale)
		}
	}
	duration, reached := video, videoEnd
	if video == 0 {
		duration, reached = audio, audioEnd
		// In a stream with video, count only the audio beyond the end of the previous part.
		if n := audioEnd - t.previousPartEnd; init.video() != nil && t.previousPartEnd > 0 && n > 0 && n <= target {
			duration = n
		}
		// Audio is independent only in an audio-only stream.
		hasKeyframe = init.video() == nil
		independent = hasKeyframe
	}
	t.previousPartEnd = max(t.previousPartEnd, reached)
	if (duration - q.duration).Abs() > time.Millisecond {
		t.checker.recordViolation(ruleDuration, where, "listed with %v, it holds %v", q.duration, duration)
	}
	switch {
	case q.independent && !independent:
		t.checker.recordViolation(ruleIndependent, where, "it says INDEPENDENT, but holds no IDR picture or recovery point")
	case !q.independent && hasKeyframe:
		t.checker.recordViolation(ruleIndependent, where, "it holds an IDR picture, but does not say INDEPENDENT")
	}
}

// endSegment checks a segment that is complete.
func (t *fetcher) endSegment(ctx context.Context, s *segment, p *playlist) {
	if s.gap {
		if u, err := resolve(t.base, s.uri); err == nil {
			if res, err := t.client.get(ctx, u, false); err == nil && res.status == http.StatusOK {
				t.checker.recordViolation(ruleFetch, s.uri, "a gap has media")
			}
		}
		t.resetTimeline()
		return
	}
	if t.partMissing || t.part == 0 || t.part != len(s.parts) {
		return
	}
	res := t.fetch(ctx, s.uri)
	if res == nil {
		return
	}
	t.stats.Segments++
	if !bytes.Equal(res.body, t.bytes) {
		t.checker.recordViolation(ruleSegmentBytes, segmentLabel(s), "its %d bytes differ from the %d bytes of its parts", len(res.body), len(t.bytes))
	}
	if t.stats.Segments == 1 {
		t.checkRanges(ctx, s.uri, res.body)
	}
	t.segments = append(t.segments, fetchedSegment{*s, t.chunks})
	t.rates = append(t.rates, segmentRate{len(res.body), s.duration})
	// A part must remain for three target durations after its tag is removed (the draft, section
	// 6.2.2). Test this on the newest segment without parts, because its part tags were removed
	// most recently.
	for i := len(p.segments) - 1; i >= 0; i-- {
		if old := &p.segments[i]; len(old.parts) == 0 && !old.gap && old.number >= t.segments[0].number {
			part := firstPart(old.uri)
			if u, err := resolve(t.base, part); err == nil {
				if res, err := t.client.get(ctx, u, false); err == nil && res.status != http.StatusOK {
					t.checker.recordViolation(ruleFetch, part, "status %d, too soon after it was listed", res.status)
				}
			}
			break
		}
	}
}

// firstPart is the name of a segment's first part.
func firstPart(segment string) string {
	n, ok := m3u8.ParseName(segment)
	if !ok {
		return segment
	}
	n.Sort = m3u8.PartFile
	return n.String()
}

// checkRanges checks range requests for a file.
func (t *fetcher) checkRanges(ctx context.Context, uri string, whole []byte) {
	u, err := resolve(t.base, uri)
	if err != nil {
		return
	}
	n := len(whole)
	for _, r := range []struct {
		header   string
		from, to int
	}{
		{"bytes=0-99", 0, min(100, n)},
		{fmt.Sprintf("bytes=%d-", n/2), n / 2, n},
		{fmt.Sprintf("bytes=%d-%d", n/3, n+100), n / 3, n},
		{"bytes=-7", n - 7, n},
	} {
		res, err := t.client.get(ctx, u, false, "Range", r.header)
		if err != nil || res.status != http.StatusPartialContent || !bytes.Equal(res.body, whole[r.from:r.to]) ||
			res.header.Get("Content-Range") != fmt.Sprintf("bytes %d-%d/%d", r.from, r.to-1, n) {
			t.checker.recordViolation(ruleRange, uri, "%s is not answered with bytes %d to %d (%v)", r.header, r.from, r.to, err)
		}
	}
	res, err := t.client.get(ctx, u, false, "Range", fmt.Sprintf("bytes=%d-", n))
	if err != nil || res.status != http.StatusRequestedRangeNotSatisfiable {
		t.checker.recordViolation(ruleRange, uri, "a range behind the end is not refused (%v)", err)
	}
}
