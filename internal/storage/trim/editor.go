package trim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
)

// snapTolerance is how far a requested time may be from a cut point and still select it.
const snapTolerance = 100 * time.Millisecond

// ErrEmpty is returned for a range without a keyframe and a whole segment.
var ErrEmpty = errors.New("nothing would be left of the video")

// Thumbnails inspects and captures video thumbnails. gallery.Gallery implements it.
type Thumbnails interface {
	// IsUploaded reports whether a user chose the video's thumbnail.
	IsUploaded(*catalog.Video) bool
	// Want queues a thumbnail capture for a video that has no thumbnail.
	Want(uuid string)
}

// Editor sets a video's trim, and updates the video's chapters and thumbnails to match.
type Editor struct {
	*Store
	Catalog    *catalog.Catalog
	Thumbnails Thumbnails
}

// Request describes the part of a recording to keep.
type Request struct {
	Start, End time.Duration // End is 0 for the end of the recording
	// KeepThumbnail says whether to keep the thumbnail when media is removed. If it is nil, an
	// uploaded thumbnail is kept and a captured frame is replaced.
	KeepThumbnail *bool
}

// Set trims a video to at most the requested range. rec must be the video's whole recording. The
// start moves forward to a keyframe and the end moves back to a segment boundary. Set returns
// ErrEmpty if nothing would remain, catalog.ErrNotFound if the video was deleted, and
// state.ErrNotYet until all nodes support trimming.
func (e *Editor) Set(ctx context.Context, v *catalog.Video, rec *recording.Recording, request Request) error {
	session := v.Recordings[0].Session
	current, err := e.Get(ctx, session)
	if err != nil {
		return err
	}
	if rec, err = current.original(rec.Whole()); err != nil {
		return err
	}
	points, recordingLength, err := rec.CutPoints()
	if err != nil {
		return fmt.Errorf("read cut points: %w", err)
	}
	next, err := snapToCutPoints(points, recordingLength, request.Start, request.End)
	if err != nil {
		return err
	}
	next.Section.Format = current.Section.Format
	view, err := current.view(rec.Whole(), next.Section)
	if err != nil {
		return err
	}
	cmd := setTrim{
		Session: session, Section: storedSection{next.Section, current.Gaps, current.Origin}.encode(), Start: next.Start, End: next.End,
		Duration: view.Summary().Duration, OldDescription: v.Description,
	}
	cmd.BaseDescription, cmd.BaseStart = current.baseDescription(v, recordingLength)
	cmd.NewDescription = shiftChapters(cmd.BaseDescription, cmd.BaseStart-next.Start, cmd.Duration, recordingLength)
	endsEarlier := next.End > 0 && (current.End == 0 || next.End < current.End) // an End of 0 is untrimmed
	removesMedia := next.Start > current.Start || endsEarlier
	var runningStream string
	if removesMedia && v.Recordings[0].HasVideo {
		cmd.DropThumbnails, runningStream, err = e.staleThumbnails(ctx, v, request.KeepThumbnail)
		if err != nil {
			return err
		}
	}
	if _, err := e.proposer.Propose(ctx, cmd); err != nil {
		return err
	}
	e.Thumbnails.Want(v.UUID)
	if runningStream != "" {
		e.Thumbnails.Want(runningStream)
	}
	return nil
}

// staleThumbnails lists the thumbnails that a trim must drop, as pairs of video ID and version. The
// list has the video's own thumbnail, unless that thumbnail is to be kept. If the video is a replay
// of a permanent stream, the list also has the stream's thumbnail, provided that it was captured
// during this broadcast. If the stream loses its thumbnail while it is live, the second result is
// the stream's UUID.
func (e *Editor) staleThumbnails(ctx context.Context, v *catalog.Video, keep *bool) (all [][2]int64, runningStream string, err error) {
	var keepsOwn bool
	if keep != nil {
		keepsOwn = *keep
	} else {
		keepsOwn = e.Thumbnails.IsUploaded(v)
	}
	if !keepsOwn {
		all = append(all, [2]int64{v.ID, v.Poster})
	}
	s, err := e.Catalog.Session(ctx, v.Recordings[0].Session)
	if errors.Is(err, catalog.ErrNotFound) {
		return all, "", nil // an upload has no session, and the stream may have been deleted
	}
	if err != nil {
		return nil, "", err
	}
	if s.Video == v.UUID {
		return all, "", nil // a one-time stream has become its own replay
	}
	stream, err := e.Catalog.Video(ctx, s.Video)
	if errors.Is(err, catalog.ErrNotFound) {
		return all, "", nil
	}
	if err != nil {
		return nil, "", err
	}
	// Poster is the thumbnail's version, which is its creation time in Unix milliseconds.
	captured := time.UnixMilli(stream.Poster)
	if captured.After(s.Start) && captured.Before(s.End) && !e.Thumbnails.IsUploaded(&stream) {
		all = append(all, [2]int64{stream.ID, stream.Poster})
		if stream.State == catalog.Published { // for a stream, this means that it is on air
			runningStream = stream.UUID
		}
	}
	return all, runningStream, nil
}

// snapToCutPoints returns the trim that keeps as much as possible of the range from start to end.
// The first two arguments are the recording's cut points and duration.
func snapToCutPoints(points []recording.CutPoint, recordingLength, start, end time.Duration) (t Trim, err error) {
	first := 0
	if start > snapTolerance {
		first = slices.IndexFunc(points, func(p recording.CutPoint) bool { return p.Keyframe && p.Time >= start-snapTolerance })
		if first < 0 {
			return t, ErrEmpty
		}
	}
	if first > 0 {
		t.Section.From, t.Start = points[first].Position, points[first].Time
	}
	if end == 0 || end >= recordingLength-snapTolerance {
		return t, nil
	}
	for _, p := range slices.Backward(points[first+1:]) {
		if p.Time <= end+snapTolerance {
			t.Section.To, t.End = p.Position, p.Time
			return t, nil
		}
	}
	return t, ErrEmpty
}
