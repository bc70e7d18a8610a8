// Package assets owns copies of other instances' pictures and captions, so that this node's pages load them from it: nobody
// elsewhere learns who looks at a list.
//
// The copies are in memory, and bounded. It starts no goroutine: who asks first fetches, whoever else asks for the same waits for
// that. It never fetches anything that the caller does not name, and never takes a file for what it is not.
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
	// maxBytes is what all copies take: some hundred pictures. Browsers keep theirs for ever, so that these are asked for seldom.
	maxBytes = 8 << 20
	// maxFile bounds one. PeerTube's previews have up to 200 kB, and so have the captions of three hours.
	maxFile = 1 << 20
	// entry is what a copy takes beside its bytes, about.
	entry = 512
	// failed is how long it is remembered that there was no file.
	failed = 5 * time.Minute
	// atOnce is how many are fetched at once, and ofHost how many of those from one host: one that does not answer must not keep others'
	// pictures away.
	atOnce, ofHost = 8, 3
	// busy is how long it is remembered that there was no turn for a file.
	busy = 5 * time.Second
)

// ErrNone says that there is no file, or none that is shown.
var ErrNone = errors.New("remote file unavailable")

// class is what a file is wanted as.
type class struct {
	accept string
	life   time.Duration                                // of a copy; 0 for ever
	read   func(body []byte) (data []byte, kind string) // gives no kind if the file is something else
}

var (
	picture = &class{accept: "image/jpeg, image/png, image/webp", read: func(body []byte) ([]byte, string) {
		switch kind := http.DetectContentType(body); kind {
		case "image/jpeg", "image/png", "image/webp":
			return body, kind
		}
		return nil, ""
	}}
	// Another picture has another address; captions may be corrected at theirs.
	caption = &class{accept: "text/vtt", life: 10 * time.Minute, read: func(body []byte) ([]byte, string) {
		if text, err := captions.Clean(body); err == nil && len(text) <= maxFile {
			return text, "text/vtt"
		}
		return nil, ""
	}}
)

// name is what a copy is known by.
type name struct {
	url   string
	class *class
}

// Client makes requests. fetch.Client is one.
type Client interface {
	Do(ctx context.Context, r fetch.Request) (*fetch.Response, error)
}

// Assets fetches files and keeps copies. Safe for concurrent use.
type Assets struct {
	client Client
	slots  chan struct{}
	seed   maphash.Seed
	hosts  [64]chan struct{} // places for hosts, by a sum of their names

	mu    sync.Mutex
	known *simplelru.LRU[name, *copied]
	bytes int
}

// copied is a file, or the lack of one.
type copied struct {
	name
	done  chan struct{} // closed when the rest is there
	data  []byte
	kind  string
	until time.Time // zero for ever
}

// New makes an Assets without any.
func New(c Client) *Assets {
	a := &Assets{client: c, slots: make(chan struct{}, atOnce), seed: maphash.MakeSeed()}
	// The cache is bounded by bytes, not by entries. NewLRU fails only if the size is not positive.
	a.known, _ = simplelru.NewLRU(math.MaxInt, func(_ name, c *copied) { a.bytes -= entry + len(c.data) })
	for i := range a.hosts {
		a.hosts[i] = make(chan struct{}, ofHost)
	}
	return a
}

// enter waits for a turn with the host of a URL, but not for ever. Whoever got one calls leave.
func (a *Assets) enter(url string) (leave func(), ok bool) {
	late := time.NewTimer(fetch.Timeout)
	defer late.Stop()
	_, rest, _ := strings.Cut(url, "://")
	authority, _, _ := strings.Cut(rest, "/")
	host := a.hosts[maphash.String(a.seed, authority)%uint64(len(a.hosts))]
	select {
	case host <- struct{}{}:
	case <-late.C:
		return nil, false
	}
	select {
	case a.slots <- struct{}{}:
		return func() { <-a.slots; <-host }, true
	case <-late.C:
		<-host
		return nil, false
	}
}

// Picture gives the picture at a URL, and its type: image/jpeg, image/png or image/webp. The bytes are shared. ErrNone.
func (a *Assets) Picture(ctx context.Context, url string) (data []byte, kind string, err error) {
	return a.get(ctx, name{url, picture})
}

// Caption gives the captions at a URL, as captions.Clean does. The bytes are shared. ErrNone.
func (a *Assets) Caption(ctx context.Context, url string) ([]byte, error) {
	text, _, err := a.get(ctx, name{url, caption})
	return text, err
}

func (a *Assets) get(ctx context.Context, n name) (data []byte, kind string, err error) {
	if n.url == "" {
		return nil, "", ErrNone
	}
	c, mine := a.find(n)
	if mine {
		a.fetch(context.WithoutCancel(ctx), c) // others wait for it, too
	}
	select {
	case <-ctx.Done():
		return nil, "", ctx.Err()
	case <-c.done:
	}
	if c.kind == "" {
		return nil, "", ErrNone
	}
	return c.data, c.kind, nil
}

// find gives what is known of a file; mine says that the caller is to fetch it.
func (a *Assets) find(n name) (c *copied, mine bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if c, ok := a.known.Get(n); ok {
		if c.until.IsZero() || time.Now().Before(c.until) {
			return c, false
		}
		a.known.Remove(n)
	}
	c = &copied{name: n, done: make(chan struct{})}
	a.known.Add(n, c)
	a.bytes += entry
	return c, true
}

func (a *Assets) fetch(ctx context.Context, c *copied) {
	data, kind, life := []byte(nil), "", busy
	if leave, ok := a.enter(c.url); ok {
		defer leave()
		life = failed
		if answer, err := a.client.Do(ctx, fetch.Request{URL: c.url, Accept: c.class.accept, Limit: maxFile}); err == nil {
			if data, kind = c.class.read(answer.Body); kind != "" {
				life = c.class.life
			}
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	c.data, c.kind = data, kind
	if life > 0 {
		c.until = time.Now().Add(life)
	}
	close(c.done)
	if cached, _ := a.known.Peek(c.name); cached != c {
		return
	}
	a.bytes += len(data)
	for a.bytes > maxBytes {
		a.known.RemoveOldest()
	}
}
