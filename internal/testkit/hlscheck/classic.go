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

// classic tracks a media playlist for players without low-latency support.
type classic struct {
	checker
	url      string
	now      *playlist
	segments map[uint64]segment // all that were listed
}

// followClassic reloads the classic playlists once a second, faster than players do, until done is
// closed.
func (w *watch) followClassic(ctx context.Context, done <-chan struct{}) error {
	u := w.beside(classicFile)
	variants, err := w.loadMaster(ctx, u)
	if err != nil {
		return err
	}
	w.sameVariants(variants)
	for _, v := range variants {
		file, err := resolve(u, v.uri)
		if err != nil {
			return fmt.Errorf("variant %q: %w", v.uri, err)
		}
		c := &classic{url: file, segments: map[uint64]segment{}}
		c.checker = checker{rec: w.rec, file: name(file), classic: true}
		c.rendition = renditionOf(strings.TrimPrefix(c.file, "classic-"))
		w.classics = append(w.classics, c)
	}
	for {
		for _, c := range w.classics {
			if err := c.reload(ctx, w.client); err != nil {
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

// sameVariants compares the classic multivariant playlist with the low-latency one.
func (w *watch) sameVariants(classics []variant) {
	if len(classics) != len(w.variants) {
		w.rec.fault(ruleMaster, classicFile, "%d variants, the low-latency one has %d", len(classics), len(w.variants))
		return
	}
	for i, v := range w.variants {
		c := classics[i]
		if c.uri != "classic-"+v.uri || strings.Join(c.codecs, ",") != strings.Join(v.codecs, ",") || c.resolution != v.resolution {
			w.rec.fault(ruleMaster, classicFile, "variant %q is not that of %q", c.uri, v.uri)
		}
	}
}

func (c *classic) reload(ctx context.Context, cl *client) error {
	res, err := cl.get(ctx, c.url, true)
	if err != nil {
		return err
	}
	if c.now == nil && (res.status == http.StatusNotFound || res.status == http.StatusServiceUnavailable) {
		return nil // no segment is complete yet, or the wait for one timed out
	}
	if res.status != http.StatusOK {
		c.fault(ruleClassic, "", "status %d", res.status)
		return nil
	}
	p, err := parsePlaylist(string(res.body))
	if err != nil {
		c.fault(ruleParse, "", "%v", err)
		return nil
	}
	cl.playlistHeaders(res, false, false, true)
	c.whole(p)
	if c.now != nil {
		c.progress(c.now, p)
	}
	c.now = p
	for _, s := range p.segments {
		c.segments[s.number] = s
	}
	return nil
}

// against compares the listed segments with those of the low-latency playlist.
func (c *classic) against(f, main *follower) {
	byURI := map[string]*taken{}
	for i := range f.taker.segments {
		byURI[f.taker.segments[i].uri] = &f.taker.segments[i]
	}
	common, longest := 0, 1
	for _, s := range c.segments {
		names := s.split()
		longest = max(longest, len(names))
		if slices.ContainsFunc(names, func(n m3u8.Name) bool { return byURI[n.String()] == nil }) {
			continue
		}
		common++
		first := byURI[names[0].String()]
		want := first.segment
		for _, n := range names[1:] {
			next := byURI[n.String()]
			want.duration, want.gap = want.duration+next.duration, want.gap && next.gap
		}
		if (want.duration - s.duration).Abs() < time.Duration(len(names))*time.Microsecond {
			want.duration = s.duration // each was truncated
		}
		want.number, want.uri, want.parts = s.number, s.uri, nil
		// It omits discontinuities across which the media continues.
		want.disc, want.discSeq = want.disc && s.disc, min(want.discSeq, s.discSeq)
		if !s.same(&want) {
			c.fault(ruleClassic, at(&s), "it is %v; in %s it is %v", &s, f.file, &want)
		}
		if previous, ok := c.segments[s.number-1]; ok && !f.opts.Pauses && !s.disc && !first.keyframe() {
			if names := previous.split(); len(names) < live.MaxGroup && byURI[names[0].String()].keyframe() {
				c.fault(ruleClassic, at(&s), "it does not start with a keyframe")
			}
		}
	}
	if slices.ContainsFunc(main.taker.segments, func(t taken) bool { return !t.keyframe() }) {
		longest = live.MaxGroup
	}
	if n := len(f.taker.segments); common == 0 && n >= 2*longest {
		c.fault(ruleClassic, "", "it lists none of the %d segments of %s", n, f.file)
	}
}

// split returns the names of the low-latency segments that a classic segment consists of.
func (s *segment) split() []m3u8.Name {
	n, _ := m3u8.ParseName(s.uri)
	return n.Split()
}

// merges reports whether a playlist has a merged segment, and so follows the keyframe interval.
func (p *playlist) merges() bool {
	return slices.ContainsFunc(p.segments, func(s segment) bool { return len(s.split()) > 1 })
}

// keyframe reports whether a segment was fetched, and starts with a keyframe or has no video.
func (t *taken) keyframe() bool {
	if t == nil {
		return false
	}
	i := slices.IndexFunc(t.chunks, func(c chunk) bool { return c.video })
	return i < 0 || t.chunks[i].independent
}
