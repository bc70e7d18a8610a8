package peer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// follow is a live that somebody asks for here, or that this node holds: it is taken from another node, unless this one feeds
// it.
type follow struct {
	relay *Relay
	id    media.LiveID
	ready chan struct{} // closed when there is a part
	first sync.Once     // closes ready
	done  chan struct{}
	turns *turns // of fetches

	// Guarded by the relay's lock.
	touched time.Time
	held    bool     // by Hold
	serves  []string // followers that take it from here
	mine    bool     // this node feeds it
	fed     bool     // another node has, since
	source  string   // node that it is taken from, or asked for now
	hops    []string // over which it comes; nil while it does not
	waiting []string // nodes that wait for it to come here

	// Of run's goroutine.
	stream *live.Stream // that it feeds; nil before the first
	gone   time.Time    // since when nothing has come
	ended  time.Time    // when it was seen to have ended; zero if it goes on
}

// Reasons to let go of a source.
var (
	errMine   = errors.New("this node is the stream's origin")
	errMoved  = errors.New("stream source moved to another node")
	errNone   = errors.New("stream not found on the node")
	errCircle = errors.New("relay loop detected")
)

func newFollow(r *Relay, id media.LiveID) *follow {
	return &follow{relay: r, id: id, ready: make(chan struct{}), done: make(chan struct{}), turns: newTurns(fetchAtOnce)}
}

// run follows until nobody asks any more, or the live is over.
func (f *follow) run() {
	defer close(f.done)
	r := f.relay
	f.gone = time.Now()
	for r.stopping.Err() == nil {
		nodes, mine := r.sources(f.id)
		f.set(mine)
		pause := again
		if mine {
			f.gone, f.ended, pause = time.Now(), time.Time{}, look
		} else if f.asks(nodes) {
			pause = 0 // it came from one of them: another one may have it at once
		} else if len(nodes) == 0 {
			pause = look
		}
		if f.leave() {
			return
		}
		select {
		case <-time.After(pause):
		case <-r.stopping.Done():
		}
	}
	f.forget(false)
}

// asks asks nodes in turn; true when the live came from one for a while.
func (f *follow) asks(nodes []string) (came bool) {
	for _, n := range nodes {
		began := time.Now()
		got, err := f.take(n)
		if !errors.Is(err, errNone) {
			f.relay.Log.Debug("stopped relaying stream from node", "live", f.id, "node", n, "error", err)
		}
		if got {
			f.gone = time.Now()
			f.relay.metrics.restarts.Inc()
			return time.Since(began) > again
		}
		if f.relay.stopping.Err() != nil || errors.Is(err, errMine) || errors.Is(err, errMoved) {
			return false
		}
	}
	return false
}

// set takes note of who feeds the live, while it is not taken from anybody.
func (f *follow) set(mine bool) {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	f.mine, f.source, f.hops = mine, "", nil
	f.fed = f.fed && !mine
}

// leave ends it, if it is time to: true if so.
func (f *follow) leave() bool {
	now := time.Now()
	if f.stream != nil && f.stream.Info().Ended {
		if f.ended.IsZero() {
			f.ended = now
		}
	} else {
		f.ended = time.Time{}
	}
	over := !f.ended.IsZero() && now.Sub(f.ended) > linger || now.Sub(f.gone) > linger
	never := f.stream == nil && now.Sub(f.gone) > patience
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	idle := !f.held && len(f.serves) == 0 && now.Sub(f.touched) > lapse
	if !idle && !(!f.held && (over || never) && !f.mine) {
		return false
	}
	f.remove(!f.mine)
	return true
}

// idle says whether nobody asks for the live any more.
func (f *follow) idle() bool {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	return !f.held && len(f.serves) == 0 && time.Since(f.touched) > lapse
}

func (f *follow) isHeld() bool {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	return f.held
}

func (f *follow) forget(stream bool) {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	f.remove(stream)
}

// remove takes it out of the relay's, and with stream the stream out of the hub. The caller has the lock.
func (f *follow) remove(stream bool) {
	delete(f.relay.follows, f.id)
	if stream && f.stream != nil {
		f.relay.Hub.Drop(f.stream)
	}
}

// opened makes the stream known, once there is one.
func (f *follow) opened() *live.Stream {
	s := f.relay.Hub.Open(f.id, media.Position{})
	f.stream = s
	return s
}

// tell wakes who waits for the first part.
func (f *follow) tell() {
	if f.stream.Window(media.Main) != nil {
		f.first.Do(func() { close(f.ready) })
	}
}

// path is who waits for the live, this node first: no source may take it from one of them.
func (f *follow) path(source string) ([]string, error) {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	if slices.Contains(f.waiting, source) || slices.Contains(f.serves, source) {
		return nil, errCircle
	}
	path := append([]string{f.relay.Self}, f.waiting...)
	return path[:min(len(path), mostHops)], nil
}

// asking takes note of the source that is asked, or that the live comes from by then.
func (f *follow) asking(source string, hops []string) {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	f.source, f.hops = source, hops
	f.fed = f.fed || hops != nil
}

// watch ends a context when the live is to be taken from another node, or from none: it looks four times a second.
func (f *follow) watch(ctx context.Context, cancel context.CancelCauseFunc, source string) {
	best, _ := f.relay.Source(f.id)
	tick := time.NewTicker(look)
	defer tick.Stop()
	probe := time.Now()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		now, ok := f.relay.Source(f.id)
		switch {
		case ok && now == f.relay.Self:
			cancel(errMine)
		case ok && now != best && now != source, f.idle():
			cancel(errMoved)
		case ok && now != source && time.Since(probe) > betterAfter:
			if probe = time.Now(); f.offered(ctx, now) {
				cancel(errMoved)
			}
		}
	}
}

// betterAfter is how often it is asked whether the best source has the live by now, while another one is taken.
const betterAfter = 10 * time.Second
