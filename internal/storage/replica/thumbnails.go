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
	// maxAsked limits concurrent thumbnail fetches. One list of videos requests dozens.
	maxAsked = 4
	// fetchFor is the timeout for fetching a thumbnail while a viewer waits.
	fetchFor = 2 * time.Second
	// missingFor is how long a failed thumbnail fetch is cached, and mostMissing limits that cache.
	missingFor  = 30 * time.Second
	mostMissing = 1024
)

// picture identifies one size of one version of a video's thumbnail.
type picture struct {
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
	p := picture{video, version, size}
	if !c.worthAsking(p) {
		return "", err
	}
	select {
	case c.asking <- struct{}{}:
		defer func() { <-c.asking }()
	default:
		return "", err // the caller shows a title card for now
	}
	ctx, cancel := context.WithTimeout(context.Background(), fetchFor)
	defer cancel()
	if !c.fetchPicture(ctx, p) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.missing) >= mostMissing {
			clear(c.missing)
		}
		c.missing[p] = c.now()
		return "", err
	}
	return c.store.Poster(video, version, size)
}

// PutPoster stores a thumbnail and replicates it to as many nodes as a recording, because one that
// a user chose cannot be regenerated. A node that misses it fetches it on first request.
func (c *Manager) PutPoster(video string, version int64, size blob.PosterSize, jpeg []byte) error {
	if err := c.store.PutPoster(video, version, size, jpeg); err != nil {
		return err
	}
	c.archive.add(picture{video, version, ""})
	c.spread(picture{video, version, size})
	return nil
}

// spread asks other nodes to fetch a thumbnail.
func (c *Manager) spread(p picture) {
	ctx, cancel := context.WithTimeout(context.Background(), fetchFor)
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
	more := c.cfg.Copies - 1
	for _, node := range rendezvous.Rank(p.video, others) {
		if more <= 0 || ctx.Err() != nil {
			return
		}
		if err := c.give(ctx, node, p); err != nil {
			c.log.Debug("failed to replicate thumbnail", "node", node, "video", p.video, "error", err)
			continue
		}
		more--
	}
}

// give asks one node to fetch a thumbnail.
func (c *Manager) give(ctx context.Context, node string, p picture) error {
	s, err := c.dial(ctx, node)
	if err != nil {
		return err
	}
	defer s.close()
	_, err = s.all(request{Ask: askTake, Video: p.video, Version: p.version, Picture: string(p.size)}, 0)
	return err
}

// shown lists the local thumbnails that videos currently use.
func (c *Manager) shown(ctx context.Context) (all []picture, err error) {
	here, err := c.store.Illustrated()
	if err != nil {
		return nil, err
	}
	for _, video := range here {
		v, err := c.catalog.Video(ctx, video)
		if errors.Is(err, catalog.ErrNotFound) {
			continue // the video was deleted
		}
		if err != nil {
			return nil, fmt.Errorf("read video: %w", err)
		}
		for _, size := range sizes {
			if _, err := c.store.Poster(video, v.Poster, size); err == nil {
				all = append(all, picture{video, v.Poster, size})
			}
		}
	}
	return all, nil
}

// accompany fetches the thumbnail of a recording's replay, so that it is stored wherever the
// recording is. Failures are ignored, because a missing thumbnail is fetched on first request.
func (c *Manager) accompany(ctx context.Context, session string) {
	s, err := c.catalog.Session(ctx, session)
	if err != nil || s.Replay == "" {
		return
	}
	v, err := c.catalog.Video(ctx, s.Replay)
	if err != nil {
		return
	}
	for _, size := range sizes {
		_, _ = c.Poster(v.UUID, v.Poster, size)
	}
}

func (c *Manager) worthAsking(p picture) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, ok := c.missing[p]
	return !ok || c.now().Sub(at) >= missingFor
}

func (c *Manager) fetchPicture(ctx context.Context, p picture) bool {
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
		jpeg, err := c.pictureFrom(ctx, m.ID, p)
		if err != nil {
			continue
		}
		return c.keepPicture(p, jpeg)
	}
	if c.archive == nil {
		return false
	}
	jpeg, err := c.archive.read(ctx, p.name(), maxPicture)
	return err == nil && c.keepPicture(p, jpeg)
}

func (c *Manager) keepPicture(p picture, jpeg []byte) bool {
	if err := c.store.PutPoster(p.video, p.version, p.size, jpeg); err != nil {
		c.log.Warn("failed to store replicated thumbnail", "video", p.video, "error", err)
		return false
	}
	return true
}

func (c *Manager) pictureFrom(ctx context.Context, node string, p picture) ([]byte, error) {
	s, err := c.dial(ctx, node)
	if err != nil {
		return nil, err
	}
	defer s.close()
	return s.all(request{Ask: askPicture, Video: p.video, Version: p.version, Picture: string(p.size)}, maxPicture)
}
