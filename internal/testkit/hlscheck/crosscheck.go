package hlscheck

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"sort"
	"strings"
	"time"

	"shoal/internal/media"
)

// A follower has reloaded one rendition's low-latency playlist throughout the run, and has noted when
// it first saw each part (a sighting). The checks in this file compare what the followers have
// collected. "The draft" is the HLS specification, draft-pantos-hls-rfc8216bis.

// crossChecks compares the renditions with each other once following has ended.
func (sess *session) crossChecks(ctx context.Context) {
	for _, f := range sess.followers {
		sess.checkRenditionReports(f)
		for _, c := range sess.classics {
			if c.rendition == f.rendition {
				c.compareWith(f, sess.followers[0])
			}
		}
	}
	// The first follower is that of the main rendition.
	for i := 1; i < len(sess.followers); i++ {
		if !sess.variants[i].hasVideo() {
			sess.checkAudioRendition(sess.followers[0], sess.followers[i])
		}
	}
	sess.checkVariants(ctx)
	sess.checkSameControl(ctx)
	sess.checkImmutable(ctx)
}

var serverControl = regexp.MustCompile(`#EXT-X-SERVER-CONTROL.*`)

// checkSameControl checks that all variants have the same EXT-X-SERVER-CONTROL (the draft, section
// 6.2.4).
func (sess *session) checkSameControl(ctx context.Context) {
	var first string
	for _, v := range sess.variants {
		const useGzip = false
		res, err := sess.client.get(ctx, sess.siblingURL(v.listed), useGzip)
		if err != nil {
			sess.rec.recordViolation(ruleMaster, v.listed, "cannot load the playlist (%v)", err)
			continue
		}
		if res.status != http.StatusOK {
			sess.rec.recordViolation(ruleMaster, v.listed, "cannot load the playlist (status %d)", res.status)
			continue
		}
		got := string(serverControl.Find(res.body))
		first = cmp.Or(first, got)
		if got != first {
			sess.rec.recordViolation(ruleControl, v.listed, "got %q, but the first variant has %q", got, first)
		}
	}
}

func renditionOf(file string) media.RenditionID {
	return media.RenditionID(strings.TrimSuffix(file, ".m3u8"))
}

// checkRenditionReports checks that each EXT-X-RENDITION-REPORT that f received referred to a part
// that existed and was recent. With that tag, a playlist names the newest part of another rendition.
func (sess *session) checkRenditionReports(f *follower) {
	for _, r := range f.reported {
		i := slices.IndexFunc(sess.followers, func(o *follower) bool { return o.file == r.uri })
		if i < 0 || len(sess.followers[i].seen) == 0 {
			continue
		}
		other := sess.followers[i]
		if r.part == noPart {
			sess.checkSegmentReport(r, other)
		} else {
			sess.checkPartReport(r, f, other)
		}
	}
}

// checkSegmentReport checks a report without a part number against the follower of the reported
// rendition. Such a report names the last complete segment. It remains valid while the next segment
// is incomplete.
func (sess *session) checkSegmentReport(r receivedReport, other *follower) {
	seen := other.seen
	// The next segment was complete once a part of a later segment was listed.
	if n := slices.IndexFunc(seen, func(s partSighting) bool { return s.segment > r.segment+1 }); n >= 0 {
		if late := r.at.Sub(seen[n].at); sess.isOutdated(r, late) {
			sess.rec.recordViolation(ruleReport, r.uri, "segment %d was complete %v before the report", r.segment+1, late)
		}
	}
	last := seen[len(seen)-1]
	if r.segment > last.newestPossibleSegment(r.at) {
		sess.rec.recordViolation(ruleReport, r.uri, "segment %d never existed; the last was %d", r.segment, last.segment)
	}
}

// checkPartReport checks a report that f received against the follower of the reported rendition.
func (sess *session) checkPartReport(r receivedReport, f, other *follower) {
	seen := other.seen
	// seen[n] is the first sighting at or after the reported part.
	n := sort.Search(len(seen), func(n int) bool {
		return seen[n].segment > r.segment || seen[n].segment == r.segment && seen[n].part >= r.part
	})
	where := fmt.Sprintf("%s in %s: segment %d part %d", r.uri, f.file, r.segment, r.part)
	switch {
	case n == len(seen): // the reported part is newer than all that were seen
		// That is a violation if its segment cannot exist yet, or if the follower was still seeing
		// older parts well after the report.
		last := seen[n-1]
		if r.segment > last.newestPossibleSegment(r.at) || last.at.Sub(r.at) > sess.opts.Tolerance {
			sess.rec.recordViolation(ruleReport, where, "the part never existed; the last was segment %d part %d",
				last.segment, last.part)
		}
		return
	case seen[n].segment == r.segment && seen[n].part == r.part: // it was seen
		if early := seen[n].at.Sub(r.at); early > sess.opts.Tolerance {
			sess.rec.recordViolation(ruleReport, where, "reported %v before it was listed", early)
		}
	case n > 0: // it falls between two parts that were seen
		// After a pause, a burst of parts can leave the playlist before they are seen.
		if parts, known := other.parts[r.segment]; known && r.part >= parts {
			sess.rec.recordViolation(ruleReport, where, "there are only %d parts", parts)
		}
		return
	}
	// The reported part was seen, or precedes all sightings. It must not have been long outdated.
	if n+1 < len(seen) {
		if late := r.at.Sub(seen[n+1].at); sess.isOutdated(r, late) {
			sess.rec.recordViolation(ruleReport, where, "the next part was listed %v before the report", late)
		}
	}
}

// isOutdated reports whether a report is too old, given how long something newer had been listed. A
// report may be one playlist version old, so it may be late by a part's target duration.
func (sess *session) isOutdated(r receivedReport, late time.Duration) bool {
	return late > r.partTarget+sess.opts.Tolerance && !sess.opts.AllowStalls
}

// newestPossibleSegment returns the highest segment number that can exist at a time, if s is a
// follower's last sighting. The stream continues after the follower has stopped, by up to a segment
// a second.
func (s partSighting) newestPossibleSegment(at time.Time) uint64 {
	unseen := uint64(max(0, at.Sub(s.at)/time.Second))
	return s.segment + 1 + unseen
}

// checkAudioRendition checks that the audio-only rendition has the main rendition's audio chunks
// and segment boundaries.
func (sess *session) checkAudioRendition(main, audio *follower) {
	const maxOffset = 150 * time.Millisecond // a chunk of audio is 60 to 100 ms long
	byNumber := map[uint64]*fetchedSegment{}
	for i := range audio.fetcher.segments {
		byNumber[audio.fetcher.segments[i].number] = &audio.fetcher.segments[i]
	}
	commonCount := 0
	for i := range main.fetcher.segments {
		mainSegment := &main.fetcher.segments[i]
		audioSegment, ok := byNumber[mainSegment.number]
		if !ok {
			continue
		}
		commonCount++
		fault := func(format string, args ...any) {
			sess.rec.recordViolation(ruleAudio, segmentLabel(&mainSegment.segment), format, args...)
		}
		if audioSegment.discontinuity != mainSegment.discontinuity || audioSegment.discSeq != mainSegment.discSeq {
			fault("discontinuity sequence %d, but the main rendition has %d", audioSegment.discSeq, mainSegment.discSeq)
		}
		if d := audioSegment.date.Sub(mainSegment.date).Abs(); d > maxOffset {
			fault("the audio and main segments start %v apart", d)
		}
		audioEnd := audioSegment.date.Add(audioSegment.duration)
		mainEnd := mainSegment.date.Add(mainSegment.duration)
		if d := audioEnd.Sub(mainEnd).Abs(); d > maxOffset && !sess.opts.AllowStalls {
			fault("the audio and main segments end %v apart", d)
		}
		audioChunks := slices.DeleteFunc(slices.Clone(mainSegment.chunks), func(c chunk) bool { return c.video })
		if !slices.EqualFunc(audioChunks, audioSegment.chunks, func(x, y chunk) bool { return x.checksum == y.checksum }) {
			fault("its %d chunks differ from the main rendition's %d audio chunks", len(audioSegment.chunks), len(audioChunks))
		}
	}
	if commonCount == 0 && len(main.fetcher.segments) > 2 {
		sess.rec.recordViolation(ruleAudio, audio.file, "shares no segment number with the main rendition")
	}
}

// checkVariants checks the multivariant playlist against the media.
func (sess *session) checkVariants(ctx context.Context) {
	current, err := sess.loadMaster(ctx, sess.masterURL)
	if err != nil {
		sess.rec.recordViolation(ruleMaster, fileName(sess.masterURL), "at the end: %v", err)
		return
	}
	if len(current) != len(sess.variants) && !sess.opts.AllowTrackChanges {
		sess.rec.recordViolation(ruleMaster, fileName(sess.masterURL), "%d variants became %d", len(sess.variants), len(current))
	}
	if main := sess.followers[0]; main.rendition != media.Main {
		sess.rec.recordViolation(ruleMaster, fileName(sess.masterURL), "%q is first", main.file)
	}
	for i := range current {
		v := &current[i]
		n := slices.IndexFunc(sess.followers, func(f *follower) bool { return f.file == v.uri })
		if n < 0 {
			continue
		}
		sess.checkVariant(v, sess.followers[n])
	}
	if init := sess.followers[0].lastInit(); init != nil {
		sess.checkAudioOnlyCount(current, init)
	}
}

// checkAudioOnlyCount checks the variants after the main one, whose init segment is given. A stream
// with video and audio must have exactly one audio-only variant, and any other stream none.
func (sess *session) checkAudioOnlyCount(variants []variant, init *initSegment) {
	hasVideoAndAudio := init.video() != nil && len(init.tracks) > 1
	audioOnly := 0
	for i := 1; i < len(variants); i++ {
		if !variants[i].hasVideo() {
			audioOnly++
		}
	}
	if audioOnly > 1 || hasVideoAndAudio != (audioOnly == 1) {
		sess.rec.recordViolation(ruleMaster, fileName(sess.masterURL),
			"%d additional audio-only variants, video and audio: %v", audioOnly, hasVideoAndAudio)
	}
}

func (f *follower) lastInit() *initSegment {
	if f.latest == nil {
		return nil
	}
	return f.fetcher.inits[f.latest.last().init]
}

// checkVariant checks one variant's BANDWIDTH, CODECS and RESOLUTION against its media.
func (sess *session) checkVariant(v *variant, f *follower) {
	for _, r := range f.fetcher.rates {
		// Skip short segments, where a single keyframe looks like a peak. The 0.1% margin covers
		// the rounding of EXTINF and BANDWIDTH.
		peak := float64(r.bytes) * 8 / r.duration.Seconds()
		if r.duration >= time.Second && peak > float64(v.bandwidth)*1.001 {
			sess.rec.recordViolation(ruleMaster, v.uri, "BANDWIDTH is %d, but a segment has %.0f bit/s", v.bandwidth, peak)
		}
	}
	init := f.lastInit()
	if init == nil {
		return
	}
	if len(v.codecs) != len(init.tracks) {
		sess.rec.recordViolation(ruleMaster, v.uri, "CODECS has %d entries for %d tracks", len(v.codecs), len(init.tracks))
	}
	for _, t := range init.tracks {
		if t.codec != "" && !slices.ContainsFunc(v.codecs, func(c string) bool { return strings.HasPrefix(c, t.codec) }) {
			sess.rec.recordViolation(ruleMaster, v.uri, "CODECS %v lacks %s", v.codecs, t.codec)
		}
		if t.width > 0 && v.resolution != "" && v.resolution != fmt.Sprintf("%dx%d", t.width, t.height) {
			sess.rec.recordViolation(ruleMaster, v.uri, "RESOLUTION is %s for %dx%d", v.resolution, t.width, t.height)
		}
	}
	if v.hasVideo() != (init.video() != nil) {
		sess.rec.recordViolation(ruleMaster, v.uri, "CODECS %v, video: %v", v.codecs, init.video() != nil)
	}
}

// checkImmutable fetches the files of each rendition's last four segments again. getMedia compares
// each with its earlier content.
func (sess *session) checkImmutable(ctx context.Context) {
	for _, f := range sess.followers {
		if f.latest == nil {
			continue
		}
		for uri := range f.latest.filesOfLastSegments(4) {
			u, err := resolve(f.url, uri)
			if err != nil {
				continue
			}
			res, err := sess.client.getMedia(ctx, u)
			if err != nil {
				sess.rec.recordViolation(ruleImmutable, uri, "cannot fetch the file again (%v)", err)
			} else if res.status != http.StatusOK {
				sess.rec.recordViolation(ruleImmutable, uri, "cannot fetch the file again (status %d)", res.status)
			}
		}
	}
}

// filesOfLastSegments returns the URIs of the last count segments, their parts and their init segments.
func (p *playlist) filesOfLastSegments(count int) map[string]bool {
	uris := map[string]bool{}
	for i := max(0, len(p.segments)-count); i < len(p.segments); i++ {
		s := &p.segments[i]
		uris[s.init] = true
		if s.complete() && !s.gap {
			uris[s.uri] = true
		}
		for n := range s.parts {
			uris[s.parts[n].uri] = true
		}
	}
	return uris
}
