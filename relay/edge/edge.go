package edge

import (
	"cmp"
	"context"
	"net/url"
	"path"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/network/fetch"
)

const (
	// viewerWaitTimeout limits how long a viewer's request waits. After that, the viewer is better
	// served by the origin instance. A player asks for a segment of 2 to 4 s a few seconds before
	// it needs it.
	viewerWaitTimeout = 8 * time.Second
	// fetchTimeout is the timeout of a fetch. It is longer than viewerWaitTimeout, so that a
	// struggling origin does not have to send the same data again for the next viewer.
	fetchTimeout = 20 * time.Second
	// idleTTL is how long unused data is cached. No live player lags further behind.
	idleTTL = 2 * time.Minute
	// redirectPeriod is how long this instance's viewers are sent to the origin after a fetch has
	// failed or a limit was reached.
	redirectPeriod = time.Minute

	maxHostBytes       = 32 << 20 // cached bytes per host: about 30 s of a live stream
	maxVideos          = 100      // videos cached at once; an evicted video is fetched again
	maxWaitingPerVideo = 500      // waiting requests per video
	maxWaiting         = 1000
)

// Video is a mirrored remote video.
type Video struct {
	// Playlist is the URL of its multivariant playlist. All its files are in the same directory.
	Playlist string
	Live     bool
	// Since identifies the start of the broadcast. It distinguishes successive broadcasts with the
	// same ID, which may reuse file names.
	Since int64
}

// Client makes HTTP requests. fetch.Client implements it.
type Client interface {
	Do(ctx context.Context, r fetch.Request) (*fetch.Response, error)
}

// Options configures an Edge.
type Options struct {
	// Video returns the mirrored video with a UUID, if there is one. It is called for every request
	// and should answer from memory.
	Video   func(uuid string) (Video, bool)
	Client  Client
	Metrics prometheus.Registerer
	// Cache may be shared with a Proxy. If it is nil, the Edge creates a private cache of
	// MaxCacheSize bytes.
	Cache *Cache
}

// Edge serves mirrored videos of remote instances. It is safe for concurrent use.
type Edge struct {
	*store
	opts    Options
	metrics *metrics

	// Guarded by mu.
	videos          map[string]*video // by UUID
	waitingRequests int
}

// video is the state of one video. Its mutable fields are guarded by Cache.mu.
type video struct {
	Video
	playlistURL     *url.URL
	playlists       []string // names of its media playlists; the slice is replaced, never modified
	files           fileSet  // the media files that its playlists list
	waitingRequests int
	lastUsed        time.Time // when it was last requested or read
	failedAt        time.Time // when a fetch last failed or a limit was reached
}

// masterName returns the name of the multivariant playlist.
func (v *video) masterName() string { return path.Base(v.playlistURL.Path) }

func (v *video) key(b block) cacheKey { return cacheKey{v, v.playlistURL.Host, b} }

func (v *video) blockSize() int64 {
	if v.Live {
		return liveBlockSize
	}
	return blockSize
}

// New returns an Edge and registers its metrics.
func New(o Options) (*Edge, error) {
	e := &Edge{opts: o, videos: map[string]*video{}}
	e.store = newStore(cmp.Or(o.Cache, NewCache(MaxCacheSize)), maxHostBytes, idleTTL, e.dropUnused)
	var err error
	if e.metrics, err = newMetrics(o.Metrics, e.CachedBytes); err != nil {
		e.Close()
		return nil, err
	}
	return e, nil
}

// Close cancels all fetches and waits for them. Waiting requests fail.
func (e *Edge) Close() { e.close() }

// CachedBytes returns the memory used by cached files of mirrored videos.
func (e *Edge) CachedBytes() (total int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, n := range e.bytesByHost {
		total += n
	}
	return total
}

// Path returns the local path of a video's playlist, for this instance's viewers. It returns "" if
// the video is not mirrored or should be played from its origin for now.
func (e *Edge) Path(uuid string) string {
	current, ok := e.opts.Video(uuid)
	if !ok {
		return ""
	}
	playlistURL, err := url.Parse(current.Playlist)
	if err != nil {
		return ""
	}
	if !fileNamePattern.MatchString(path.Base(playlistURL.Path)) {
		return ""
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if v := e.videos[uuid]; v != nil && !v.failedAt.IsZero() && time.Since(v.failedAt) < redirectPeriod {
		return ""
	}
	return Prefix + uuid + "/" + path.Base(playlistURL.Path)
}

// video returns the state of a mirrored video, and marks the video as used. It creates a new state
// if there is none, or if the video's URL or broadcast has changed. If maxVideos are cached
// already, that evicts the least recently used video.
func (e *Edge) video(uuid string) (*video, *failure) {
	current, ok := e.opts.Video(uuid)
	if !ok {
		return nil, errNotFound
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	v := e.videos[uuid]
	if v == nil || v.Video != current {
		playlistURL, err := url.Parse(current.Playlist)
		if err != nil {
			return nil, errNotFound
		}
		if playlistURL.Host == "" {
			return nil, errNotFound
		}
		playlistURL.RawQuery, playlistURL.Fragment = "", ""
		e.drop(uuid) // anything cached under this UUID is from an earlier broadcast or URL
		if len(e.videos) >= maxVideos && !e.dropOldest() {
			return nil, errOverloaded
		}
		v = &video{Video: current, playlistURL: playlistURL, files: fileSet{}}
		e.videos[uuid] = v
	}
	v.lastUsed = time.Now()
	return v, nil
}

// drop forgets a video and its blocks. The caller holds e.mu.
func (e *Edge) drop(uuid string) {
	for key, cached := range e.entries {
		if key.source == e.videos[uuid] {
			cached.remove()
		}
	}
	delete(e.videos, uuid)
}

// dropOldest drops the least recently requested video that has no waiting requests. It returns
// false if there is none. The caller holds e.mu.
func (e *Edge) dropOldest() bool {
	oldest := ""
	for uuid, v := range e.videos {
		if v.waitingRequests == 0 && (oldest == "" || v.lastUsed.Before(e.videos[oldest].lastUsed)) {
			oldest = uuid
		}
	}
	e.drop(oldest) // does nothing if no video was found
	return oldest != ""
}

// dropUnused drops the videos that have not been requested for idleTTL.
func (e *Edge) dropUnused() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for uuid, v := range e.videos {
		if time.Since(v.lastUsed) >= idleTTL {
			e.drop(uuid)
		}
	}
}

// acquireSlot reserves a slot for a waiting request. If it succeeds, the caller must call
// releaseSlot. If it fails, Path sends the video's new viewers to the origin for redirectPeriod.
func (e *Edge) acquireSlot(v *video) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if v.waitingRequests >= maxWaitingPerVideo || e.waitingRequests >= maxWaiting {
		v.failedAt = time.Now()
		return false
	}
	v.waitingRequests++
	e.waitingRequests++
	return true
}

func (e *Edge) releaseSlot(v *video) {
	e.mu.Lock()
	defer e.mu.Unlock()
	v.waitingRequests--
	e.waitingRequests--
}
