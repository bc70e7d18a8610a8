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
	"shoal/internal/storage/recording"
	"shoal/relay"
)

// This file builds the rewind (DVR) playlist of a live stream. The window holds a rendition's
// recent segments in memory, and older ones come from the recording, whose files are called runs.
// The playlist lists merged segments. Each joins one group: the segments from a keyframe to the
// next.

// indexBatchSize is the number of index entries read at once, about five minutes' worth.
const indexBatchSize = 128

// rewindPlaylist returns the rewind playlist of a window. The window must have at least one merged
// segment. Segment groups that are no longer in memory are rebuilt from the recording, and numbered
// backwards from the oldest group in memory. They thus keep the names and numbers that they had in
// the classic playlist.
func (s *Server) rewindPlaylist(stream *live.Stream, w *live.Window, rewind Live) *m3u8.PartlessPlaylist {
	merged := w.Merged()
	oldest := merged[0]
	// Read further back than viewers may rewind (rewind.Back), because the oldest group and its
	// keyframe may start well before that point.
	span := rewind.Back + 3*live.MaxGroupSegments*live.TargetDuration
	mainSegments := s.earlierSegments(stream, media.Main, rewind, oldest.Segment, span)
	renditionSegments := mainSegments
	if w.Rendition != media.Main {
		renditionSegments = s.earlierSegments(stream, w.Rendition, rewind, oldest.Segment, span)
	}
	// From here on, merged is ordered newest first, so that older groups can be appended.
	slices.Reverse(merged)
	for _, g := range slices.Backward(regroup(mainSegments)) {
		m := g.Merge(renditionSegments)
		if m == nil || oldest.Sequence == 0 { // the rendition lacks the group, or no number is left
			break
		}
		// g comes from the main rendition, but another rendition may number its init segments differently.
		g.Sequence, g.InitIndex = oldest.Sequence-1, m.Init.Index
		oldest = live.MergedSegment{Group: g, Segment: m}
		merged = append(merged, oldest)
	}
	// Keep only the n newest groups, which cover rewind.Back, and put them back in playing order.
	n := 0
	for remaining := rewind.Back; n < len(merged) && remaining > 0; n++ {
		remaining -= merged[n].Duration
	}
	slices.Reverse(merged[:n])
	return &m3u8.PartlessPlaylist{Rendition: w.Rendition, Segments: merged[:n], Ended: w.Ended}
}

// regroup forms groups of the main rendition's segments. It skips leading segments that may belong
// to an earlier keyframe.
func regroup(segments []*media.Segment) []live.Group {
	find := (&live.Window{Segments: segments}).Segment
	var groups []live.Group
	for i, s := range segments {
		switch n := len(groups); {
		case n > 0 && groups[n-1].Accepts(s):
			groups[n-1].Count++
		case n > 0 || s.Independent || i >= live.MaxGroupSegments-1:
			// Start a new group. The first one waits for a keyframe, or until so many segments have
			// been skipped that any earlier group must be full.
			groups = append(groups, live.Group{
				Epoch: s.Init.Epoch, First: s.Number, Count: 1, Extensible: live.IsExtensible(s, find),
				InitEpoch: s.Init.Epoch, InitIndex: s.Init.Index,
			})
		}
	}
	return groups
}

// earlierSegments returns the segments of a rendition that precede the given segment, oldest first,
// up to a total duration of span. It reads from memory and then from the recording. It stops at the
// first segment number that is missing from both, because a playlist cannot skip numbers.
func (s *Server) earlierSegments(
	stream *live.Stream,
	r media.RenditionID,
	rewind Live,
	next *media.Segment,
	span time.Duration,
) []*media.Segment {
	_, firstAllowed := relay.FirstSegment(s.gate, stream.ID())
	b := backwardCollector{remaining: span, oldest: next, firstAllowed: firstAllowed}
	w := relay.AdmittedWindow(s.gate, stream, r)
	for w != nil && w.Segment(b.oldest.Number-1) != nil {
		b.add(*w.Segment(b.oldest.Number - 1))
	}
	var err error
	for _, session := range rewind.sessions() {
		var rec *sessionRecording
		if rec, err = s.open(session); err == nil {
			err = b.read(rec, r)
		}
		// A long broadcast rolls over into a new session (recording). With a safety delay, the
		// catalog names the new session before its media has been played here, so it may have no
		// recording yet. In that case, continue with the previous session.
		isPending := rewind.Delayed && errors.Is(err, fs.ErrNotExist)
		failed := err != nil && !isPending
		if failed || b.remaining <= 0 {
			break
		}
	}
	// A recording error must not affect the live stream. If the recording does not exist yet, the
	// broadcast has only just started.
	if uuid := string(stream.ID()); err != nil && !errors.Is(err, fs.ErrNotExist) && s.rewinds.shouldLog(uuid) {
		s.log.Error("failed to read live stream recording; rewind is unavailable", "live", uuid, "session", rewind.Session, "error", err)
	}
	slices.Reverse(b.found)
	return b.found
}

// backwardCollector collects segments from newest to oldest.
type backwardCollector struct {
	remaining    time.Duration    // duration still to collect
	firstAllowed uint64           // lowest number that may be read from a recording
	oldest       *media.Segment   // the last of found, or at first the segment that they all precede
	found        []*media.Segment // newest first
}

// add collects the segment that precedes b.oldest, and derives its discontinuity sequence number.
func (b *backwardCollector) add(seg media.Segment) {
	// A recording marks a segment after missing media as a discontinuity. If the preceding segment
	// has turned up after all, with the same init segment, that mark no longer applies.
	if len(b.found) > 0 && seg.Init.Epoch == b.oldest.Init.Epoch && seg.Init.Index == b.oldest.Init.Index {
		b.oldest.Discontinuity = false // it was recorded after a gap that has been filled
	}
	// The sequence number counts the discontinuities so far, so it is one less before a discontinuity.
	seg.DiscontinuitySequence = b.oldest.DiscontinuitySequence
	if b.oldest.Discontinuity && seg.DiscontinuitySequence > 0 {
		seg.DiscontinuitySequence--
	}
	b.found = append(b.found, &seg)
	b.oldest = &seg
	b.remaining -= seg.Duration
}

// read collects earlier segments from a recording, until it has enough or reaches a gap.
func (b *backwardCollector) read(rec *sessionRecording, r media.RenditionID) error {
	for _, run := range slices.Backward(rec.Runs(r)) {
		if run.First >= b.oldest.Number {
			continue // already collected
		}
		// earlierCount is how many segments this run must have to reach the oldest one collected.
		// If it has fewer, the recording has a gap.
		earlierCount := b.oldest.Number - run.First
		if b.remaining <= 0 || earlierCount > uint64(rec.Len(run)) {
			return nil
		}
		init, err := recordedInit(rec, run, r)
		if err != nil {
			return err
		}
		for n := int(earlierCount); n > 0 && b.remaining > 0; n -= indexBatchSize {
			segments, err := rec.Segments(run, n-indexBatchSize, n)
			if err != nil {
				return err
			}
			for _, seg := range slices.Backward(segments) {
				if seg.Number < b.firstAllowed {
					return nil
				}
				b.add(segmentFromIndex(seg, init))
			}
		}
	}
	return nil
}

// recordedInit rebuilds as much of a run's init as a playlist needs. Its tracks are parsed only
// for a run that is listed as MPEG-TS.
func recordedInit(rec *sessionRecording, run recording.Run, r media.RenditionID) (*media.Init, error) {
	data, err := rec.Init(run)
	if err != nil {
		return nil, err
	}
	init := &media.Init{Epoch: run.Epoch, Index: run.Index, Data: map[media.RenditionID][]byte{r: data}}
	if run.UsesTS() {
		if init.Tracks, err = repack.Tracks(data); err != nil {
			return nil, err
		}
	}
	return init, nil
}

// segmentFromIndex converts a recording's index entry to a finished segment without media.
func segmentFromIndex(entry recording.Segment, init *media.Init) media.Segment {
	segment := media.Segment{
		Number:        entry.Number,
		Init:          init,
		Date:          entry.Date,
		Duration:      entry.Duration,
		Size:          int(entry.Size),
		Discontinuity: entry.Discontinuity,
		Independent:   entry.Independent,
	}
	segment.Finish()
	segment.SetSHA256(entry.SHA256)
	return segment
}
