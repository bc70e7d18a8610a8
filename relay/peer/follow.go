package peer

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

// To follow a stream is to receive it from another node, the source. The ingest node is the node
// that receives the stream from the encoder. Followers are the nodes that in turn get the stream
// from this node. A stream is "held" if this node is its standby, and must keep following it even
// without viewers.

// followedStream tracks a stream that is requested or held on this node. It relays the stream from
// another node, unless this node is the ingest node.
type followedStream struct {
	relay      *Relay
	id         media.LiveID
	ready      chan struct{}      // closed once the stream has a part
	readyOnce  sync.Once          // closes ready
	done       chan struct{}      // closed when run returns
	fetchSlots *prioritySemaphore // limits concurrent fetches

	// Guarded by the relay's lock.
	lastUsed          time.Time
	held              bool                               // set by Relay.Hold
	followers         []string                           // nodes that follow the stream through this one
	isIngest          bool                               // this node is the ingest node
	supplied          bool                               // another node has supplied the stream since isIngest was last true
	source            string                             // current or attempted upstream node
	hops              []string                           // nodes that the stream passes through; nil while disconnected
	waiting           []string                           // nodes waiting for the stream to arrive here
	faultsByRendition map[media.RenditionID]parentFaults // see allowFault

	// playout is nil without a safety delay. Only the run goroutine sets it, under the relay's lock.
	playout *playout

	// Owned by the run goroutine.
	stream         *live.Stream // nil until media first arrives
	lastSourceAt   time.Time    // when the stream last had a source
	timedOutSource string       // the source that has just timed out, which is tried last
	endedAt        time.Time    // when the stream was seen to end; zero while it runs
}

// Reasons to stop following a source.
var (
	errIsIngest   = errors.New("this node is the stream's origin")
	errMoved      = errors.New("stream source moved to another node")
	errNotFound   = errors.New("stream not found on the node")
	errSuperseded = errors.New("a better carrier is available")
	errLoop       = errors.New("relay loop detected")
)

func newFollowedStream(r *Relay, id media.LiveID) *followedStream {
	return &followedStream{
		relay: r, id: id, ready: make(chan struct{}), done: make(chan struct{}),
		fetchSlots: newPrioritySemaphore(maxConcurrentFetches), faultsByRendition: map[media.RenditionID]parentFaults{},
	}
}

// run follows the stream until it is no longer requested or has ended.
func (f *followedStream) run() {
	defer close(f.done)
	defer f.setPlayout(nil)
	r := f.relay
	f.lastSourceAt = time.Now()
	for r.stopping.Err() == nil {
		nodes, isIngest := r.sources(f.id)
		f.resetSource(isIngest)
		pause := retryDelay
		if isIngest {
			f.setPlayout(nil)
			f.lastSourceAt, f.endedAt = time.Now(), time.Time{}
			pause = sourceCheckInterval
		} else if f.trySources(nodes) {
			pause = 0 // a working source was lost; another may be ready now
		} else if len(nodes) == 0 {
			pause = sourceCheckInterval
		}
		if f.removeIfDone() {
			return
		}
		select {
		case <-time.After(pause):
		case <-r.stopping.Done():
		}
	}
	f.unregister()
}

// trySources tries the nodes in order until one supplies the stream, and relays from that node
// until the connection ends. It reports whether a node supplied the stream for longer than
// retryDelay.
func (f *followedStream) trySources(nodes []string) (lasted bool) {
	// Move the source that has just timed out to the end of the list.
	if i := slices.Index(nodes, f.timedOutSource); i >= 0 {
		nodes = append(slices.Delete(nodes, i, i+1), f.timedOutSource)
	}
	f.timedOutSource = ""
	for _, n := range nodes {
		start := time.Now()
		received, err := f.relayWithDelay(n)
		if !errors.Is(err, errNotFound) {
			f.relay.Log.Debug("stopped relaying stream from node", "live", f.id, "node", n, "error", err)
		}
		if received {
			if errors.Is(err, os.ErrDeadlineExceeded) {
				f.timedOutSource = n
			}
			f.lastSourceAt = time.Now()
			f.relay.metrics.restarts.Inc()
			return time.Since(start) > retryDelay
		}
		if f.relay.stopping.Err() != nil || errors.Is(err, errIsIngest) || errors.Is(err, errMoved) {
			return false
		}
	}
	return false
}

// resetSource records whether this node is the ingest node, and clears the current source.
func (f *followedStream) resetSource(isIngest bool) {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	f.isIngest, f.source, f.hops = isIngest, "", nil
	f.supplied = f.supplied && !isIngest
}

// removeIfDone removes f from the relay if the stream is idle, has ended or has no source. It
// reports whether f was removed.
func (f *followedStream) removeIfDone() bool {
	now := time.Now()
	if f.stream != nil && f.stream.Info().Ended {
		if f.endedAt.IsZero() {
			f.endedAt = now
		}
	} else {
		f.endedAt = time.Time{}
	}
	// A stream expires lingerTimeout after it has ended, or after it last had a source.
	endedLongAgo := !f.endedAt.IsZero() && now.Sub(f.endedAt) > lingerTimeout
	expired := endedLongAgo || now.Sub(f.lastSourceAt) > lingerTimeout
	neverStarted := f.stream == nil && now.Sub(f.lastSourceAt) > setupTimeout
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	idle := !f.held && len(f.followers) == 0 && now.Sub(f.lastUsed) > idleTimeout
	// Keep f unless it is idle, or it is a relayed stream that is not held and has either expired
	// or never started.
	abandoned := !f.held && (expired || neverStarted) && !f.isIngest
	if !idle && !abandoned {
		return false
	}
	delete(f.relay.follows, f.id)
	if f.stream != nil {
		f.relay.Hub.Drop(f.stream) // the hub keeps it if this node has become the ingest node
	}
	return true
}

// isIdle reports whether the stream is no longer requested, held or relayed to another node.
func (f *followedStream) isIdle() bool {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	return !f.held && len(f.followers) == 0 && time.Since(f.lastUsed) > idleTimeout
}

func (f *followedStream) isHeld() bool {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	return f.held
}

// unregister removes f from a relay that is closing. It leaves the hub as it is.
func (f *followedStream) unregister() {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	delete(f.relay.follows, f.id)
}

// ensureStream returns the stream, creating it in the hub if necessary.
func (f *followedStream) ensureStream() *live.Stream {
	s := f.relay.Hub.Open(f.id, media.Position{})
	f.stream = s
	return s
}

// signalReady closes f.ready if the stream has its first part.
func (f *followedStream) signalReady() {
	if f.stream.Window(media.Main) != nil {
		f.readyOnce.Do(func() { close(f.ready) })
	}
}

// waitingNodes returns the nodes that are waiting for the stream, starting with this one. The list
// is sent to the source, which must not get the stream from any listed node. waitingNodes returns
// errLoop if the source itself depends on this node for the stream.
func (f *followedStream) waitingNodes(source string) ([]string, error) {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	if slices.Contains(f.waiting, source) || slices.Contains(f.followers, source) {
		return nil, errLoop
	}
	path := append([]string{f.relay.Self}, f.waiting...)
	return path[:min(len(path), maxHops)], nil
}

// setUpstream records the upstream node. The hop list is nil until that node has accepted the
// request.
func (f *followedStream) setUpstream(source string, hops []string) {
	f.relay.mu.Lock()
	defer f.relay.mu.Unlock()
	f.source, f.hops = source, hops
	f.supplied = f.supplied || hops != nil
}

// watchSource cancels ctx when the stream should come from a different node or is no longer needed.
// It checks four times a second. If the current source is still a valid fallback, it stays in use
// until the preferred node has the stream. A change to the relay tree thus does not interrupt
// playback.
func (f *followedStream) watchSource(ctx context.Context, cancel context.CancelCauseFunc, source string) {
	// source is the node in use, while Relay.Source returns the preferred node.
	lastPreferred, _ := f.relay.Source(f.id)
	lastProbe := time.Now()
	for range retry.Every(ctx, sourceCheckInterval) {
		preferred, ok := f.relay.Source(f.id)
		switch {
		case ok && preferred == f.relay.Self:
			cancel(errIsIngest)
		case f.isIdle(), f.needsDelay(source):
			cancel(errMoved) // run then removes the idle stream, or reconnects with the safety delay
		case !ok || preferred == source: // there is no better source
		case preferred != lastPreferred && !f.isCandidate(source): // the source is not even a fallback now
			cancel(errMoved)
		case preferred != lastPreferred || time.Since(lastProbe) > preferredProbeInterval:
			// The source is only a fallback. Switch as soon as the preferred node has the stream.
			lastPreferred, lastProbe = preferred, time.Now()
			if f.canSupply(ctx, preferred) {
				cancel(errMoved)
			}
		}
	}
}

// isCandidate reports whether a node is the stream's preferred source or one of its fallbacks.
func (f *followedStream) isCandidate(node string) bool {
	all, _ := f.relay.sources(f.id)
	return slices.Contains(all, node)
}

// preferredProbeInterval is the interval at which the preferred source is probed while a fallback
// is in use.
const preferredProbeInterval = 3 * time.Second
