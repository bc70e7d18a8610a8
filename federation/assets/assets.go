// Package assets proxies images and captions from remote instances, so that those instances do not
// learn who is browsing this one.
//
// Files are cached in memory, within a limit. Concurrent requests for one file share a fetch, which
// runs on the first caller's goroutine. Only URLs that the caller supplies are fetched, and the
// content must be of the expected type.
package assets

import (
	"context"
	"errors"
	"hash/maphash"
	"math"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"shoal/internal/media/captions"
	"shoal/internal/network/fetch"
)

const (
	// maxBytes is the cache size, enough for a few hundred images. Browsers cache the images
	// indefinitely, so requests are rare.
	maxBytes = 8 << 20
	// maxFileSize limits one file. PeerTube's previews are up to 200 kB, which is also the size of
	// three hours of captions.
	maxFileSize = 1 << 20
	// entryOverhead is the approximate overhead of a cache entry in bytes.
	entryOverhead = 512
	// failureTTL is how long a failed fetch is cached.
	failureTTL = 5 * time.Minute
	// maxFetches limits concurrent fetches, and maxFetchesPerHost limits them per host, so that an
	// unresponsive host cannot block images from other hosts.
	maxFetches, maxFetchesPerHost = 8, 3
	// busyTTL replaces failureTTL if the fetch timed out while waiting for a free slot.
	busyTTL = 5 * time.Second
)

// ErrNone means that the file is unavailable or has an unsupported type.
var ErrNone = errors.New("remote file unavailable")

// fileClass describes an expected file type.
type fileClass struct {
	accept string
	ttl    time.Duration // cache lifetime; 0 for unlimited
	// validate returns an empty contentType if the body has the wrong type.
	validate func(body []byte) (data []byte, contentType string)
}

var (
	imageClass = &fileClass{accept: "image/jpeg, image/png, image/webp", validate: func(body []byte) ([]byte, string) {
		switch contentType := http.DetectContentType(body); contentType {
		case "image/jpeg", "image/png", "image/webp":
			return body, contentType
		}
		return nil, ""
	}}
	// Only captions expire. A changed image gets a new URL, but captions may be edited in place.
	captionClass = &fileClass{accept: "text/vtt", ttl: 10 * time.Minute, validate: func(body []byte) ([]byte, string) {
		if text, err := captions.ConvertLenient(body); err == nil && len(text) <= maxFileSize {
			return text, "text/vtt"
		}
		return nil, ""
	}}
)

// cacheKey identifies a cached file by its URL and class.
type cacheKey struct {
	url   string
	class *fileClass
}

// Client sends HTTP requests. fetch.Client implements it.
type Client interface {
	Do(ctx context.Context, r fetch.Request) (*fetch.Response, error)
}

// Assets fetches and caches remote files. It is safe for concurrent use.
type Assets struct {
	client    Client
	slots     chan struct{} // semaphore for all fetches
	seed      maphash.Seed
	hostSlots [64]chan struct{} // semaphores, indexed by a hash of the host

	mu          sync.Mutex
	cache       simplelru.LRUCache[cacheKey, *cachedFile]
	cachedBytes int
}

// cachedFile is a cache entry for a file or a failed fetch.
type cachedFile struct {
	cacheKey
	done        chan struct{} // closed when the other fields are set
	data        []byte
	contentType string
	expires     time.Time // zero for never
}

// New returns an Assets with an empty cache.
func New(c Client) *Assets {
	a := &Assets{client: c, slots: make(chan struct{}, maxFetches), seed: maphash.MakeSeed()}
	// The cache is bounded by bytes, not by entries. NewLRU fails only if the size is not positive.
	a.cache, _ = simplelru.NewLRU(math.MaxInt, func(_ cacheKey, c *cachedFile) { a.cachedBytes -= entryOverhead + len(c.data) })
	for i := range a.hostSlots {
		a.hostSlots[i] = make(chan struct{}, maxFetchesPerHost)
	}
	return a
}

// acquire waits up to fetch.DefaultTimeout for a slot to fetch url. On success the caller must call
// release.
func (a *Assets) acquire(url string) (release func(), ok bool) {
	timeout := time.NewTimer(fetch.DefaultTimeout)
	defer timeout.Stop()
	_, rest, _ := strings.Cut(url, "://")
	hostPort, _, _ := strings.Cut(rest, "/")
	hostSlots := a.hostSlots[maphash.String(a.seed, hostPort)%uint64(len(a.hostSlots))]
	select {
	case hostSlots <- struct{}{}:
	case <-timeout.C:
		return nil, false
	}
	select {
	case a.slots <- struct{}{}:
		return func() { <-a.slots; <-hostSlots }, true
	case <-timeout.C:
		<-hostSlots
		return nil, false
	}
}

// Picture returns the image at url and its type (image/jpeg, image/png or image/webp), or ErrNone.
// The bytes are shared and must not be modified.
func (a *Assets) Picture(ctx context.Context, url string) (data []byte, contentType string, err error) {
	return a.get(ctx, cacheKey{url, imageClass})
}

// Caption returns the captions at url, sanitized by captions.ConvertLenient, or ErrNone. The bytes
// are shared and must not be modified.
func (a *Assets) Caption(ctx context.Context, url string) ([]byte, error) {
	text, _, err := a.get(ctx, cacheKey{url, captionClass})
	return text, err
}

func (a *Assets) get(ctx context.Context, key cacheKey) (data []byte, contentType string, err error) {
	if key.url == "" {
		return nil, "", ErrNone
	}
	file, isFetcher := a.findOrAdd(key)
	if isFetcher {
		// The fetch continues if this caller is canceled, because other callers may be waiting for
		// the same file.
		a.fetch(context.WithoutCancel(ctx), file)
	}
	select {
	case <-ctx.Done():
		return nil, "", ctx.Err()
	case <-file.done:
	}
	if file.contentType == "" { // the fetch failed
		return nil, "", ErrNone
	}
	return file.data, file.contentType, nil
}

// findOrAdd returns the cache entry for key, creating it if needed. If isFetcher is true, the entry
// is new and the caller must fetch the file.
func (a *Assets) findOrAdd(key cacheKey) (file *cachedFile, isFetcher bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if file, ok := a.cache.Get(key); ok {
		if file.expires.IsZero() || time.Now().Before(file.expires) {
			return file, false
		}
		a.cache.Remove(key)
	}
	file = &cachedFile{cacheKey: key, done: make(chan struct{})}
	a.cache.Add(key, file)
	a.cachedBytes += entryOverhead
	return file, true
}

// fetch downloads and validates file.url, stores the result in file and evicts old entries.
func (a *Assets) fetch(ctx context.Context, file *cachedFile) {
	// A failure is cached too, and is marked by an empty content type.
	var data []byte
	var contentType string
	ttl := busyTTL // the entry's lifetime if no fetch slot becomes free
	if release, ok := a.acquire(file.url); ok {
		defer release()
		ttl = failureTTL // the lifetime if the download fails or the file is invalid
		if resp, err := a.client.Do(ctx, fetch.Request{URL: file.url, Accept: file.class.accept, Limit: maxFileSize}); err == nil {
			if data, contentType = file.class.validate(resp.Body); contentType != "" {
				ttl = file.class.ttl // the lifetime of a valid file
			}
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	file.data, file.contentType = data, contentType
	if ttl > 0 {
		file.expires = time.Now().Add(ttl)
	}
	close(file.done)
	// If the entry was evicted during the fetch, its data does not count toward the cache size.
	if cached, _ := a.cache.Peek(file.cacheKey); cached != file {
		return
	}
	a.cachedBytes += len(data)
	for a.cachedBytes > maxBytes {
		a.cache.RemoveOldest()
	}
}
