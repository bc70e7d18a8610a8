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

const (
	// sheets is the number of cached renderings. A video's messages take 10 to 30 kB.
	sheets = 64
	// fresh is the cache lifetime. It limits how long changes that create no news entry, such as a
	// channel's avatar, are missing from messages.
	fresh = 10 * time.Second
	// tries is how many times rendering may fail before the entry is skipped for all inboxes.
	tries = 10
	// soon limits how long a worker waits for messages that another worker is rendering. Rendering
	// can take seconds, and a waiting worker occupies a delivery slot.
	soon = 50 * time.Millisecond
)

// errUnready means that another worker is rendering the messages or the stream is still starting.
var errUnready = errors.New("activities are still being rendered")

// press renders and caches messages for all inboxes. It is safe for concurrent use.
type press struct {
	teller Teller
	log    *slog.Logger

	mu     sync.Mutex
	kept   map[edition]*sheet
	spoilt map[edition]int // number of rendering failures
}

// edition is the cache key of rendered messages.
type edition struct {
	seq int64
	new bool // for an inbox that does not know the subject
}

// sheet is a cache entry. It is added before rendering starts, and ready is closed afterwards.
type sheet struct {
	ready    chan struct{}
	at       time.Time
	lifetime time.Duration // guarded by press.mu
	messages []publish.Message
	err      error
}

// read returns the messages, or errUnready if they are not ready within soon of the start of
// rendering.
func (s *sheet) read(ctx context.Context) ([]publish.Message, error) {
	late := time.NewTimer(soon - time.Since(s.at))
	defer late.Stop()
	select {
	case <-s.ready:
	case <-late.C:
	case <-ctx.Done():
	}
	select {
	case <-s.ready:
		return s.messages, s.err
	default:
		return nil, errUnready
	}
}

func newPress(o Options) *press {
	return &press{teller: o.Teller, log: o.Log, kept: map[edition]*sheet{}, spoilt: map[edition]int{}}
}

// print returns the messages for a news entry. unknown selects those for an inbox that does not
// know the subject. A failure is cached too, and is retried when the cache entry expires.
func (p *press) print(ctx context.Context, n catalog.News, unknown bool) ([]publish.Message, error) {
	e := edition{n.Seq, unknown}
	p.mu.Lock()
	s := p.kept[e]
	if s != nil && time.Since(s.at) < s.lifetime {
		p.mu.Unlock()
		return s.read(ctx)
	}
	if len(p.kept) >= sheets {
		clear(p.kept)
	}
	s = &sheet{ready: make(chan struct{}), at: time.Now(), lifetime: fresh}
	p.kept[e] = s
	p.mu.Unlock()

	cursor := n.Since
	if unknown {
		cursor--
	}
	s.messages, s.err = p.teller.Tell(ctx, n, cursor)
	if errors.Is(s.err, publish.ErrStarting) {
		s.err = errUnready
		p.mu.Lock()
		s.lifetime = beat
		p.mu.Unlock()
	} else if s.err != nil && ctx.Err() == nil {
		s.err = p.spoil(e, n, s.err)
	}
	close(s.ready)
	return s.messages, s.err
}

// spoil counts a rendering failure. It returns err, or nil once the entry is to be skipped.
func (p *press) spoil(e edition, n catalog.News, err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.spoilt) >= sheets {
		clear(p.spoilt)
	}
	p.spoilt[e]++
	switch {
	case p.spoilt[e] < tries:
		return err
	case p.spoilt[e] == tries:
		p.log.Error("failed to render activity; video update not federated", "video", n.Video, "error", err)
	}
	return nil
}
