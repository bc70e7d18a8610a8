package peer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

// follow tracks a stream that is requested or held on this node. It relays the stream from another
// node, unless this node is the ingest node.
type follow struct {
	relay *Relay
	id    media.LiveID
	ready chan struct{} // closed once the stream has a part
	first sync.Once     // closes ready
	done  chan struct{}
	turns *turns // limits concurrent fetches

	// Guarded by the relay's lock.
	touched time.Time
	held    bool     // set by Hold
	serves  []string // nodes that follow the stream through this one
	mine    bool     // this node is the ingest node
	fed     bool     // another node has supplied the stream since mine was last true
	source  string   // current or attempted upstream node
	hops    []string // nodes that the stream passes through; nil while disconnected
	waiting []string // nodes waiting for the stream to arrive here

	// Owned by the run goroutine.
	stream *live.Stream // nil until media first arrives
	gone   time.Time    // when the stream last had a source
	ended  time.Time    // when the stream was seen to end; zero while it runs
}

// Reasons to stop following a source.
var (
	errMine   = errors.New("this node is the stream's origin")
	errMoved  = errors.New("stream source moved to another node")
	errNone   = errors.New("stream not found on the node")
	errCircle = errors.New("relay loop detected")
)

func newFollow(r *Relay, id media.LiveID) *follow {
	return &follow{relay: r, id: id, ready: make(chan struct{}), done: make(chan struct{}), turns: newTurns(fetchAtOnce)}
}

// run follows the stream until it is no longer requested or has ended.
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
			pause = 0 // a working source was lost; another may be ready now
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

// asks tries the nodes in order until one supplies the stream, and relays from that node until the
// connection ends. It reports whether that lasted longer than the retry delay.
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

// set records whether this node is the ingest node, and clears the current source.
func (f *follow) set(mine bool) {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	f.mine, f.source, f.hops = mine, "", nil
	f.fed = f.fed && !mine
}

// leave removes the follow if it is idle, or its stream has ended or has no source. It reports
// whether it did.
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

// idle reports whether the stream is no longer requested, held or relayed to another node.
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

// remove deletes the follow from the relay and, if stream is set, drops its stream from the hub.
// The caller must hold the relay's lock.
func (f *follow) remove(stream bool) {
	delete(f.relay.follows, f.id)
	if stream && f.stream != nil {
		f.relay.Hub.Drop(f.stream)
	}
}

// opened returns the stream, creating it in the hub if necessary.
func (f *follow) opened() *live.Stream {
	s := f.relay.Hub.Open(f.id, media.Position{})
	f.stream = s
	return s
}

// tell closes f.ready if the stream has its first part.
func (f *follow) tell() {
	if f.stream.Window(media.Main) != nil {
		f.first.Do(func() { close(f.ready) })
	}
}

// path returns the nodes that are waiting for the stream, starting with this one. To prevent loops,
// a source must not get the stream from any of them.
func (f *follow) path(source string) ([]string, error) {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	if slices.Contains(f.waiting, source) || slices.Contains(f.serves, source) {
		return nil, errCircle
	}
	path := append([]string{f.relay.Self}, f.waiting...)
	return path[:min(len(path), mostHops)], nil
}

// asking records the upstream node. hops is nil until that node has accepted the request.
func (f *follow) asking(source string, hops []string) {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	f.source, f.hops = source, hops
	f.fed = f.fed || hops != nil
}

// watch cancels ctx when the stream should come from a different node or is no longer needed. It
// checks four times a second.
func (f *follow) watch(ctx context.Context, cancel context.CancelCauseFunc, source string) {
	best, _ := f.relay.Source(f.id)
	probe := time.Now()
	for range retry.Every(ctx, look) {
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

// betterAfter is the interval at which the preferred source is probed while a fallback is in use.
const betterAfter = 10 * time.Second
