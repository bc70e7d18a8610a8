package peer

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/uplink"
	"shoal/relay"
)

const (
	// idleTimeout is how long a stream is still followed after the last request for it.
	idleTimeout = 30 * time.Second
	// setupTimeout is how long the first request waits for the first part. It is also the I/O
	// timeout for setting up a follower's connection.
	setupTimeout = 3 * time.Second
	// retryDelay is the delay before retrying a lost source. It is short so as not to delay a
	// failover.
	retryDelay = 150 * time.Millisecond
	// sourceCheckInterval is the interval at which a stream's source is rechecked.
	sourceCheckInterval = 250 * time.Millisecond
	// localCheckInterval is the interval at which Follow checks whether the encoder has moved to
	// this node, in which case no part arrives from another node.
	localCheckInterval = 100 * time.Millisecond
	// lingerTimeout is how long a stream is kept after it ends or loses its source. The ingest node
	// keeps a stream for the same time.
	lingerTimeout = 2 * time.Minute
)

// ErrNowhere means that no node can supply the stream, for example because its ingest node is
// unreachable.
var ErrNowhere = errors.New("stream has no reachable origin node")

// Network opens connections to other nodes. transport.Transport implements it.
type Network interface {
	Open(ctx context.Context, node, service string) (net.Conn, error)
}

// Options configures a Relay.
type Options struct {
	Self    string
	Network Network
	Hub     *live.Hub
	// Source returns the upstream node for a stream, which is this node's parent in the stream's
	// tree (see Router). On the ingest node, it returns this node's own ID. It returns false if the
	// stream has no ingest node. Source must answer from memory.
	Source func(media.LiveID) (node string, ok bool)
	// Others returns fallback nodes, best first. They are tried if the node from Source lacks the
	// stream. The result may include the local node and the node from Source; both are ignored.
	// Others may be nil.
	Others func(media.LiveID) []string
	// WireVersion returns the newest cluster wire version that a node speaks. It must answer from
	// memory, and may be nil.
	WireVersion func(node string) (version int, known bool)
	// Parents assigns other relays to supply the chunks, and may be nil. It requires sources that
	// can send digests. Every node that accepts volunteers' relays can send them.
	Parents Parents
	// Uplink schedules what is sent to followers. If it is nil, the relay has a scheduler to itself.
	Uplink  *uplink.Scheduler
	Delays  Delays  // may be nil
	Barrier Barrier // may be nil
	Log     *slog.Logger
	Metrics prometheus.Registerer // may be nil
}

// Relay follows streams from other nodes and serves streams to them. It is safe for concurrent use.
type Relay struct {
	Options
	metrics    *metrics
	refusalLog rate.Sometimes
	digests    digestCache

	mu       sync.Mutex
	follows  map[media.LiveID]*followedStream
	fetches  map[partKey]*fetch
	backlogs map[media.LiveID]*servedBacklog
	closed   bool
	stopping context.Context
	stop     context.CancelFunc
	tasks    sync.WaitGroup
}

var (
	_ relay.Follower  = (*Relay)(nil)
	_ relay.Preloader = (*Relay)(nil)
	_ relay.Fetcher   = (*Relay)(nil)
)

// New returns a Relay. The caller must register its Serve method with the network under Service.
func New(o Options) *Relay {
	r := &Relay{Options: o, follows: map[media.LiveID]*followedStream{}, fetches: map[partKey]*fetch{}}
	r.stopping, r.stop = context.WithCancel(context.Background())
	r.Uplink = cmp.Or(r.Uplink, new(uplink.Scheduler))
	r.backlogs = map[media.LiveID]*servedBacklog{}
	r.refusalLog.Interval = time.Minute
	r.metrics = newMetrics(r)
	return r
}

// Following returns the streams that this node relays from other nodes. It maps each stream to its
// upstream node, or to "" while the stream has no upstream node.
func (r *Relay) Following() map[media.LiveID]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := make(map[media.LiveID]string, len(r.follows))
	for id, f := range r.follows {
		// Leave out streams that this node ingests, and those that no node has supplied or is being
		// asked for.
		if !f.isIngest && (f.supplied || f.source != "") {
			all[id] = f.source
		}
	}
	return all
}

// Stream returns a stream from the hub, whether local or relayed, and resets its idle timer. If a
// local stream has moved to another node, it is followed from then on.
func (r *Relay) Stream(id media.LiveID) (*live.Stream, bool) {
	s, ok := r.Hub.Stream(id)
	if ok {
		r.touch(id)
	}
	return s, ok
}

// Request is like Follow, but does not wait for the first part.
func (r *Relay) Request(id media.LiveID) (*live.Stream, bool) {
	if s, ok := r.Stream(id); ok {
		return s, true
	}
	if source, ok := r.Source(id); ok && source != r.Self {
		r.touch(id)
	}
	return nil, false
}

// touch records a request for a stream.
func (r *Relay) touch(id media.LiveID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.ensureFollowed(id)
	}
}

// ensureFollowed returns a stream's followedStream, starting one if necessary, and resets its idle
// time. The caller must hold r.mu.
func (r *Relay) ensureFollowed(id media.LiveID) *followedStream {
	f := r.follows[id]
	if f == nil {
		f = newFollowedStream(r, id)
		r.follows[id] = f
		r.tasks.Go(f.run)
	}
	f.lastUsed = time.Now()
	return f
}

// Follow returns a stream that another node ingests, and starts relaying it if necessary. It waits
// up to three seconds for the first part. It returns ErrNowhere if the stream has no source or
// nothing arrives in time.
func (r *Relay) Follow(ctx context.Context, id media.LiveID) (*live.Stream, error) {
	if s, ok := r.Stream(id); ok && s.Window(media.Main) != nil {
		return s, nil
	}
	if source, ok := r.Source(id); !ok || source == r.Self {
		return nil, ErrNowhere
	}
	f, err := r.startFollowing(id)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	for waiting := true; waiting; {
		select {
		case <-time.After(localCheckInterval):
		case <-f.ready:
			waiting = false
		case <-f.done:
			waiting = false
		case <-ctx.Done():
			waiting = false
		}
		if s, ok := r.Hub.Stream(id); ok && s.Window(media.Main) != nil {
			return s, nil
		}
	}
	return nil, ErrNowhere
}

func (r *Relay) startFollowing(id media.LiveID) (*followedStream, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, ErrNowhere
	}
	return r.ensureFollowed(id), nil
}

// Hold follows a stream until Release, even without requests or a source, and fetches its missing
// media. A stream's standby node calls Hold to keep a complete copy of the media in the ingest
// node's memory.
func (r *Relay) Hold(id media.LiveID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.ensureFollowed(id).held = true
	}
}

// Release ends a Hold.
func (r *Relay) Release(id media.LiveID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if f := r.follows[id]; f != nil {
		f.held = false
	}
}

// Follows reports whether the relay supplies a stream's media or holds the stream. If so, the
// stream must not be removed from the hub.
func (r *Relay) Follows(id media.LiveID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	f := r.follows[id]
	return f != nil && (f.held || f.supplied)
}

// Close stops all following, fetching and serving, and waits for the goroutines to exit.
func (r *Relay) Close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.stop()
	r.tasks.Wait()
}

// sources returns the nodes to relay a stream from, best first. isIngest is true if this node is
// the ingest node.
func (r *Relay) sources(id media.LiveID) (nodes []string, isIngest bool) {
	best, ok := r.Source(id)
	if ok && best == r.Self {
		return nil, true
	}
	if ok {
		nodes = append(nodes, best)
	}
	if r.Others != nil {
		for _, n := range r.Others(id) {
			if n != r.Self && !slices.Contains(nodes, n) {
				nodes = append(nodes, n)
			}
		}
	}
	return nodes, false
}
