package fetch

import (
	"context"
	"sync"
)

// gates limits the concurrent requests to each host to width.
type gates struct {
	width int

	mu    sync.Mutex
	hosts map[string]*gate
}

// gate is one host's semaphore. It exists while a request holds or awaits it.
type gate struct {
	places chan struct{}
	users  int
}

// enter waits for a slot for host. On success the caller must call leave.
func (g *gates) enter(ctx context.Context, host string) (leave func(), _ error) {
	g.mu.Lock()
	h := g.hosts[host]
	if h == nil {
		if g.hosts == nil {
			g.hosts = map[string]*gate{}
		}
		h = &gate{places: make(chan struct{}, g.width)}
		g.hosts[host] = h
	}
	h.users++
	g.mu.Unlock()
	select {
	case h.places <- struct{}{}:
		return func() { <-h.places; g.forget(host, h) }, nil
	case <-ctx.Done():
		g.forget(host, h)
		return nil, context.Cause(ctx)
	}
}

func (g *gates) forget(host string, h *gate) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if h.users--; h.users == 0 {
		delete(g.hosts, host)
	}
}
