package feeds

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"sync"
	"time"
)

// answer is a rendered feed.
type answer struct {
	body       []byte
	kind, etag string
}

func newAnswer(body []byte, kind string) *answer {
	sum := sha256.Sum256(body)
	return &answer{body, kind, `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`}
}

// send writes the feed. own marks a personal feed, which shared caches must not store. Feeds may be
// cached for a minute, because apps poll often and many do so on the hour.
func (a *answer) send(w http.ResponseWriter, r *http.Request, own bool) {
	whose := "public"
	if own {
		whose = "private"
	}
	head := w.Header()
	head.Set("Content-Type", a.kind)
	head.Set("Cache-Control", whose+", max-age=60")
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("Etag", a.etag)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(a.body))
}

// mostKept is the size of the feed cache in bytes, enough for about fifty feeds.
const mostKept = 2 << 20

// shelf caches the feeds rendered at one index of the replicated state.
type shelf struct {
	mu    sync.Mutex
	index uint64
	size  int
	all   map[string]*answer
}

func (s *shelf) get(index uint64, self string) (*answer, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.index != index {
		return nil, false
	}
	a, ok := s.all[self]
	return a, ok
}

// put caches a feed. It empties the cache first if the index has advanced or the cache is full.
func (s *shelf) put(index uint64, self string, a *answer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if index < s.index || len(a.body) > mostKept {
		return
	}
	if index > s.index || s.all == nil || s.size+len(a.body) > mostKept {
		s.index, s.size, s.all = index, 0, map[string]*answer{}
	}
	s.size += len(a.body)
	s.all[self] = a
}
