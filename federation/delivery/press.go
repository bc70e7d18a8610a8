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
	// sheets is how much news is kept as messages: those of a video have 10 to 30 kB.
	sheets = 64
	// fresh is how long: what changes without being news, such as a picture of a channel, is told after that.
	fresh = 10 * time.Second
	// tries is how often something is made, if that fails, before everybody goes without it.
	tries = 10
	// soon is how long others wait for who makes it. It may take seconds, in which they would hold the places of who needs something else.
	soon = 50 * time.Millisecond
)

// errUnready says that somebody is making it, or that its stream is still starting.
var errUnready = errors.New("activities are still being rendered")

// press makes messages once for all who get the same ones. Safe for concurrent use.
type press struct {
	teller Teller
	log    *slog.Logger

	mu     sync.Mutex
	kept   map[edition]*sheet
	spoilt map[edition]int // how often it could not be made
}

// edition is what messages depend on, beside the facts.
type edition struct {
	seq int64
	new bool // for who does not know the subject
}

// sheet is there before it is ready.
type sheet struct {
	ready    chan struct{}
	at       time.Time
	lifetime time.Duration // guarded by press.mu
	messages []publish.Message
	err      error
}

// read waits for a sheet, but not for long.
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

// print gives the messages of a piece of news, for who does not know the subject or for who does. What could not be made is tried
// again when its sheet is old.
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

// spoil counts a failure; nil says that it was the last one.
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
