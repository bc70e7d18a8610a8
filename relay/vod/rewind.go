package vod

import (
	"errors"
	"io/fs"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/media/repack"
	"shoal/relay"
)

// batchSize is the number of index entries read at once, about five minutes' worth.
const batchSize = 128

// rewindPlaylist returns the rewind playlist of a window. The window must have at least one merged
// segment. Segment groups that are no longer in memory are rebuilt from the recording, and numbered
// backwards from the oldest group in memory. They thus keep the names and numbers that they had in
// the classic playlist.
func (s *Server) rewindPlaylist(stream *live.Stream, w *live.Window, l Live) *m3u8.PartlessPlaylist {
	all := w.Merged()
	oldest := all[0]
	// Read further back than the rewind window, because the oldest group and its keyframe may start
	// well before the window.
	span := l.Back + 3*live.MaxGroup*live.TargetDuration
	main := s.earlierSegments(stream, media.Main, l, oldest.Segment, span)
	own := main
	if w.Rendition != media.Main {
		own = s.earlierSegments(stream, w.Rendition, l, oldest.Segment, span)
	}
	slices.Reverse(all)
	for _, g := range slices.Backward(regroup(main)) {
		m := g.Merge(own)
		if m == nil || oldest.Sequence == 0 {
			break
		}
		g.Sequence, g.InitIndex = oldest.Sequence-1, m.Init.Index // alternates number their own inits
		oldest = live.MergedSegment{Group: g, Segment: m}
		all = append(all, oldest)
	}
	n := 0
	for remaining := l.Back; n < len(all) && remaining > 0; n++ {
		remaining -= all[n].Duration
	}
	slices.Reverse(all[:n])
	return &m3u8.PartlessPlaylist{Rendition: w.Rendition, Segments: all[:n], Ended: w.Ended}
}

// regroup forms groups of the main rendition's segments. It skips leading segments that may belong
// to an earlier keyframe.
func regroup(segments []*media.Segment) []live.Group {
	find := (&live.Window{Segments: segments}).Segment
	var all []live.Group
	for i, s := range segments {
		switch n := len(all); {
		case n > 0 && all[n-1].Accepts(s):
			all[n-1].Count++
		case n > 0 || s.Independent || i >= live.MaxGroup-1:
			all = append(all, live.Group{
				Epoch: s.Init.Epoch, First: s.Number, Count: 1, Extensible: live.IsExtensible(s, find),
				InitEpoch: s.Init.Epoch, InitIndex: s.Init.Index,
			})
		}
	}
	return all
}

// earlierSegments returns the segments of a rendition that precede the given segment, oldest first,
// up to a total duration of span. It reads from memory and then from the recording. It stops at the
// first segment number that is missing from both, because a playlist cannot skip numbers.
func (s *Server) earlierSegments(stream *live.Stream, r media.RenditionID, l Live, next *media.Segment, span time.Duration) []*media.Segment {
	_, first := relay.FirstSegment(s.gate, stream.ID())
	b := backwardCollector{remaining: span, oldest: next, first: first}
	w := relay.AdmittedWindow(s.gate, stream, r)
	for w != nil && w.Segment(b.oldest.Number-1) != nil {
		b.add(*w.Segment(b.oldest.Number - 1))
	}
	var err error
	for _, session := range l.sessions() {
		var rec *sessionRecording
		if rec, err = s.open(session); err == nil {
			err = b.read(rec, r)
		}
		if err != nil || b.remaining <= 0 {
			break
		}
	}
	// A recording error must not affect the live stream. If the recording does not exist yet, the
	// broadcast has only just started.
	if uuid := string(stream.ID()); err != nil && !errors.Is(err, fs.ErrNotExist) && s.rewinds.shouldLog(uuid) {
		s.log.Error("failed to read live stream recording; rewind is unavailable", "live", uuid, "session", l.Session, "error", err)
	}
	slices.Reverse(b.found)
	return b.found
}

// backwardCollector collects segments from newest to oldest.
type backwardCollector struct {
	remaining time.Duration // duration still to collect
	first     uint64        // lowest number that may be read from a recording
	oldest    *media.Segment
	found     []*media.Segment
}

// add collects the segment that precedes b.oldest, and derives its discontinuity sequence number.
func (b *backwardCollector) add(g media.Segment) {
	g.DiscontinuitySequence = b.oldest.DiscontinuitySequence
	if b.oldest.Discontinuity && g.DiscontinuitySequence > 0 {
		g.DiscontinuitySequence--
	}
	b.found, b.oldest = append(b.found, &g), &g
	b.remaining -= g.Duration
}

// read collects earlier segments from a recording, until it has enough or reaches a gap.
func (b *backwardCollector) read(rec *sessionRecording, r media.RenditionID) error {
	for _, run := range slices.Backward(rec.Runs(r)) {
		if run.First >= b.oldest.Number {
			continue // already collected
		}
		wanted := b.oldest.Number - run.First
		if b.remaining <= 0 || wanted > uint64(rec.Len(run)) {
			return nil
		}
		data, err := rec.Init(run)
		if err != nil {
			return err
		}
		init := &media.Init{Epoch: run.Epoch, Index: run.Index, Data: map[media.RenditionID][]byte{r: data}}
		if run.UsesTS() {
			if init.Tracks, err = repack.Tracks(data); err != nil {
				return err
			}
		}
		for n := int(wanted); n > 0 && b.remaining > 0; n -= batchSize {
			segments, err := rec.Segments(run, n-batchSize, n)
			if err != nil {
				return err
			}
			for _, g := range slices.Backward(segments) {
				if g.Number < b.first {
					return nil
				}
				segment := media.Segment{
					Number: g.Number, Init: init, Date: g.Date, Duration: g.Duration, Size: int(g.Size),
					Discontinuity: g.Discontinuity, Independent: g.Independent,
				}
				segment.Finish()
				segment.SetSHA256(g.SHA256)
				b.add(segment)
			}
		}
	}
	return nil
}
