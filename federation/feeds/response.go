package feeds

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"sync"
	"time"
)

// response is a rendered feed.
type response struct {
	body              []byte
	contentType, etag string
}

func newResponse(body []byte, contentType string) *response {
	sum := sha256.Sum256(body)
	etag := `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`
	return &response{body, contentType, etag}
}

// send writes the feed. The private flag marks a personal feed, which shared caches must not store.
// Feeds may be cached for a minute, because apps poll often and many of them poll at the top of the
// hour.
func (resp *response) send(w http.ResponseWriter, r *http.Request, private bool) {
	visibility := "public"
	if private {
		visibility = "private"
	}
	header := w.Header()
	header.Set("Content-Type", resp.contentType)
	header.Set("Cache-Control", visibility+", max-age=60")
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Etag", resp.etag)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(resp.body))
}

// maxCacheBytes is the size of the feed cache in bytes, enough for about fifty feeds.
const maxCacheBytes = 2 << 20

// maxCacheAge limits how long feeds are cached, because media can disappear and return without a
// change to the replicated state.
const maxCacheAge = time.Minute

// feedCache caches the feeds rendered at one index of the replicated state.
type feedCache struct {
	mu    sync.Mutex
	index uint64
	since time.Time // when the cache was last emptied
	size  int
	byURL map[string]*response
}

// get returns a cached feed. The index argument is the current Raft log index of the replicated
// state. It advances with every change, so a feed that was rendered at another index may be
// outdated.
func (c *feedCache) get(index uint64, selfURL string) (*response, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.index != index || time.Since(c.since) > maxCacheAge {
		return nil, false
	}
	resp, ok := c.byURL[selfURL]
	return resp, ok
}

// put caches a feed. It empties the cache first if the index has advanced or the cache is full or
// has expired.
func (c *feedCache) put(index uint64, selfURL string, resp *response) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// Do not cache a feed that was rendered from an older state, or that could never fit.
	if index < c.index || len(resp.body) > maxCacheBytes {
		return
	}
	if index > c.index || time.Since(c.since) > maxCacheAge || c.size+len(resp.body) > maxCacheBytes {
		c.index, c.since, c.size, c.byURL = index, time.Now(), 0, map[string]*response{}
	}
	c.size += len(resp.body)
	c.byURL[selfURL] = resp
}
