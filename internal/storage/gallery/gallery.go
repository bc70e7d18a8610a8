// Package gallery manages video thumbnails. It captures a frame when a stream goes live or a replay
// is created, stores the images that users upload, and serves both kinds. A video without a
// thumbnail gets a title card: a placeholder image that shows the video's name and is drawn on
// demand.
//
// Run captures thumbnails one at a time. A failure does not affect the stream. Package
// internal/media/poster does the image processing. "Poster" is an older term for a thumbnail. A
// video's Poster field is the version of its thumbnail, or 0 if it has no thumbnail. A captured frame
// is "withdrawn" once its media may no longer be shown, as after a trim.
package gallery

import (
	"context"
	"errors"
	"fmt"
	"image/color"
	"io"
	"log/slog"
	"maps"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/displayname"
	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/poster"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/origin"
	"shoal/internal/sys/memo"
	"shoal/internal/sys/sandbox"
)

const (
	// queueSize is the capacity of the capture queue. It is large enough for many streams to start
	// at the same time.
	queueSize = 64
	// firstSegmentTimeout is the timeout for a stream's first complete segment.
	firstSegmentTimeout = 15 * time.Second
	// cardCacheSize is the number of cached title cards, at about 40 KB each. It covers several
	// pages of a list.
	cardCacheSize = 128
	// recheckInterval is how often the gallery checks whether a running, non-public stream has
	// become public. It is also the least time between two reviews of the streams' thumbnails.
	recheckInterval = 2 * time.Second
)

// Store holds the image files.
type Store interface {
	PutPoster(uuid string, version int64, size blob.PosterSize, jpeg []byte) error
	Poster(uuid string, version int64, size blob.PosterSize) (path string, err error)
	RemovePosters(uuid string) error
}

// Streams looks up running streams.
type Streams interface {
	Stream(media.LiveID) (*live.Stream, bool)
}

// Clip is an init segment and a segment that starts with a keyframe.
type Clip struct {
	Init, Segment []byte
	Origin        origin.Origin
}

// Clips reads a clip of a recording from any node that stores the recording. The returned segment
// is nil if the recording has no video.
type Clips interface {
	Clip(ctx context.Context, session string) (init, segment []byte, err error)
}

// Gallery captures, stores and serves thumbnails. It is safe for concurrent use.
type Gallery struct {
	state   state.Reader
	catalog *catalog.Catalog
	origins *origin.Checker
	store   Store
	streams Streams
	clips   Clips
	sandbox *sandbox.Sandbox // for ffmpeg
	log     *slog.Logger
	queue   chan string // UUIDs of videos
	accent  Accent

	covers   memo.Cache[string, []byte] // by the thumbnail's path
	marks    memo.Cache[imageID, mark]
	inferred memo.Cache[imageID, origin.Origin] // for the thumbnails of earlier releases

	reviewed []string // see streamsToReview; only Run uses it

	renderMu sync.Mutex // serializes the drawing of title cards and covers; locked before mu

	mu        sync.Mutex
	cardCache map[string]poster.Set
}

// Accent returns the colour of title cards, or false to select the default colour.
type Accent func() (color.RGBA, bool)

// Options holds the dependencies of a Gallery. All are required.
type Options struct {
	State   state.Reader // the state that Catalog and Origins read
	Catalog *catalog.Catalog
	Origins *origin.Checker
	Store   Store
	Streams Streams
	Clips   Clips
	Accent  Accent
	Sandbox *sandbox.Sandbox // for ffmpeg
	Log     *slog.Logger
}

// New returns a Gallery.
func New(o Options) *Gallery {
	return &Gallery{
		state:     o.State,
		catalog:   o.Catalog,
		origins:   o.Origins,
		store:     o.Store,
		streams:   o.Streams,
		clips:     o.Clips,
		accent:    o.Accent,
		sandbox:   o.Sandbox,
		log:       o.Log,
		queue:     make(chan string, queueSize),
		cardCache: map[string]poster.Set{},
		covers:    memo.New[string, []byte](coverCacheSize),
		marks:     memo.New[imageID, mark](markCacheSize),
		inferred:  memo.New[imageID, origin.Origin](markCacheSize),
	}
}

// Want queues a thumbnail capture for a starting stream or a replay. The capture is skipped if the
// video has a thumbnail that is not withdrawn. Want does not block.
func (g *Gallery) Want(uuid string) {
	select {
	case g.queue <- uuid:
	default:
		g.log.Warn("thumbnail skipped: queue is full", "video", uuid)
	}
}

// wantQuietly is like Want, for a viewer's request. Viewers may fill only half of the queue.
func (g *Gallery) wantQuietly(uuid string) {
	if len(g.queue) < queueSize/2 {
		g.Want(uuid)
	}
}

// Run captures queued thumbnails and replaces withdrawn ones, until ctx ends.
func (g *Gallery) Run(ctx context.Context) error {
	postponed := map[string]bool{} // the streams whose capture waits until they are public
	changes := state.Changes(ctx, g.state)
	// Each timer is nil while it is not set.
	review := time.After(recheckInterval) // to look for withdrawn thumbnails after a change
	var retryPostponed <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case uuid := <-g.queue:
			if !g.capture(ctx, uuid) {
				postponed[uuid] = true
			}
		case <-changes:
			if review == nil {
				review = time.After(recheckInterval)
			}
		case <-review:
			review = nil
			g.reviewStreams(ctx)
		case <-retryPostponed:
			retryPostponed = nil
			// Try each postponed capture again, and keep only those that must still wait.
			maps.DeleteFunc(postponed, func(uuid string, _ bool) bool { return g.capture(ctx, uuid) })
		}
		if retryPostponed == nil && len(postponed) > 0 {
			retryPostponed = time.After(recheckInterval)
		}
	}
}

// errNotPublic postpones the thumbnail of a running stream until the stream is public.
var errNotPublic = errors.New("stream is not public")

// capture generates a thumbnail and logs failures. It returns false if the stream is not public
// yet, in which case the caller must try again later.
func (g *Gallery) capture(ctx context.Context, uuid string) (done bool) {
	switch err := g.generate(ctx, uuid); {
	case err == nil, ctx.Err() != nil, errors.Is(err, catalog.ErrNotFound), errors.Is(err, errReplaced):
		// Success, a shutdown, a deleted video and a newer thumbnail need no log entry.
	case errors.Is(err, errNotPublic):
		return false
	case errors.Is(err, poster.ErrNoDecoder):
		g.log.Debug("ffmpeg is not installed; thumbnails come from the studio preview", "video", uuid)
	default:
		g.log.Warn("thumbnail generation failed", "video", uuid, "error", err)
	}
	return true
}

// generate captures a frame from a stream or replay and stores it as the thumbnail, unless the
// video has a thumbnail that is not withdrawn.
func (g *Gallery) generate(ctx context.Context, uuid string) error {
	v, err := g.catalog.Video(ctx, uuid)
	if err != nil {
		return err
	}
	if v.Poster != 0 {
		removed, err := g.removeWithdrawn(ctx, &v)
		if err != nil {
			return err
		}
		if !removed {
			return nil
		}
		v.Poster = 0
	}
	// A frame must not be captured from this video at present. If it is on air (the Published
	// state), it may still become public, so the capture is postponed instead of dropped.
	if !v.AllowsFrameCapture() {
		if v.State == catalog.Published {
			return errNotPublic
		}
		return nil
	}
	var clip Clip
	if v.IsLive {
		clip, err = g.awaitFirstSegment(ctx, &v)
	} else {
		clip, err = g.recordedClip(ctx, &v)
	}
	if err != nil {
		return err
	}
	if clip.Segment == nil {
		return nil // audio only
	}
	images, err := poster.FromSegment(ctx, g.sandbox, clip.Init, clip.Segment)
	if err != nil {
		return err
	}
	return g.storeCapture(ctx, uuid, &v, images, clip.Origin)
}

// storeCapture makes a captured frame the thumbnail, if that is still right. Capturing takes a
// while. Since before was read, a user may have uploaded a thumbnail, changed the privacy or
// trimmed the video.
func (g *Gallery) storeCapture(ctx context.Context, uuid string, before *catalog.Video, images poster.Set, from origin.Origin) error {
	current, err := g.catalog.Video(ctx, uuid)
	if err != nil {
		return err
	}
	if current.Poster != 0 {
		return nil
	}
	// Access counts the changes to a video's privacy and passwords.
	if current.IsLive && current.Access != before.Access {
		return errNotPublic // the frame may have been broadcast under a different privacy setting
	}
	switch err := g.origins.Check(ctx, from); {
	case err == nil:
		return g.assign(ctx, &current, markFrame(images, from))
	case !errors.Is(err, origin.ErrWithdrawn):
		return err
	case !current.IsLive:
		g.Want(uuid) // take a frame from what is left
	}
	return nil
}

// SetDefault makes an image the thumbnail of a video, unless a user has chosen one. It replaces an
// automatic thumbnail, such as the cover of a track's folder.
func (g *Gallery) SetDefault(ctx context.Context, uuid string, image io.Reader) error {
	set, err := poster.FromImage(image)
	if err != nil {
		return err
	}
	v, err := g.catalog.Video(ctx, uuid)
	if err != nil {
		return err
	}
	if v.Poster != 0 && !g.isAutomatic(&v) {
		return nil
	}
	version, err := g.put(uuid, set)
	if err != nil {
		return err
	}
	_, err = g.catalog.UpdateVideo(ctx, uuid, catalog.VideoChange{Poster: &version})
	return g.removeIfDeleted(uuid, err)
}

// assign stores a thumbnail and records it in the catalog in place of v's, or returns errReplaced.
func (g *Gallery) assign(ctx context.Context, v *catalog.Video, set poster.Set) error {
	version, err := g.put(v.UUID, set)
	if err != nil {
		return err
	}
	return g.removeIfDeleted(v.UUID, g.replace(ctx, v, version))
}

// removeIfDeleted returns the error of a change to a video. If the video was deleted meanwhile, it
// also removes the files that were just stored.
func (g *Gallery) removeIfDeleted(uuid string, err error) error {
	if errors.Is(err, catalog.ErrNotFound) {
		return errors.Join(err, g.store.RemovePosters(uuid))
	}
	return err
}

// Put stores an uploaded JPEG or PNG in both sizes, under a new version. For an invalid image it
// returns package poster's error.
func (g *Gallery) Put(uuid string, img io.Reader) (version int64, err error) {
	set, err := poster.FromImage(img)
	if err != nil {
		return 0, err
	}
	return g.put(uuid, markUploaded(set))
}

// put stores both sizes of a thumbnail under a new version, which it returns.
func (g *Gallery) put(uuid string, set poster.Set) (version int64, err error) {
	version = time.Now().UnixMilli() // remote instances fetch only a new URL, so a version is never reused
	err = errors.Join(
		g.store.PutPoster(uuid, version, blob.Thumbnail, set.Miniature),
		g.store.PutPoster(uuid, version, blob.Preview, set.Preview),
	)
	if err != nil {
		return 0, fmt.Errorf("store thumbnail: %w", err)
	}
	return version, nil
}

// Get returns a version of a video's thumbnail as a JPEG. It returns a title card if the version is
// 0, unavailable or withdrawn. If preview is true, it returns the larger of the two sizes.
func (g *Gallery) Get(v *catalog.Video, version int64, preview bool) ([]byte, error) {
	size := blob.Thumbnail
	if preview {
		size = blob.Preview
	}
	if version != 0 {
		image, err := g.read(context.Background(), v, version, size)
		if err == nil {
			return image, nil
		}
		// Run finds the withdrawn thumbnails of streams by itself.
		if errors.Is(err, origin.ErrWithdrawn) && !v.IsLive {
			g.wantQuietly(v.UUID)
		}
	}
	set, err := g.titleCard(v.Name, displayname.Channel(v.Channel, ""))
	if err != nil {
		return nil, err
	}
	if preview {
		return set.Preview, nil
	}
	return set.Miniature, nil
}
