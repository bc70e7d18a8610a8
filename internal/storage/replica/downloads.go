package replica

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
)

const (
	// unknownSizeTTL is how long a failed size lookup is cached.
	unknownSizeTTL = 10 * time.Second
	// maxCachedSizes is the number of cached sizes, at about 200 bytes each.
	maxCachedSizes = 4096
	// maxClip is the maximum size of an init segment plus one segment: 2.5 s at 50 Mbit/s.
	maxClip = 16 << 20
)

// MediaInfo provides the sizes of recordings' MP4 downloads, and short clips from which
// thumbnails are captured. The recordings may be stored on any node. It is safe for concurrent use.
type MediaInfo struct {
	manager     *Manager
	bucketReads *rate.Limiter

	mu    sync.Mutex
	sizes map[string]cachedSizes // by session
}

// NewMediaInfo returns a MediaInfo that reads recordings through the given Manager.
func NewMediaInfo(manager *Manager) *MediaInfo {
	return &MediaInfo{manager: manager, sizes: map[string]cachedSizes{}, bucketReads: rate.NewLimiter(rate.Every(bucketSizeInterval), 1)}
}

// mainDownload plans a recording's fragmented MP4. It contains the main rendition, or the audio-only
// rendition if the recording has no video.
func mainDownload(rec *recording.Recording) (*recording.MP4, error) {
	r := media.Main
	if !rec.Summary().HasVideo && slices.Contains(rec.Renditions(), media.AudioOnly) {
		r = media.AudioOnly
	}
	return rec.MP4(r)
}

// Clip returns an init segment and a media segment from which to capture a thumbnail. It uses the
// longest replica, and picks the first keyframe segment after about a third of the recording. The
// segment is nil if the recording has no video. Clip returns blob.ErrNotFound if no reachable node
// has the recording. Requests to other nodes have timeouts.
func (m *MediaInfo) Clip(ctx context.Context, session string) (init, segment []byte, err error) {
	node, _, err := m.manager.Best(ctx, session)
	if err != nil {
		return nil, nil, fmt.Errorf("read clip of recording %s: no reachable replica: %w", session, blob.ErrNotFound)
	}
	section, err := m.manager.section(session)
	if err != nil {
		return nil, nil, err
	}
	if node == m.manager.self {
		rec, err := m.manager.openSection(session, section)
		if err != nil {
			return nil, nil, err
		}
		return clipOf(rec)
	}
	ctx, cancel := context.WithTimeout(ctx, openTimeout+stallTimeout)
	defer cancel()
	p, err := m.manager.dial(ctx, node)
	if err != nil {
		return nil, nil, err
	}
	defer p.close()
	b, err := p.requestAll(request{Type: requestClip, Session: session, Section: section}, maxClip)
	if err != nil {
		return nil, nil, err
	}
	return splitClip(b)
}

// clipOf extracts the clip from an open recording.
func clipOf(rec *recording.Recording) (init, segment []byte, err error) {
	runs := rec.Runs(media.Main)
	if len(runs) == 0 {
		return nil, nil, nil
	}
	run := runs[len(runs)/3]
	if !run.HasVideo {
		return nil, nil, nil
	}
	return rec.Clip(run, rec.Len(run)/3)
}

// joinClip encodes a clip as the init segment's length (32 bits, big-endian), the init segment and
// the segment. It returns nil if there is no segment.
func joinClip(init, segment []byte) ([]byte, error) {
	if segment == nil {
		return nil, nil
	}
	if 4+int64(len(init))+int64(len(segment)) > maxClip {
		return nil, errors.New("segment too large for thumbnail extraction")
	}
	b := binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(init)+len(segment)), uint32(len(init)))
	return append(append(b, init...), segment...), nil
}

// splitClip is the inverse of joinClip.
func splitClip(b []byte) (init, segment []byte, err error) {
	if len(b) == 0 {
		return nil, nil, nil
	}
	if len(b) < 4 {
		return nil, nil, errBadResponse
	}
	n := binary.BigEndian.Uint32(b)
	if b = b[4:]; n == 0 || uint64(n) >= uint64(len(b)) {
		return nil, nil, errBadResponse
	}
	return b[:n:n], b[n:], nil
}

// downloadResponse builds the response to a requestDownloadSize or requestClip request.
func downloadResponse(rec *recording.Recording, kind string) ([]byte, error) {
	if kind == requestDownloadSize {
		m, err := mainDownload(rec)
		if err != nil {
			return nil, err
		}
		return json.Marshal(m.Size())
	}
	init, segment, err := clipOf(rec)
	if err != nil {
		return nil, err
	}
	return joinClip(init, segment)
}
