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
	checker     *checker
	client      *client
	base        string // URL of the playlist
	stats       Stats  // counts of the fetched files
	allowStalls bool   // the encoder may stall, and then send a burst of parts
	inits       map[string]*initSegment

	// The position in the stream, and what has been fetched of the current segment.
	started         bool   // the first segment with parts was found
	segment         uint64 // the segment that the next part belongs to
	part            int    // the index of the next part in that segment
	segmentBegun    bool   // beginSegment has run for the segment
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
func (f *fetcher) fetchNew(ctx context.Context, v playlistVersion) {
	f.checkHint(v)
	for i := range v.p.segments {
		s := &v.p.segments[i]
		if !f.started && len(s.parts) > 0 {
			f.started, f.segment = true, s.number
		}
		if !f.started || s.number < f.segment {
			continue
		}
		partsAreUnlisted := s.complete() && len(s.parts) == 0 && !s.gap
		missedParts := s.number > f.segment || partsAreUnlisted
		if f.allowStalls && missedParts {
			// A resuming encoder can send a burst that is longer than the playlist's window of
			// parts. Resynchronize at the next part.
			f.resetTimeline()
			f.reset(s.number)
		}
		if s.number > f.segment {
			f.checker.recordViolation(ruleFetch, segmentLabel(s), "its parts were never seen after segment %d", f.segment)
			f.reset(s.number)
		}
		if !f.segmentBegun {
			f.segmentBegun = true
			f.beginSegment(ctx, s)
		}
		for n := f.part; n < len(s.parts); n++ {
			f.fetchPart(ctx, v, s, n)
			f.part = n + 1
		}
		if s.complete() {
			f.endSegment(ctx, s, v.p)
			f.reset(s.number + 1)
		}
	}
}

func (f *fetcher) reset(segment uint64) {
	f.segment, f.part, f.segmentBegun, f.partMissing = segment, 0, false, false
	f.bytes, f.chunks = nil, nil
}

// resetTimeline resets the expected decode times.
func (f *fetcher) resetTimeline() { f.nextDTS, f.previousPartEnd = map[uint32]uint64{}, 0 }

// beginSegment fetches and checks a segment's init segment, if it is new.
func (f *fetcher) beginSegment(ctx context.Context, s *segment) {
	if s.discontinuity {
		f.resetTimeline()
		f.stats.Discontinuities++
	}
	if _, ok := f.inits[s.init]; ok {
		return
	}
	f.inits[s.init] = nil // stays nil after a failure, which is then reported only once
	res := f.fetch(ctx, s.init)
	if res == nil {
		return
	}
	init, err := parseInit(res.body)
	if err != nil {
		f.checker.recordViolation(ruleInit, s.init, "%v", err)
		return
	}
	if !slices.Contains(init.brands, "iso6") {
		f.checker.recordViolation(ruleInit, s.init, "its brands are %v, without iso6", init.brands)
	}
	f.inits[s.init] = init
	f.client.checkContentType(res, init.video() != nil)
}

// fetch returns a file, or records a violation and returns nil.
func (f *fetcher) fetch(ctx context.Context, uri string) *response {
	u, err := resolve(f.base, uri)
	if err != nil {
		f.checker.recordViolation(ruleFetch, uri, "%v", err)
		return nil
	}
	res, err := f.client.getMedia(ctx, u)
	switch {
	case err != nil:
		f.checker.recordViolation(ruleFetch, uri, "%v", err)
	case res.status != http.StatusOK:
		f.checker.recordViolation(ruleFetch, uri, "a listed file returned status %d", res.status)
	default:
		f.stats.Bytes += int64(len(res.body))
		return res
	}
	return nil
}

// checkHint waits for the response to a preload hint's request, and checks it. The hinted part must
// have been served if the playlist now lists it, and must have got status 404 if it does not.
func (f *fetcher) checkHint(v playlistVersion) {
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
		f.checker.recordViolation(ruleHint, h.uri, "%v", h.err)
	case listed && h.res.status == http.StatusOK:
		f.stats.CorrectHints++
		f.client.checkMediaResponse(h.res)
	case !listed && h.res.status == http.StatusNotFound:
		f.stats.WrongHints++
	case f.allowStalls && (h.res.status == http.StatusServiceUnavailable || h.res.status == http.StatusOK):
		// The request timed out, or the part came in a burst and is no longer listed.
	default:
		f.checker.recordViolation(ruleHint, h.uri, "listed: %v, but the request returned status %d", listed, h.res.status)
		return
	}
	if h.err == nil && h.res.answered.Sub(v.at) > f.client.tolerance {
		f.checker.recordViolation(ruleHint, h.uri, "answered %v after the next part was listed", h.res.answered.Sub(v.at))
	}
}

// fetchPart fetches and checks a part.
func (f *fetcher) fetchPart(ctx context.Context, v playlistVersion, s *segment, n int) {
	pt := &s.parts[n]
	var res *response
	if h := v.hint; h != nil && h.uri == pt.uri && h.res != nil && h.res.status == http.StatusOK {
		res = h.res
		f.stats.Bytes += int64(len(res.body))
	} else {
		res = f.fetch(ctx, pt.uri)
	}
	if res == nil {
		f.partMissing = true
		return
	}
	f.stats.Parts++
	if pt.independent {
		f.stats.Independent++
	}
	// The HLS specification calls for parts of at least 85% of the target, with some exceptions.
	if pt.duration < v.p.partTarget*85/100 {
		f.stats.ShortParts++
	}
	f.bytes = append(f.bytes, res.body...)
	init := f.inits[s.init]
	if init == nil {
		return
	}
	f.client.checkContentType(res, init.video() != nil)
	chunks, err := parseChunks(init, res.body)
	if err != nil {
		f.checker.recordViolation(ruleChunk, partLabel(s, n), "%v", err)
		return
	}
	f.chunks = append(f.chunks, chunks...)
	f.checkChunks(init, chunks, s, n, v.p.partTarget)
}

// checkChunks checks the chunks of part n of a segment. The target is the part's maximum duration.
func (f *fetcher) checkChunks(init *initSegment, chunks []chunk, s *segment, n int, target time.Duration) {
	where, pt := partLabel(s, n), &s.parts[n]
	if !isOrdered(chunks) {
		f.checker.recordViolation(ruleOrder, where, "chunks are not sorted by start time, audio first")
	}
	var videoLength, audioLength, videoEnd, audioEnd time.Duration
	// Decoding can start in an independent part, which has a keyframe (IDR) or a recovery point. Only
	// a keyframe obliges the playlist to mark the part INDEPENDENT.
	hasKeyframe, independent := false, false
	for i := range chunks {
		c := &chunks[i]
		f.checkContinuity(c, where)
		if c.video {
			videoLength += c.length()
			videoEnd = ticks(c.dts+c.duration, c.timescale)
			hasKeyframe, independent = hasKeyframe || c.key, independent || c.independent
		} else {
			audioLength += c.length()
			audioEnd = ticks(c.dts+c.duration, c.timescale)
		}
	}
	// A part's duration is that of its video, or that of its audio if it has no video.
	duration, partEnd := videoLength, videoEnd
	if videoLength == 0 {
		duration, partEnd = audioLength, audioEnd
		// In a stream with video, count only the audio beyond the end of the previous part.
		beyond := audioEnd - f.previousPartEnd
		if init.video() != nil && f.previousPartEnd > 0 && beyond > 0 && beyond <= target {
			duration = beyond
		}
		// Audio is independent only in an audio-only stream.
		hasKeyframe = init.video() == nil
		independent = hasKeyframe
	}
	f.previousPartEnd = max(f.previousPartEnd, partEnd)
	if (duration - pt.duration).Abs() > time.Millisecond {
		f.checker.recordViolation(ruleDuration, where, "the listed duration is %v, but the media lasts %v", pt.duration, duration)
	}
	switch {
	case pt.independent && !independent:
		f.checker.recordViolation(ruleIndependent, where, "marked INDEPENDENT, but contains no IDR picture or recovery point")
	case !pt.independent && hasKeyframe:
		f.checker.recordViolation(ruleIndependent, where, "contains an IDR picture, but is not marked INDEPENDENT")
	}
}

// checkContinuity checks that a chunk starts where its track's previous chunk ended, and has no gaps.
func (f *fetcher) checkContinuity(c *chunk, where string) {
	if expectedDTS, ok := f.nextDTS[c.track]; ok && expectedDTS != c.dts {
		f.checker.recordViolation(ruleTime, where, "track %d continues at %d, want %d", c.track, c.dts, expectedDTS)
	}
	if c.audioGaps > 0 {
		f.checker.recordViolation(ruleTime, where,
			"%d audio frames from %d on hide a gap or an overlap in their durations", c.audioGaps, c.dts)
	}
	f.nextDTS[c.track] = c.dts + c.duration
}

// endSegment fetches a complete segment and checks that it equals its parts, or that a gap has no
// media. It also tests range requests once, and that parts stay available after they have left the
// playlist.
func (f *fetcher) endSegment(ctx context.Context, s *segment, p *playlist) {
	if s.gap {
		if status, ok := f.statusOf(ctx, s.uri); ok && status == http.StatusOK {
			f.checker.recordViolation(ruleFetch, s.uri, "a gap has media")
		}
		f.resetTimeline()
		return
	}
	// The segment can be compared with its parts only if all of them were fetched.
	if f.partMissing || f.part == 0 || f.part != len(s.parts) {
		return
	}
	res := f.fetch(ctx, s.uri)
	if res == nil {
		return
	}
	f.stats.Segments++
	if !bytes.Equal(res.body, f.bytes) {
		f.checker.recordViolation(ruleSegmentBytes, segmentLabel(s), "its %d bytes differ from the %d bytes of its parts",
			len(res.body), len(f.bytes))
	}
	if f.stats.Segments == 1 { // one segment is enough to test range requests
		f.checkRanges(ctx, s.uri, res.body)
	}
	f.segments = append(f.segments, fetchedSegment{*s, f.chunks})
	f.rates = append(f.rates, segmentRate{len(res.body), s.duration})
	f.checkUnlistedPart(ctx, p)
}

// checkUnlistedPart checks that a part is still available after its tag was removed. It must remain
// for three target durations (draft-pantos-hls-rfc8216bis, section 6.2.2). The test uses the newest
// segment without parts, because its part tags were removed most recently.
func (f *fetcher) checkUnlistedPart(ctx context.Context, p *playlist) {
	firstFetched := f.segments[0].number
	for i := len(p.segments) - 1; i >= 0; i-- {
		old := &p.segments[i]
		if len(old.parts) > 0 || old.gap || old.number < firstFetched {
			continue
		}
		part := firstPart(old.uri)
		if status, ok := f.statusOf(ctx, part); ok && status != http.StatusOK {
			f.checker.recordViolation(ruleFetch, part, "status %d, too soon after it was listed", status)
		}
		return
	}
}

// statusOf requests a file and returns the HTTP status. ok is false if there was no response.
func (f *fetcher) statusOf(ctx context.Context, uri string) (status int, ok bool) {
	u, err := resolve(f.base, uri)
	if err != nil {
		return 0, false
	}
	res, err := f.client.get(ctx, u, false)
	if err != nil {
		return 0, false
	}
	return res.status, true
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
func (f *fetcher) checkRanges(ctx context.Context, uri string, whole []byte) {
	u, err := resolve(f.base, uri)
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
		res, err := f.client.get(ctx, u, false, "Range", r.header)
		if err != nil {
			f.checker.recordViolation(ruleRange, uri, "%s did not return bytes %d to %d (%v)", r.header, r.from, r.to, err)
			continue
		}
		hasRange := res.header.Get("Content-Range") == fmt.Sprintf("bytes %d-%d/%d", r.from, r.to-1, n)
		if res.status != http.StatusPartialContent || !bytes.Equal(res.body, whole[r.from:r.to]) || !hasRange {
			f.checker.recordViolation(ruleRange, uri, "%s did not return bytes %d to %d (status %d)", r.header, r.from, r.to, res.status)
		}
	}
	res, err := f.client.get(ctx, u, false, "Range", fmt.Sprintf("bytes=%d-", n))
	if err != nil {
		f.checker.recordViolation(ruleRange, uri, "a range past the end is not refused (%v)", err)
	} else if res.status != http.StatusRequestedRangeNotSatisfiable {
		f.checker.recordViolation(ruleRange, uri, "a range past the end is not refused (status %d)", res.status)
	}
}
