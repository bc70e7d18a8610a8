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

func newResponse(body []byte, kind string) *response {
	sum := sha256.Sum256(body)
	return &response{body, kind, `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`}
}

// send writes the feed. The private flag marks a personal feed, which shared caches must not store.
// Feeds may be cached for a minute, because apps poll often and many of them poll at the top of the
// hour.
func (a *response) send(w http.ResponseWriter, r *http.Request, private bool) {
	visibility := "public"
	if private {
		visibility = "private"
	}
	head := w.Header()
	head.Set("Content-Type", a.contentType)
	head.Set("Cache-Control", visibility+", max-age=60")
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("Etag", a.etag)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(a.body))
}

// maxCacheBytes is the size of the feed cache in bytes, enough for about fifty feeds.
const maxCacheBytes = 2 << 20

// feedCache caches the feeds rendered at one index of the replicated state.
type feedCache struct {
	mu    sync.Mutex
	index uint64
	size  int
	byURL map[string]*response
}

func (c *feedCache) get(index uint64, selfURL string) (*response, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.index != index {
		return nil, false
	}
	a, ok := c.byURL[selfURL]
	return a, ok
}

// put caches a feed. It empties the cache first if the index has advanced or the cache is full.
func (c *feedCache) put(index uint64, selfURL string, a *response) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if index < c.index || len(a.body) > maxCacheBytes {
		return
	}
	if index > c.index || c.byURL == nil || c.size+len(a.body) > maxCacheBytes {
		c.index, c.size, c.byURL = index, 0, map[string]*response{}
	}
	c.size += len(a.body)
	c.byURL[selfURL] = a
}
