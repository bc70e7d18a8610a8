package trim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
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
	// Keep makes a captured frame the owner's choice, so that it is not withdrawn with its media.
	Keep(context.Context, *catalog.Video) error
	// Want queues a thumbnail capture for a video whose thumbnail is missing or withdrawn.
	Want(uuid string)
}

// Editor sets a video's trim, and updates the video's chapters to match. It also starts a Recut.
type Editor struct {
	*Store
	Catalog    *catalog.Catalog
	Thumbnails Thumbnails
	Recuts     *Recuts
	// Stations tells an edit which of its sources are music. If it is nil, none is.
	Stations *stations.Store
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
	change, err := e.plan(ctx, v, rec, request)
	if err != nil {
		return err
	}
	if _, err := e.proposer.Propose(ctx, change.setTrim); err != nil {
		return err
	}
	e.Thumbnails.Want(v.UUID)
	return nil
}

func (e *Editor) plan(ctx context.Context, v *catalog.Video, rec *recording.Recording, request Request) (Change, error) {
	session := v.Recordings[0].Session
	current, err := e.Get(ctx, session)
	if err != nil {
		return Change{}, err
	}
	if rec, err = current.original(rec.Whole()); err != nil {
		return Change{}, err
	}
	points, recordingLength, err := rec.CutPoints()
	if err != nil {
		return Change{}, fmt.Errorf("read cut points: %w", err)
	}
	next, err := snapToCutPoints(points, recordingLength, request.Start, request.End)
	if err != nil {
		return Change{}, err
	}
	next.Section.Format = current.Section.Format
	view, err := current.view(rec.Whole(), next.Section)
	if err != nil {
		return Change{}, err
	}
	cmd := setTrim{
		Session: session, Section: storedSection{next.Section, current.Gaps, current.Origin}.encode(), Start: next.Start, End: next.End,
		Duration: view.Summary().Duration, OldDescription: v.Description,
	}
	base := current.base(v.Description, v.Duration, recordingLength)
	cmd.BaseDescription, cmd.BaseStart, cmd.NewDescription = base.Text, base.Start, base.shown(next.Start, cmd.Duration)
	removesMedia := Change{cmd}.HidesMoreThan(current.Start, current.End)
	if removesMedia && v.Recordings[0].HasVideo {
		cmd.DropThumbnails, err = e.applyThumbnailChoice(ctx, v, request.KeepThumbnail)
		if err != nil {
			return Change{}, err
		}
	}
	return Change{cmd}, nil
}

// applyThumbnailChoice carries out Request.KeepThumbnail for a video that loses media, and returns
// the thumbnails to replace, as pairs of a video's ID and its thumbnail's version (Poster).
func (e *Editor) applyThumbnailChoice(ctx context.Context, v *catalog.Video, keep *bool) ([][2]int64, error) {
	switch {
	case keep == nil && e.Thumbnails.IsUploaded(v):
		return nil, nil
	case keep != nil && *keep:
		return nil, e.Thumbnails.Keep(ctx, v)
	}
	return [][2]int64{{v.ID, v.Poster}}, nil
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
