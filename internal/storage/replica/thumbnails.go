package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/network/rendezvous"
	"shoal/internal/storage/blob"
)

const (
	// maxThumbnailFetches limits concurrent thumbnail fetches. A single page of videos requests
	// dozens of thumbnails.
	maxThumbnailFetches = 4
	// thumbnailTimeout is the timeout for fetching a thumbnail while a viewer waits.
	thumbnailTimeout = 2 * time.Second
	// missingTTL is how long a failed thumbnail fetch is cached, and maxMissing is the maximum
	// number of cached failures.
	missingTTL = 30 * time.Second
	maxMissing = 1024
)

// thumbnail identifies one size of one version of a video's thumbnail. An empty size stands for all
// sizes.
type thumbnail struct {
	video   string
	version int64
	size    blob.PosterSize
}

// Poster returns the path of a thumbnail. If necessary, it first fetches the thumbnail from another
// node or the bucket and stores it locally. It returns blob.ErrNotFound if that fails.
func (c *Manager) Poster(video string, version int64, size blob.PosterSize) (string, error) {
	path, err := c.store.Poster(video, version, size)
	if err == nil || version < 1 {
		return path, err
	}
	p := thumbnail{video, version, size}
	if !c.shouldFetchThumbnail(p) {
		return "", err
	}
	select {
	case c.fetchSlots <- struct{}{}:
		defer func() { <-c.fetchSlots }()
	default:
		return "", err // too many fetches; the caller shows a placeholder for now
	}
	ctx, cancel := context.WithTimeout(context.Background(), thumbnailTimeout)
	defer cancel()
	if !c.fetchThumbnail(ctx, p) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.missingThumbnails) >= maxMissing {
			clear(c.missingThumbnails)
		}
		c.missingThumbnails[p] = c.now()
		return "", err
	}
	return c.store.Poster(video, version, size)
}

// PutPoster stores a thumbnail and replicates it. A thumbnail gets as many replicas as a recording,
// because an uploaded thumbnail cannot be regenerated. A node that does not have the thumbnail
// fetches it on the first request.
func (c *Manager) PutPoster(video string, version int64, size blob.PosterSize, jpeg []byte) error {
	if err := c.store.PutPoster(video, version, size, jpeg); err != nil {
		return err
	}
	c.archive.queueThumbnail(thumbnail{video, version, ""})
	c.distributeThumbnail(thumbnail{video, version, size})
	return nil
}

// distributeThumbnail asks other nodes to fetch a thumbnail.
func (c *Manager) distributeThumbnail(p thumbnail) {
	ctx, cancel := context.WithTimeout(context.Background(), thumbnailTimeout)
	defer cancel()
	members, err := c.nodes(ctx)
	if err != nil {
		return
	}
	var others []string
	for _, m := range members {
		if m.ID != c.self && m.Media && !m.Draining && c.network.Alive(m.ID) {
			others = append(others, m.ID)
		}
	}
	remaining := c.cfg.Copies - 1
	for _, node := range rendezvous.Rank(p.video, others) {
		if remaining <= 0 || ctx.Err() != nil {
			return
		}
		if err := c.offerThumbnail(ctx, node, p); err != nil {
			c.log.Debug("failed to replicate thumbnail", "node", node, "video", p.video, "error", err)
			continue
		}
		remaining--
	}
}

// offerThumbnail asks one node to fetch a thumbnail.
func (c *Manager) offerThumbnail(ctx context.Context, node string, p thumbnail) error {
	s, err := c.dial(ctx, node)
	if err != nil {
		return err
	}
	defer s.close()
	_, err = s.requestAll(request{Type: requestFetchThumbnail, Video: p.video, Version: p.version, PosterSize: string(p.size)}, 0)
	return err
}

// thumbnailsInUse lists the local thumbnails that videos currently use.
func (c *Manager) thumbnailsInUse(ctx context.Context) (all []thumbnail, err error) {
	local, err := c.store.VideosWithPosters()
	if err != nil {
		return nil, err
	}
	for _, video := range local {
		v, err := c.catalog.Video(ctx, video)
		if errors.Is(err, catalog.ErrNotFound) {
			continue // the video was deleted
		}
		if err != nil {
			return nil, fmt.Errorf("read video: %w", err)
		}
		for _, size := range thumbnailSizes {
			if _, err := c.store.Poster(video, v.Poster, size); err == nil {
				all = append(all, thumbnail{video, v.Poster, size})
			}
		}
	}
	return all, nil
}

// fetchReplayThumbnail fetches the thumbnail of a recording's replay, so that every node with the
// recording also has the thumbnail. Failures are ignored, because a missing thumbnail is fetched on
// first request.
func (c *Manager) fetchReplayThumbnail(ctx context.Context, session string) {
	s, err := c.catalog.Session(ctx, session)
	if err != nil || s.Replay == "" {
		return
	}
	v, err := c.catalog.Video(ctx, s.Replay)
	if err != nil {
		return
	}
	for _, size := range thumbnailSizes {
		_, _ = c.Poster(v.UUID, v.Poster, size)
	}
}

// shouldFetchThumbnail reports whether no fetch of the thumbnail has failed within missingTTL.
func (c *Manager) shouldFetchThumbnail(p thumbnail) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, ok := c.missingThumbnails[p]
	return !ok || c.now().Sub(at) >= missingTTL
}

// fetchThumbnail copies a thumbnail from another node or the bucket, and reports whether it
// succeeded.
func (c *Manager) fetchThumbnail(ctx context.Context, p thumbnail) bool {
	if _, ok := c.store.Free(); !ok {
		return false
	}
	members, err := c.nodes(ctx)
	if err != nil {
		return false
	}
	for _, m := range members {
		if m.ID == c.self || !m.Media || !c.network.Alive(m.ID) {
			continue
		}
		jpeg, err := c.thumbnailFrom(ctx, m.ID, p)
		if err != nil {
			continue
		}
		return c.storeThumbnail(p, jpeg)
	}
	if c.archive == nil {
		return false
	}
	jpeg, err := c.archive.read(ctx, p.name(), maxThumbnail)
	return err == nil && c.storeThumbnail(p, jpeg)
}

func (c *Manager) storeThumbnail(p thumbnail, jpeg []byte) bool {
	if err := c.store.PutPoster(p.video, p.version, p.size, jpeg); err != nil {
		c.log.Warn("failed to store replicated thumbnail", "video", p.video, "error", err)
		return false
	}
	return true
}

func (c *Manager) thumbnailFrom(ctx context.Context, node string, p thumbnail) ([]byte, error) {
	s, err := c.dial(ctx, node)
	if err != nil {
		return nil, err
	}
	defer s.close()
	return s.requestAll(request{Type: requestThumbnail, Video: p.video, Version: p.version, PosterSize: string(p.size)}, maxThumbnail)
}
