package delivery

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"shoal/federation/publish"
	"shoal/internal/catalog"
)

// To render a change log entry is to build the ActivityPub messages that announce it. The subject
// of an entry is the object that changed, such as a video. Many inboxes need the same messages, so
// they are rendered once and cached. There are two versions per entry: one for inboxes that already
// know the subject, and one for inboxes that do not.

const (
	// renderCacheSize is the number of cached renderings. A video's messages take 10 to 30 kB.
	renderCacheSize = 64
	// renderCacheTTL is the lifetime of a cached rendering. Some changes, such as a channel's new
	// avatar, create no change log entry for the video. The lifetime limits how long such changes
	// are missing from messages.
	renderCacheTTL = 10 * time.Second
	// maxRenderAttempts is how many times rendering may fail before the entry is skipped for all
	// inboxes.
	maxRenderAttempts = 10
	// renderWaitTimeout limits how long a worker waits for messages that another worker is
	// rendering. Rendering can take seconds, and a waiting worker occupies a delivery slot.
	renderWaitTimeout = 50 * time.Millisecond
)

// errNotReady means that another worker is rendering the messages or the stream is still starting.
var errNotReady = errors.New("activities are still being rendered")

// renderer renders and caches messages for all inboxes. It is safe for concurrent use.
type renderer struct {
	builder Teller
	log     *slog.Logger

	mu       sync.Mutex
	cache    map[renderKey]*rendering
	failures map[renderKey]int // number of rendering failures
}

// renderKey is the cache key of rendered messages.
type renderKey struct {
	seq          int64 // sequence number of the change log entry
	isNewToInbox bool  // for an inbox that does not know the subject
}

// rendering holds the cached messages for one renderKey. It is added to the cache before rendering
// starts, and ready is closed afterwards.
type rendering struct {
	ready     chan struct{}
	startedAt time.Time
	lifetime  time.Duration // guarded by renderer.mu
	messages  []publish.Message
	err       error
}

// wait returns the messages, or errNotReady if they are not ready within renderWaitTimeout of the
// start of rendering. It checks r.ready a second time, so that finished messages are returned even
// if the timeout has also expired.
func (r *rendering) wait(ctx context.Context) ([]publish.Message, error) {
	timeout := time.NewTimer(renderWaitTimeout - time.Since(r.startedAt))
	defer timeout.Stop()
	select {
	case <-r.ready:
	case <-timeout.C:
	case <-ctx.Done():
	}
	select {
	case <-r.ready:
		return r.messages, r.err
	default:
		return nil, errNotReady
	}
}

func newRenderer(o Options) *renderer {
	return &renderer{builder: o.Teller, log: o.Log, cache: map[renderKey]*rendering{}, failures: map[renderKey]int{}}
}

// render returns the messages for a change log entry. If isNewToInbox is true, it returns the
// messages for an inbox that does not know the subject yet. A failure is cached too, and is retried
// when the cached rendering expires.
func (r *renderer) render(ctx context.Context, change catalog.News, isNewToInbox bool) ([]publish.Message, error) {
	key := renderKey{change.Seq, isNewToInbox}
	r.mu.Lock()
	cached := r.cache[key]
	if cached != nil && time.Since(cached.startedAt) < cached.lifetime {
		r.mu.Unlock()
		return cached.wait(ctx)
	}
	if len(r.cache) >= renderCacheSize {
		clear(r.cache)
	}
	cached = &rendering{ready: make(chan struct{}), startedAt: time.Now(), lifetime: renderCacheTTL}
	r.cache[key] = cached
	r.mu.Unlock()

	// Tell takes an inbox's cursor (its position in the log), but only checks whether the cursor is
	// below change.Since, in which case the subject is new to the inbox. A made-up cursor therefore
	// selects the version: Since-1 for a new subject, and Since for a known one.
	cursor := change.Since
	if isNewToInbox {
		cursor--
	}
	cached.messages, cached.err = r.builder.Tell(ctx, change, cursor)
	if errors.Is(cached.err, publish.ErrStarting) {
		// The stream has too few segments to be announced. Cache that result only for pollInterval,
		// after which delivery checks for work again.
		cached.err = errNotReady
		r.mu.Lock()
		cached.lifetime = pollInterval
		r.mu.Unlock()
	} else if cached.err != nil && ctx.Err() == nil {
		cached.err = r.recordFailure(key, change, cached.err)
	}
	close(cached.ready)
	return cached.messages, cached.err
}

// recordFailure counts a rendering failure. It returns err, or nil once the entry is to be skipped.
func (r *renderer) recordFailure(key renderKey, n catalog.News, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.failures) >= renderCacheSize {
		clear(r.failures)
	}
	r.failures[key]++
	switch {
	case r.failures[key] < maxRenderAttempts:
		return err
	case r.failures[key] == maxRenderAttempts:
		r.log.Error("failed to render activity; video update not federated", "video", n.Video, "error", err)
	}
	return nil
}
