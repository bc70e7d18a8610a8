package hlscheck

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
)

const classicFile = "classic.m3u8"

// classicFollower tracks a media playlist for players without low-latency support.
type classicFollower struct {
	checker
	url         string
	latest      *playlist
	segments    map[uint64]segment // every segment listed so far, by number
	independent map[uint64]bool    // the segments listed under EXT-X-INDEPENDENT-SEGMENTS
}

// followClassic reloads the classic playlists once a second, which is more often than players do,
// until the done channel is closed.
func (sess *session) followClassic(ctx context.Context, done <-chan struct{}) error {
	u := sess.siblingURL(classicFile)
	variants, err := sess.loadMaster(ctx, u)
	if err != nil {
		return err
	}
	sess.checkSameVariants(variants)
	for _, v := range variants {
		file, err := resolve(u, v.uri)
		if err != nil {
			return fmt.Errorf("variant %q: %w", v.uri, err)
		}
		c := &classicFollower{url: file, segments: map[uint64]segment{}, independent: map[uint64]bool{}}
		c.checker = checker{rec: sess.rec, file: fileName(file), classic: true}
		c.rendition = renditionOf(strings.TrimPrefix(c.file, "classic-"))
		sess.classics = append(sess.classics, c)
	}
	for {
		for _, c := range sess.classics {
			if err := c.reload(ctx, sess.client); err != nil {
				return err
			}
		}
		select {
		case <-done:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
	}
}

// checkSameVariants compares the classic multivariant playlist with the low-latency one.
func (sess *session) checkSameVariants(classics []variant) {
	if len(classics) != len(sess.variants) {
		sess.rec.recordViolation(ruleMaster, classicFile, "%d variants, the low-latency one has %d", len(classics), len(sess.variants))
		return
	}
	for i, v := range sess.variants {
		c := classics[i]
		if c.uri != "classic-"+v.uri || strings.Join(c.codecs, ",") != strings.Join(v.codecs, ",") || c.resolution != v.resolution {
			sess.rec.recordViolation(ruleMaster, classicFile, "variant %q does not match %q", c.uri, v.uri)
		}
	}
}

// reload fetches the playlist once, checks it by itself and against the previous version, and
// remembers its segments for compareWith.
func (c *classicFollower) reload(ctx context.Context, cl *client) error {
	const useGzip = true
	res, err := cl.get(ctx, c.url, useGzip)
	if err != nil {
		return err
	}
	if c.latest == nil && (res.status == http.StatusNotFound || res.status == http.StatusServiceUnavailable) {
		return nil // no segment is complete yet, or the wait for one timed out
	}
	if res.status != http.StatusOK {
		c.recordViolation(ruleClassic, "", "status %d", res.status)
		return nil
	}
	p, err := parsePlaylist(string(res.body))
	if err != nil {
		c.recordViolation(ruleParse, "", "%v", err)
		return nil
	}
	const blocking, ended = false, false
	cl.checkPlaylistHeaders(res, blocking, ended, useGzip)
	c.checkPlaylist(p)
	if c.latest != nil {
		c.checkUpdate(c.latest, p)
	}
	c.latest = p
	for _, s := range p.segments {
		c.segments[s.number] = s
		c.independent[s.number] = c.independent[s.number] || p.independent
	}
	return nil
}

// compareWith checks that each classic segment matches the low-latency segments that it consists of.
// f has fetched the low-latency segments of the same rendition, and main those of the main rendition.
func (c *classicFollower) compareWith(f, main *follower) {
	byURI := map[string]*fetchedSegment{}
	for i := range f.fetcher.segments {
		byURI[f.fetcher.segments[i].uri] = &f.fetcher.segments[i]
	}
	// commonCount counts the classic segments whose low-latency segments were all fetched. longest is
	// the most low-latency segments in one classic segment.
	commonCount, longest := 0, 1
	for _, s := range c.segments {
		names := s.split()
		longest = max(longest, len(names))
		if slices.ContainsFunc(names, func(n m3u8.Name) bool { return byURI[n.String()] == nil }) {
			continue
		}
		commonCount++
		first := byURI[names[0].String()]
		want := expectedClassicSegment(&s, names, byURI)
		if !s.equal(&want) {
			c.recordViolation(ruleClassic, segmentLabel(&s), "got %v, but %s lists %v", &s, f.file, &want)
		}
		if c.independent[s.number] && !s.gap && !first.startsWithKeyframe() {
			c.recordViolation(ruleClassic, segmentLabel(&s), "is declared independent, but does not start with a keyframe")
		}
		if !f.opts.AllowStalls && !first.startsWithKeyframe() && c.needsKeyframe(&s, byURI) {
			c.recordViolation(ruleClassic, segmentLabel(&s), "does not start with a keyframe")
		}
	}
	// The playlists must share a segment once there is enough media for two classic segments. If
	// keyframes are rare, those may have the maximum length.
	if slices.ContainsFunc(main.fetcher.segments, func(t fetchedSegment) bool { return !t.startsWithKeyframe() }) {
		longest = live.MaxGroupSegments
	}
	if n := len(f.fetcher.segments); commonCount == 0 && n >= 2*longest {
		c.recordViolation(ruleClassic, "", "lists none of the %d segments of %s", n, f.file)
	}
}

// expectedClassicSegment returns what the classic segment s should be, by joining the named
// low-latency segments. All of them must be in byURI.
func expectedClassicSegment(s *segment, names []m3u8.Name, byURI map[string]*fetchedSegment) segment {
	want := byURI[names[0].String()].segment
	for _, n := range names[1:] {
		next := byURI[n.String()]
		want.duration += next.duration
		want.gap = want.gap && next.gap
	}
	if (want.duration - s.duration).Abs() < time.Duration(len(names))*time.Microsecond {
		want.duration = s.duration // each duration was truncated to microseconds
	}
	want.number, want.uri, want.parts = s.number, s.uri, nil
	// The classic playlist omits a discontinuity if the media continues across it.
	want.discontinuity = want.discontinuity && s.discontinuity
	// Its discontinuity sequence number may therefore be lower, but not higher.
	want.discSeq = min(want.discSeq, s.discSeq)
	return want
}

// needsKeyframe reports whether a classic segment must start with a keyframe, unless the stream has
// stalled. It need not after a discontinuity, or if the previous segment had the maximum length or did
// not start with a keyframe either.
func (c *classicFollower) needsKeyframe(s *segment, byURI map[string]*fetchedSegment) bool {
	previous, ok := c.segments[s.number-1]
	if !ok || s.discontinuity {
		return false
	}
	names := previous.split()
	return len(names) < live.MaxGroupSegments && byURI[names[0].String()].startsWithKeyframe()
}

// split returns the names of the low-latency segments that make up a classic segment.
func (s *segment) split() []m3u8.Name {
	n, _ := m3u8.ParseName(s.uri)
	return n.Split()
}

// hasMergedSegments reports whether a playlist has a segment that consists of several low-latency
// segments. The target duration of such a playlist follows the keyframe interval.
func (p *playlist) hasMergedSegments() bool {
	return slices.ContainsFunc(p.segments, func(s segment) bool { return len(s.split()) > 1 })
}

// startsWithKeyframe reports whether a segment was fetched, and starts with a keyframe or has no
// video.
func (s *fetchedSegment) startsWithKeyframe() bool {
	if s == nil {
		return false
	}
	i := slices.IndexFunc(s.chunks, func(c chunk) bool { return c.video })
	return i < 0 || s.chunks[i].independent
}
