// Package gallery manages video thumbnails. It captures a frame when a stream goes live or a replay
// is created, stores the images that users upload, and serves both kinds. A video without a
// thumbnail gets a title card: a placeholder image that shows the video's name and is drawn on
// demand.
//
// Run captures thumbnails one at a time. A failure does not affect the stream. Package
// internal/media/poster does the image processing. "Poster" is an older term for a thumbnail. A
// video's Poster field is the version of its thumbnail, or 0 if it has no thumbnail.
package gallery

import (
	"context"
	"errors"
	"fmt"
	"image/color"
	"io"
	"log/slog"
	"maps"
	"os"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/displayname"
	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/poster"
	"shoal/internal/storage/blob"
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
	// become public.
	recheckInterval = 2 * time.Second
)

// Catalog is the part of the catalog that the gallery uses.
type Catalog interface {
	Video(ctx context.Context, ref string) (catalog.Video, error)
	Cutoff(ctx context.Context, uuid string) (catalog.Cutoff, error)
	UpdateVideo(ctx context.Context, uuid string, c catalog.VideoChange) (catalog.Video, error)
}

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
type Clip struct{ Init, Segment []byte }

// Clips reads a clip of a recording from any node that stores the recording. The returned segment
// is nil if the recording has no video.
type Clips interface {
	Clip(ctx context.Context, session string) (init, segment []byte, err error)
}

// Gallery captures, stores and serves thumbnails. It is safe for concurrent use.
type Gallery struct {
	catalog Catalog
	store   Store
	streams Streams
	clips   Clips
	sandbox *sandbox.Sandbox // for ffmpeg
	log     *slog.Logger
	queue   chan string // UUIDs of videos
	accent  Accent

	covers memo.Cache[string, []byte] // by the thumbnail's path

	renderMu sync.Mutex // serializes the drawing of title cards and covers; locked before mu

	mu        sync.Mutex
	cardCache map[string]poster.Set
}

// Accent returns the colour of title cards, or false to select the default colour.
type Accent func() (color.RGBA, bool)

// New returns a Gallery.
func New(c Catalog, s Store, streams Streams, clips Clips, accent Accent, ffmpegSandbox *sandbox.Sandbox, log *slog.Logger) *Gallery {
	return &Gallery{
		catalog: c, store: s, streams: streams, clips: clips, accent: accent, sandbox: ffmpegSandbox, log: log,
		queue: make(chan string, queueSize), cardCache: map[string]poster.Set{}, covers: memo.New[string, []byte](coverCacheSize),
	}
}

// Want queues a thumbnail capture for a starting stream or a replay. The capture is skipped if the
// video already has a thumbnail. Want does not block.
func (g *Gallery) Want(uuid string) {
	select {
	case g.queue <- uuid:
	default:
		g.log.Warn("thumbnail skipped: queue is full", "video", uuid)
	}
}

// Run captures queued thumbnails until ctx ends.
func (g *Gallery) Run(ctx context.Context) error {
	postponed := map[string]bool{}
	var recheck <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case uuid := <-g.queue:
			if !g.capture(ctx, uuid) {
				postponed[uuid] = true
			}
		case <-recheck:
			recheck = nil
			// Try each postponed capture again, and keep only those that must still wait.
			maps.DeleteFunc(postponed, func(uuid string, _ bool) bool { return g.capture(ctx, uuid) })
		}
		if recheck == nil && len(postponed) > 0 {
			recheck = time.After(recheckInterval)
		}
	}
}

// errNotPublic postpones the thumbnail of a running stream until the stream is public.
var errNotPublic = errors.New("stream is not public")

// capture generates a thumbnail and logs failures. It returns false if the stream is not public
// yet, in which case the caller must try again later.
func (g *Gallery) capture(ctx context.Context, uuid string) (done bool) {
	switch err := g.generate(ctx, uuid); {
	case err == nil, ctx.Err() != nil, errors.Is(err, catalog.ErrNotFound):
		// Success, a shutdown and a deleted video need no log entry.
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
// video already has a thumbnail.
func (g *Gallery) generate(ctx context.Context, uuid string) error {
	v, err := g.catalog.Video(ctx, uuid)
	if err != nil {
		return err
	}
	if v.Poster != 0 {
		return nil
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
		clip, err = g.awaitFirstSegment(ctx, v.LiveID(), v.State == catalog.Published)
	} else {
		// A replay may have several recordings. Use the first one that has video.
		for _, r := range v.Recordings {
			if clip.Init, clip.Segment, err = g.clips.Clip(ctx, r.Session); err != nil {
				break
			}
			if clip.Segment != nil {
				break
			}
		}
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
	// Capturing takes a while, so read the video again. Meanwhile a user may have uploaded a
	// thumbnail, changed the privacy or trimmed the video.
	accessVersion, duration := v.Access, v.Duration
	if v, err = g.catalog.Video(ctx, uuid); err != nil {
		return err
	}
	if v.Poster != 0 {
		return nil
	}
	if v.IsLive && v.Access != accessVersion {
		return errNotPublic // the frame may have been broadcast under a different privacy setting
	}
	if v.IsLive {
		cutoff, err := g.catalog.Cutoff(ctx, uuid)
		if err != nil {
			return err
		}
		if cutoff.ForbidsThumbnail() {
			return nil // the program has meanwhile gained a talk that must not be recorded
		}
	}
	if duration > 0 && v.Duration != duration {
		return g.generate(ctx, uuid) // the frame may have been trimmed away
	}
	return g.assign(ctx, uuid, images)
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
	return g.assign(ctx, uuid, set)
}

// assign stores a thumbnail and records it in the catalog.
func (g *Gallery) assign(ctx context.Context, uuid string, set poster.Set) error {
	version, err := g.put(uuid, set)
	if err != nil {
		return err
	}
	_, err = g.catalog.UpdateVideo(ctx, uuid, catalog.VideoChange{Poster: &version})
	if errors.Is(err, catalog.ErrNotFound) {
		// The video was deleted meanwhile, so remove the files that were just stored.
		return errors.Join(err, g.store.RemovePosters(uuid))
	}
	return err
}

// awaitFirstSegment waits for a stream's first complete segment that starts with a keyframe. It
// returns an empty Clip if the stream has no video, has ended or must have no thumbnail. If the
// catalog lists the stream as live, an ended stream in memory is from an earlier broadcast, so the
// wait continues.
func (g *Gallery) awaitFirstSegment(ctx context.Context, id media.LiveID, isListedLive bool) (Clip, error) {
	// The cutoff says which of the stream's media may still be shown.
	cutoff, err := g.catalog.Cutoff(ctx, string(id))
	if err != nil {
		return Clip{}, err
	}
	if cutoff.ForbidsThumbnail() {
		return Clip{}, nil
	}
	// Segments before firstAllowed were split off into a replay that viewers may no longer watch.
	firstAllowed, _ := cutoff.FirstSegment()
	timeout := time.NewTimer(firstSegmentTimeout)
	defer timeout.Stop()
	poll := time.NewTicker(500 * time.Millisecond)
	defer poll.Stop()
	for {
		if s, ok := g.streams.Stream(id); ok {
			window := s.Window(media.Main)
			if window != nil {
				window = window.From(firstAllowed)
			}
			// Use the clip only if the cutoff allows the broadcast that the window holds, which the
			// epoch of its last segment identifies. Otherwise keep waiting.
			switch c, done := clipOf(window); {
			case done && cutoff.Allows(window.Last().Init.Epoch, window.Ended):
				return c, nil
			case s.Info().Ended && !isListedLive:
				return Clip{}, nil
			}
		}
		select {
		case <-poll.C:
		case <-timeout.C:
			return Clip{}, fmt.Errorf("capture thumbnail: no complete video segment within %v", firstSegmentTimeout)
		case <-ctx.Done():
			return Clip{}, ctx.Err()
		}
	}
}

// clipOf returns the window's first segment that is suitable for a thumbnail. done is false if
// there is none yet. For an audio-only stream it returns an empty clip and true.
func clipOf(w *live.Window) (c Clip, done bool) {
	if w == nil {
		return Clip{}, false
	}
	for _, s := range w.Segments {
		switch {
		case s.Init.Track(media.Video) == nil:
			return Clip{}, true
		case !s.Complete || !s.Independent || s.Absent() || s.Unrecorded:
			continue
		}
		segment := make([]byte, 0, s.Size)
		for _, p := range s.Parts {
			for _, chunk := range p.Chunks {
				segment = append(segment, chunk.Data...)
			}
		}
		return Clip{s.Init.Data[media.Main], segment}, true
	}
	return Clip{}, false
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
	version = time.Now().UnixMilli() // URLs are cached forever, so a version is never reused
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
// 0 or unavailable. If preview is true, it returns the larger of the two sizes.
func (g *Gallery) Get(v *catalog.Video, version int64, preview bool) ([]byte, error) {
	size := blob.Thumbnail
	if preview {
		size = blob.Preview
	}
	if version != 0 {
		if path, err := g.store.Poster(v.UUID, version, size); err == nil {
			if b, err := os.ReadFile(path); err == nil {
				return b, nil
			}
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

// titleCard returns the placeholder thumbnail that shows a video's name and channel.
func (g *Gallery) titleCard(name, channel string) (poster.Set, error) {
	key, render := name+"\x00"+channel, poster.Card
	if accent, ok := g.accent(); ok {
		key += fmt.Sprint("\x00", accent)
		render = func(name, channel string) (poster.Set, error) { return poster.CardWithAccent(accent, name, channel) }
	}
	g.mu.Lock()
	set, ok := g.cardCache[key]
	g.mu.Unlock()
	if ok {
		return set, nil
	}
	// When a stream starts, all viewers request its card at once. Draw it only once.
	g.renderMu.Lock()
	defer g.renderMu.Unlock()
	g.mu.Lock()
	set, ok = g.cardCache[key]
	g.mu.Unlock()
	if ok {
		return set, nil
	}
	set, err := render(name, channel)
	if err != nil {
		return poster.Set{}, fmt.Errorf("draw placeholder thumbnail: %w", err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for cachedKey := range g.cardCache {
		if len(g.cardCache) < cardCacheSize {
			break
		}
		delete(g.cardCache, cachedKey) // evict an arbitrary card
	}
	g.cardCache[key] = set
	return set, nil
}
