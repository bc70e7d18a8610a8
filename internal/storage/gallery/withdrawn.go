package gallery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/media/poster"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/origin"
	"shoal/internal/sys/effect/precondition"
)

// A captured frame is "withdrawn" if its media may no longer be shown, as after a trim. Package
// origin decides that, and the frame is then not served. Run also takes it out of the catalog. That
// changes the thumbnail's URL, so that pages, remote instances and the copies on other sites
// replace their image.
//
// A thumbnail's "mark" is a comment in its JPEG file. It says that a user has uploaded the image, or
// which media the frame came from (its origin).

var errReplaced = errors.New("the thumbnail has been replaced")

// read returns a thumbnail's file, or origin.ErrWithdrawn.
func (g *Gallery) read(ctx context.Context, v *catalog.Video, version int64, size blob.PosterSize) ([]byte, error) {
	if err := g.check(ctx, v, version); err != nil {
		return nil, err
	}
	file, err := g.readFile(v.UUID, version, size)
	if err != nil {
		return nil, err
	}
	if size == blob.Preview {
		return file, nil // only the smaller image has a mark
	}
	return withoutOrigin(file), nil
}

// check returns nil if a version of a video's thumbnail may be served.
func (g *Gallery) check(ctx context.Context, v *catalog.Video, version int64) error {
	o, isFrame, err := g.originOf(ctx, v, version)
	if err != nil {
		return err
	}
	if !isFrame {
		return nil
	}
	return g.origins.Check(ctx, o)
}

// removeWithdrawn removes a video's thumbnail from the catalog if it is a withdrawn frame, and
// reports whether it did.
func (g *Gallery) removeWithdrawn(ctx context.Context, v *catalog.Video) (bool, error) {
	o, isFrame, err := g.originOf(ctx, v, v.Poster)
	if errors.Is(err, blob.ErrNotFound) {
		return false, nil // no reachable node has the file, so it is not served either
	}
	if err != nil {
		return false, err
	}
	// The first release did not mark uploads, so a stream's image that originOf cannot match with
	// any session may be one. Such an image stays in the catalog, although check may refuse to serve it.
	mayBeUploaded := o.Kind == origin.Broadcast && o.Session == ""
	if !isFrame || mayBeUploaded {
		return false, nil
	}
	if err := g.origins.Check(ctx, o); !errors.Is(err, origin.ErrWithdrawn) {
		return false, err
	}
	err = g.replace(ctx, v, 0) // version 0 means no thumbnail
	return err == nil, err
}

// replace changes a video's thumbnail to another version. It returns errReplaced if v is outdated, so
// that it never undoes an upload or the work of another node.
func (g *Gallery) replace(ctx context.Context, v *catalog.Video, version int64) error {
	ctx, release := precondition.Require(ctx, func(ctx context.Context, q state.Querier) ([]precondition.Rows, error) {
		current, err := state.One(ctx, q, "thumbnail", catalog.ErrNotFound, state.ScanColumn[int64],
			`SELECT poster FROM video WHERE uuid = ?`, v.UUID)
		if err != nil {
			return nil, err
		}
		if current != v.Poster {
			return nil, errReplaced
		}
		return []precondition.Rows{{Table: "video", Columns: []string{"poster"}, Where: "uuid", Value: v.UUID}}, nil
	})
	defer release()
	_, err := g.catalog.UpdateVideo(ctx, v.UUID, catalog.VideoChange{Poster: &version})
	return err
}

// reviewStreams replaces the withdrawn thumbnails of streams.
func (g *Gallery) reviewStreams(ctx context.Context) {
	streams, err := g.streamsToReview(ctx)
	for _, uuid := range streams {
		err = errors.Join(err, g.reviewStream(ctx, uuid))
	}
	if err != nil && ctx.Err() == nil {
		g.log.Warn("failed to replace withdrawn thumbnails", "error", err)
	}
}

// reviewStream removes a stream's thumbnail if it is withdrawn, and requests a new one if it has
// none.
func (g *Gallery) reviewStream(ctx context.Context, uuid string) error {
	v, err := g.catalog.Video(ctx, uuid)
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	if v.Poster != 0 {
		removed, err := g.removeWithdrawn(ctx, &v)
		if err != nil && !errors.Is(err, errReplaced) {
			return err
		}
		if !removed {
			return nil
		}
	}
	// A new frame needs media: either a one-time stream has become its replay, or this node has the
	// running broadcast.
	_, isOnThisNode := g.streams.Stream(v.LiveID())
	if !v.IsLive || v.OnAir() && isOnThisNode {
		g.Want(uuid)
	}
	return nil
}

// streamsToReview returns the streams that have a thumbnail, and those that had one at the previous
// call, whose thumbnail another node may have removed. Replays are too many to list. Editing one calls
// Want, and so does a request for a withdrawn frame.
func (g *Gallery) streamsToReview(ctx context.Context) ([]string, error) {
	current, err := state.Get(ctx, g.state, func(q state.Querier) ([]string, error) {
		return state.List(ctx, q, "streams with thumbnails", state.ScanColumn[string],
			`SELECT v.uuid FROM live l CROSS JOIN video v ON v.id = l.video_id WHERE v.poster <> 0`)
	})
	if err != nil {
		return nil, err
	}
	all := map[string]bool{}
	for _, uuid := range slices.Concat(g.reviewed, current) {
		all[uuid] = true
	}
	g.reviewed = current
	return slices.Collect(maps.Keys(all)), nil
}

// Keep makes a video's captured frame its owner's choice, which no trim withdraws. It does nothing
// for other thumbnails, and for a frame that is already withdrawn.
func (g *Gallery) Keep(ctx context.Context, v *catalog.Video) error {
	if v.Poster == 0 {
		return nil
	}
	m, err := g.markOf(v.UUID, v.Poster)
	if errors.Is(err, blob.ErrNotFound) {
		return nil // a missing file must not prevent a trim
	}
	if err != nil {
		return err
	}
	if !m.isFrame {
		return nil
	}
	var set poster.Set
	set.Miniature, err = g.read(ctx, v, v.Poster, blob.Thumbnail)
	if err == nil {
		set.Preview, err = g.read(ctx, v, v.Poster, blob.Preview)
	}
	if errors.Is(err, origin.ErrWithdrawn) || errors.Is(err, blob.ErrNotFound) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read thumbnail: %w", err)
	}
	return g.assign(ctx, v, markUploaded(set))
}
