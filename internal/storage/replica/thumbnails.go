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
func (m *Manager) Poster(video string, version int64, size blob.PosterSize) (string, error) {
	path, err := m.store.Poster(video, version, size)
	// Version 0 means that the video has no thumbnail, so there is nothing to fetch.
	if err == nil || version < 1 {
		return path, err
	}
	thumb := thumbnail{video, version, size}
	if !m.shouldFetchThumbnail(thumb) {
		return "", err
	}
	select {
	case m.fetchSlots <- struct{}{}:
		defer func() { <-m.fetchSlots }()
	default:
		return "", err // too many fetches; the caller shows a placeholder for now
	}
	ctx, cancel := context.WithTimeout(context.Background(), thumbnailTimeout)
	defer cancel()
	if !m.fetchThumbnail(ctx, thumb) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if len(m.missingThumbnails) >= maxMissing {
			clear(m.missingThumbnails)
		}
		m.missingThumbnails[thumb] = m.now()
		return "", err
	}
	return m.store.Poster(video, version, size)
}

// PutPoster stores a thumbnail and replicates it. A thumbnail gets as many replicas as a recording,
// because an uploaded thumbnail cannot be regenerated. A node that does not have the thumbnail
// fetches it on the first request.
func (m *Manager) PutPoster(video string, version int64, size blob.PosterSize, jpeg []byte) error {
	if err := m.store.PutPoster(video, version, size, jpeg); err != nil {
		return err
	}
	m.archive.queueThumbnail(thumbnail{video, version, ""}) // in all sizes
	m.distributeThumbnail(thumbnail{video, version, size})
	return nil
}

// distributeThumbnail asks other nodes to fetch a thumbnail.
func (m *Manager) distributeThumbnail(thumb thumbnail) {
	ctx, cancel := context.WithTimeout(context.Background(), thumbnailTimeout)
	defer cancel()
	members, err := m.nodes(ctx)
	if err != nil {
		return
	}
	var others []string
	for _, member := range members {
		if member.ID != m.self && member.Media && !member.Draining && m.network.Alive(member.ID) {
			others = append(others, member.ID)
		}
	}
	remaining := m.cfg.Copies - 1 // this node has one replica
	for _, node := range rendezvous.Rank(thumb.video, others) {
		if remaining <= 0 || ctx.Err() != nil {
			return
		}
		if err := m.offerThumbnail(ctx, node, thumb); err != nil {
			m.log.Debug("failed to replicate thumbnail", "node", node, "video", thumb.video, "error", err)
			continue
		}
		remaining--
	}
}

// offerThumbnail asks one node to fetch a thumbnail.
func (m *Manager) offerThumbnail(ctx context.Context, node string, thumb thumbnail) error {
	conn, err := m.dial(ctx, node)
	if err != nil {
		return err
	}
	defer conn.close()
	req := request{Type: requestFetchThumbnail, Video: thumb.video, Version: thumb.version, PosterSize: string(thumb.size)}
	_, err = conn.requestAll(req, 0) // the response has no body
	return err
}

// thumbnailsInUse lists the local thumbnails that videos currently use.
func (m *Manager) thumbnailsInUse(ctx context.Context) (all []thumbnail, err error) {
	local, err := m.store.VideosWithPosters()
	if err != nil {
		return nil, err
	}
	for _, video := range local {
		v, err := m.catalog.Video(ctx, video)
		if errors.Is(err, catalog.ErrNotFound) {
			continue // the video was deleted
		}
		if err != nil {
			return nil, fmt.Errorf("read video: %w", err)
		}
		for _, size := range thumbnailSizes {
			if _, err := m.store.Poster(video, v.Poster, size); err == nil {
				all = append(all, thumbnail{video, v.Poster, size})
			}
		}
	}
	return all, nil
}

// fetchReplayThumbnail fetches the thumbnail of a recording's replay, so that every node with the
// recording also has the thumbnail. Failures are ignored, because a missing thumbnail is fetched on
// first request.
func (m *Manager) fetchReplayThumbnail(ctx context.Context, session string) {
	s, err := m.catalog.Session(ctx, session)
	if err != nil {
		return
	}
	if s.Replay == "" {
		return
	}
	v, err := m.catalog.Video(ctx, s.Replay)
	if err != nil {
		return
	}
	for _, size := range thumbnailSizes {
		_, _ = m.Poster(v.UUID, v.Poster, size)
	}
}

// shouldFetchThumbnail reports whether no fetch of the thumbnail has failed within missingTTL.
func (m *Manager) shouldFetchThumbnail(thumb thumbnail) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	at, ok := m.missingThumbnails[thumb]
	return !ok || m.now().Sub(at) >= missingTTL
}

// fetchThumbnail copies a thumbnail from another node or the bucket, and reports whether it
// succeeded.
func (m *Manager) fetchThumbnail(ctx context.Context, thumb thumbnail) bool {
	if _, isDiskUsable := m.store.Free(); !isDiskUsable {
		return false
	}
	members, err := m.nodes(ctx)
	if err != nil {
		return false
	}
	for _, member := range members {
		if member.ID == m.self || !member.Media || !m.network.Alive(member.ID) {
			continue
		}
		jpeg, err := m.thumbnailFrom(ctx, member.ID, thumb)
		if err != nil {
			continue
		}
		return m.storeThumbnail(thumb, jpeg)
	}
	if m.archive == nil {
		return false
	}
	jpeg, err := m.archive.read(ctx, thumb.name(), maxThumbnail)
	return err == nil && m.storeThumbnail(thumb, jpeg)
}

func (m *Manager) storeThumbnail(thumb thumbnail, jpeg []byte) bool {
	if err := m.store.PutPoster(thumb.video, thumb.version, thumb.size, jpeg); err != nil {
		m.log.Warn("failed to store replicated thumbnail", "video", thumb.video, "error", err)
		return false
	}
	return true
}

func (m *Manager) thumbnailFrom(ctx context.Context, node string, thumb thumbnail) ([]byte, error) {
	conn, err := m.dial(ctx, node)
	if err != nil {
		return nil, err
	}
	defer conn.close()
	req := request{Type: requestThumbnail, Video: thumb.video, Version: thumb.version, PosterSize: string(thumb.size)}
	return conn.requestAll(req, maxThumbnail)
}
