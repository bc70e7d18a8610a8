package main

import (
	"context"
	"sync"
	"time"

	"shoal/internal/simulate/viewer"
)

// observerGroup is a set of viewers of one stream, one per node.
type observerGroup struct {
	observers []*partObserver

	running sync.WaitGroup
	cancel  context.CancelFunc
}

// end stops the viewers and waits for them. It is idempotent.
func (g *observerGroup) end() {
	g.cancel()
	g.running.Wait()
}

// reset starts a new measurement.
func (g *observerGroup) reset() {
	for _, o := range g.observers {
		o.reset(time.Now())
	}
}

// observeParts waits until the stream is playable on each node, and starts one viewer on each.
func (b *bench) observeParts(ctx context.Context, l live, nodes ...*node) (*observerGroup, error) {
	awaitCtx, cancelWait := context.WithTimeout(ctx, nodeTimeout)
	defer cancelWait()
	for _, n := range nodes {
		if _, err := viewer.WaitForMedia(awaitCtx, n.http, l.playlist()); err != nil {
			return nil, err
		}
	}
	watchCtx, cancel := context.WithCancel(ctx)
	group, counts := &observerGroup{cancel: cancel}, &viewer.Counters{}
	counts.On()
	for _, n := range nodes {
		o := &partObserver{}
		v, err := viewer.New(watchCtx, viewer.Options{Addr: n.http, Playlist: l.playlist(), OnBody: o.record}, counts)
		if err != nil {
			group.end()
			return nil, err
		}
		group.observers = append(group.observers, o)
		group.running.Go(func() { v.Run(watchCtx) })
	}
	return group, nil
}
