package vod

import (
	"errors"
	"io/fs"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/relay"
)

// This file serves live segments that have left memory, from the recordings that contain them. A
// session identifies the recording of one broadcast. A merged segment joins the segments from one
// keyframe to the next. A filler is a generated segment that covers a break in the stream.

// segmentSource is a recording that may contain a requested segment.
type segmentSource struct {
	session string
	since   time.Time // older segments are not served; zero for no limit
}

// rewindMargin is how far beyond the rewind window segments are still served, because players fetch
// them some time after reading the playlist.
const rewindMargin = 2 * time.Minute

// serveSegment responds with a segment or init segment, requested by the name that it had in
// memory. If no local recording has it, the request is forwarded to a node that may.
func (s *Server) serveSegment(ex *exchange, res *resource) error {
	// The gate (access check) can withhold the earlier part of a broadcast.
	_, firstAllowed := relay.FirstSegment(s.gate, media.LiveID(res.uuid))
	withheld := res.kind == segmentKind && res.name.Number < firstAllowed
	sources := s.segmentSources(res, withheld)
	var remoteSessions []string // sessions that may be more complete on another node
	notFoundErr := errNoSegment
	for _, source := range sources {
		rec, err := s.open(source.session)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			remoteSessions = append(remoteSessions, source.session)
			continue
		case errors.Is(err, ErrUnavailable):
			remoteSessions = append(remoteSessions, source.session)
			notFoundErr = errUnavailable
			continue
		case err != nil:
			return err
		// Another node has a more complete copy. Try the local one first, and that node if it
		// fails.
		case s.cluster.Better(source.session):
			remoteSessions = append(remoteSessions, source.session)
		}
		if res.kind == initKind {
			if run, ok := rec.FindInit(res.rendition, res.name.Epoch, uint32(res.name.Number)); ok {
				return ex.serveRun(rec, run, res.name.String(), 0, run.InitSize)
			}
			continue
		}
		if res.shift > 0 { // the name belongs to the view in which a trimmed recording starts at time 0
			views, err := retimed(rec)
			if err != nil {
				return err
			}
			rec = views[0]
		}
		merged, ok := findServable(rec, res, source.since)
		if !ok {
			continue
		}
		if res.name.IsOriginal() { // the recorded bytes, as opposed to MPEG-TS or a filler made from them
			return ex.serveMerged(rec, merged, res.name.String())
		}
		isFiller := res.name.Filler != 0
		if !isFiller || s.hasFiller(res) {
			return s.serveDerived(ex, res, rec)
		}
		// This node does not know the break that the filler covers. The ingest node may, so try to
		// forward the request.
		remoteSessions = append(remoteSessions, source.session)
	}
	if len(sources) == 0 && !withheld {
		// The stream is not in this node's memory, but another node may be recording it.
		if rewind, ok := s.library.Live(res.uuid); ok && rewind.Back > 0 {
			remoteSessions = append(remoteSessions, rewind.Session)
		}
	}
	if s.cluster.Pass(ex.w, ex.r, remoteSessions) {
		return errForwarded
	}
	return notFoundErr
}

// segmentSources returns the recordings that may hold a segment: the running stream's current and
// previous sessions, limited to the rewind window, and then the video's finished recordings. If the
// running stream withholds the segment from viewers, its sessions are left out.
func (s *Server) segmentSources(res *resource, withheld bool) []segmentSource {
	sources := make([]segmentSource, 0, 4)
	stream, w, rewind, err := s.rewindableStream(res, res.rendition)
	if err == nil && !withheld {
		if res.kind == segmentKind {
			s.hub.retain(stream, rewind) // keeps the stream available to this viewer after it ends
		}
		since := w.Last().Date.Add(-rewind.Back - rewindMargin)
		sources = append(sources, segmentSource{session: rewind.Session, since: since})
		if rewind.Previous != "" {
			sources = append(sources, segmentSource{session: rewind.Previous, since: since})
		}
	}
	if video, ok := s.library.Video(res.uuid); ok {
		for _, session := range video.Recordings {
			sources = append(sources, segmentSource{session: session})
		}
	}
	return sources
}

// findServable looks up the requested segment in a recording. It returns false if the recording
// cannot supply the segment, or if the segment is older than since.
func findServable(rec *sessionRecording, res *resource, since time.Time) (recording.Merged, bool) {
	merged, ok := rec.FindMerged(res.name.Name)
	// The recording must have the segment's bytes, with the time shift that the requested name
	// states.
	if !ok || merged.Size() == 0 || rec.Shift(merged[0].Run) != res.shift {
		return nil, false
	}
	// A filler is generated from the segment before its break, but is listed later than that
	// segment. res.name.Filler numbers the fillers of a break, and is 0 for any other segment.
	listedAt := merged[0].Date.Add(time.Duration(res.name.Filler) * live.FillerDuration)
	if listedAt.Before(since) {
		return nil, false
	}
	return merged, true
}
