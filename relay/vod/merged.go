package vod

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// This file lists the segments of a replay's media playlist. A run is a recorded file with
// consecutive segments of one rendition. A merged segment joins the segments from one keyframe to
// the next, so that a player can start at each entry.

// spansRuns reports whether a merged segment is stored in more than one run.
func spansRuns(m recording.Merged) bool { return m[0].Run.Name != m[len(m)-1].Run.Name }

// locate returns the file and offset under which a replay lists a merged segment. A byte range
// cannot span runs, so a segment that spans runs is listed as a separate file. For MPEG-TS, the
// returned name is only a prefix; see m3u8.File.
func locate(uuid string, rec *sessionRecording, m recording.Merged, isTS bool) (file string, offset int64) {
	run := m[0].Run
	prefix := retimedPrefix(uuid, rec.Shift(run)) // "" unless a trim has shifted the timestamps
	switch {
	case isTS:
		return prefix + m3u8.TSPrefix(run.Rendition, run.Epoch), 0
	case spansRuns(m):
		return prefix + m3u8.SegmentName(run.Rendition, run.Epoch, m[0].Number, uint32(len(m))).String(), 0
	}
	return runFile(uuid, run), m[0].Offset
}

// playlistFiles lists a replay's segments, merged from keyframe to keyframe. A run whose index
// cannot be read is left out, so that the rest can be played. If forceMP4 is set, MP3 audio is
// listed in its stored MP4 form instead of as MPEG-TS.
func (s *Server) playlistFiles(res *resource, recs []*sessionRecording, forceMP4 bool) ([]m3u8.File, error) {
	recs, err := retimed(recs...)
	if err != nil {
		return nil, err
	}
	list := fileList{uuid: res.uuid, forceMP4: forceMP4}
	for _, rec := range recs {
		runs := rec.Runs(res.rendition)
		for aligned, err := range rec.Aligned(res.rendition) {
			if err != nil {
				s.log.Error("omitting unreadable recording file from playlist", "video", res.uuid, "session", rec.session, "error", err)
				continue
			}
			if err := list.add(rec, runs, aligned.Timeline, aligned.Own); err != nil {
				return nil, err
			}
		}
	}
	return list.files, nil
}

// fileList collects the entries of a replay's media playlist.
type fileList struct {
	uuid     string
	forceMP4 bool

	files        []m3u8.File
	previous     recording.RunSegment // the last segment of the last listed interval's timeline
	previousInit []byte               // the init segment of the last file
}

// add lists one keyframe interval. own holds the requested rendition's segments for it, or nil if
// that rendition lacks them. timeline holds the segments that determine its timing, which for an
// alternate (a lower quality) are the main rendition's. runs holds all of the requested rendition's runs.
func (l *fileList) add(rec *sessionRecording, runs []recording.Run, timeline, own recording.Merged) error {
	first := &timeline[0]
	continues := len(l.files) > 0 && (first.Follows(&l.previous) || isSeamless(rec, &l.previous, first))
	if !continues && isUndecodable(rec, first) {
		return nil
	}
	merged, size := own, own.Size()
	if own == nil {
		// The alternate has a gap here, so list the main rendition's segment. If that cannot take
		// the alternate's place, the size stays 0, which lists it as a gap.
		merged = timeline
		if canSubstitute(runs, first.Run) {
			size = merged.Size()
		}
	}
	run := merged[0].Run
	isTS := run.UsesTS() && !l.forceMP4
	uri, offset := locate(l.uuid, rec, merged, isTS)
	// Consecutive segments in the same file share one entry, in which they are byte ranges.
	if len(l.files) == 0 || l.files[len(l.files)-1].URI != uri {
		if err := l.startFile(rec, run, m3u8.File{URI: uri, Continues: continues, TS: isTS}); err != nil {
			return err
		}
	}
	f := &l.files[len(l.files)-1]
	f.Segments = append(f.Segments, m3u8.FileSegment{
		Number:        merged[0].Number,
		Offset:        offset,
		Size:          size,
		Duration:      timeline.Duration(),
		Date:          first.Date,
		Discontinuity: !continues,
		Independent:   first.Independent,
		Timestamp:     first.Start - rec.Shift(first.Run),
	})
	l.previous = timeline[len(timeline)-1]
	return nil
}

// startFile completes f with the init segment of its run, and appends it to the list.
func (l *fileList) startFile(rec *sessionRecording, run *recording.Run, f m3u8.File) error {
	init, err := rec.Init(*run)
	// Fail if remote storage cannot be read. For a local file, the error only clears SameInit.
	if err != nil && rec.IsRemote() {
		return errors.Join(errUnavailable, err)
	}
	f.InitURI, f.InitSize = runFile(l.uuid, run), run.InitSize
	f.SameInit = err == nil && bytes.Equal(init, l.previousInit)
	l.files = append(l.files, f)
	l.previousInit = init
	return nil
}

// isSeamless reports whether the media continues across a reconnect between two segments. It always
// examines the main rendition, so that all playlists have the same discontinuities.
func isSeamless(rec *sessionRecording, previous, next *recording.RunSegment) bool {
	runA, segA, okA := rec.Find(media.Main, previous.Run.Epoch, previous.Number)
	runB, segB, okB := rec.Find(media.Main, next.Run.Epoch, next.Number)
	if !okA || !okB || !segB.Independent || !live.IsSeamless(segA.Start+segA.Duration, segB.Start) {
		return false
	}
	initA, errA := rec.Init(runA)
	initB, errB := rec.Init(runB)
	return errA == nil && errB == nil && bytes.Equal(initA, initB)
}

// isUndecodable reports whether a segment after a gap in the recording should be skipped. That is
// the case if the segment does not start with a keyframe and a keyframe follows soon.
func isUndecodable(rec *sessionRecording, seg *recording.RunSegment) bool {
	if seg.Independent || seg.Size == 0 {
		return false
	}
	index := int(seg.Number - seg.Run.First)
	// The caller reports a damaged index.
	following, _ := rec.Segments(*seg.Run, index, index+m3u8.MaxMergedSegments)
	return slices.ContainsFunc(following, func(g recording.Segment) bool { return g.Independent })
}

// longestSegment returns the duration of the longest merged segment in every rendition except the
// given one. All renditions must share one target duration (rfc8216bis, section 6.2.4).
func longestSegment(recs []*sessionRecording, except media.RenditionID) (longest time.Duration) {
	for _, rec := range recs {
		for _, r := range rec.Renditions() {
			if r == except || recording.IsAlternate(r) || recording.IsLanguage(r) { // those have the main durations
				continue
			}
			for m := range rec.Merged(r) {
				longest = max(longest, m.Duration())
			}
		}
	}
	return longest
}
