package mesh

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"shoal/relay"
	"shoal/relay/mesh/tree"
	"shoal/relay/mesh/wire"
)

// The peers of a swarm pass a stream's parts to each other along trees, which a tree.Planner
// arranges. A peer's route names its parent and children in each tree, and a slot is room for one
// child in one tree. Signaling is the exchange of WebRTC session descriptions through the node,
// which two peers need to open a link. A relay is a volunteer's server that joins as a peer.

const (
	// rateInterval is the period over which the saved bit rate is averaged.
	rateInterval = 4 * time.Second
	// reportTimeout is how long a viewer's slots stay valid. Peers report every two seconds.
	reportTimeout = 5 * time.Second
	// Each plan may move one more peer to a better parent for every peersPerMove peers; see maxMoves.
	// A larger swarm implies a faster uplink, which can carry the signaling of more moves.
	peersPerMove = 100
)

// swarm holds the peers of one rendition.
type swarm struct {
	swarmKey
	server         *Server
	refs           int // guarded by server.mu
	ctx            context.Context
	stop           context.CancelCauseFunc
	tasks          chan func()
	savedBitrate   atomic.Int64
	unservedCopies atomic.Int64 // see Need.Copies
	census         atomic.Pointer[Census]

	// The remaining fields are owned by the goroutine that calls run.
	started    time.Time
	feed       feed           // turns the stream's window (its recent segments) into updates for the peers
	fetcher    fetcher        // answers Fetch requests within the swarm's share of the uplink
	deferred   deferredUpdate // an update that announceToLeaves has yet to send to some peers
	lastID     wire.PeerID
	clients    map[wire.PeerID]*client
	planners   map[string]*tree.Planner // by client.network; only peers of the same network are linked
	savedBytes int64                    // bytes that peers got from each other in this rateInterval
}

func newSwarm(s *Server, key swarmKey) *swarm {
	sw := &swarm{
		swarmKey: key,
		server:   s,
		tasks:    make(chan func()),
		started:  time.Now(),
		feed:     feed{holdBack: s.opts.PartHoldBack},
		clients:  map[wire.PeerID]*client{},
		planners: map[string]*tree.Planner{},
	}
	sw.ctx, sw.stop = context.WithCancelCause(context.Background())
	return sw
}

// do runs a task on the swarm's goroutine, unless the swarm has stopped.
func (sw *swarm) do(task func()) {
	select {
	case sw.tasks <- task:
	case <-sw.ctx.Done():
	}
}

func (sw *swarm) run() {
	planTick, measureTick := time.Tick(tree.PlanInterval), time.Tick(rateInterval)
	sw.refresh()
	sw.adjustRation()
	for sw.ctx.Err() == nil {
		select {
		case <-sw.ctx.Done():
		case task := <-sw.tasks:
			task()
		case <-sw.feed.window.Changed():
			sw.refresh()
		case <-sw.fetcher.due:
			sw.serveFetches()
		case <-sw.deferred.due:
			sw.announceToLeaves()
		case <-planTick:
			sw.refresh()
			sw.expireSlots()
			sw.sendRoutes()
			sw.reviewRelays() // disconnects idle relays, and notes whether another is needed
			sw.takeCensus()   // counts the viewers and relays
			sw.adjustRation() // updates the swarm's share of the node's uplink
		case <-measureTick:
			sw.savedBitrate.Store(sw.savedBytes * 8 / int64(rateInterval/time.Second))
			sw.savedBytes = 0
		}
	}
}

// refresh publishes the newest window, or stops the swarm if the stream may no longer be shared.
func (sw *swarm) refresh() {
	source, id := sw.server.opts.Source, sw.stream.ID()
	// The lookup also keeps this node relaying a stream from another node.
	current, _ := source.Lives.Stream(id)
	switch window := relay.AdmittedWindow(source.Gate, sw.stream, sw.rendition); {
	case !sw.server.isPublic(id) || sw.server.opts.Scope() != sw.scope:
		sw.stop(closeError(websocket.CloseNormalClosure, "privacy or sharing settings changed"))
	case current != sw.stream || window == nil || window.Ended || window.Dropped:
		sw.stop(closeError(websocket.CloseNormalClosure, "stream has ended"))
	case sw.feed.window == nil || window.Version != sw.feed.window.Version || window.First() != sw.feed.window.First():
		// The window is new, or the access rules have hidden its oldest segments. First send the
		// previous update to the peers for which it was deferred, because this one builds on it.
		sw.announceToLeaves()
		update := sw.feed.advance(window)
		// Send the new parts to the peers that have asked for them in advance, keep the parts for
		// later Fetch requests, and announce them to the peers.
		sw.push(update.Parts)
		sw.remember(update.Parts)
		sw.announce(update)
	}
}

// expireSlots takes the children from viewers who have stopped reporting. Such a viewer has probably
// lost its connection, and each new child would wait for it in vain until its socket times out.
func (sw *swarm) expireSlots() {
	now := time.Now()
	for _, c := range sw.clients {
		if !c.isRelay && now.Sub(c.reportedAt) > reportTimeout {
			sw.planners[c.network].Report(c.id, wire.Report{}) // an empty report offers no slots
		}
	}
}

// sendRoutes replans the trees, and sends a new route to each peer whose position has changed.
func (sw *swarm) sendRoutes() {
	for _, planner := range sw.planners {
		for _, change := range planner.PlanLimited(time.Since(sw.started), sw.maxMoves()) {
			sw.clients[change.Peer].setRoute(change.Route)
		}
	}
}

// setRoute records a peer's new route and sends it to the peer.
func (c *client) setRoute(route wire.Route) {
	// A peer may send one session description to each new neighbor. A neighbor that it already had
	// keeps its state, so a new route does not allow a second description.
	maySignal := map[wire.PeerID]bool{}
	for _, id := range route.Neighbors() {
		allowed, known := c.maySignal[id]
		maySignal[id] = allowed || !known
	}
	c.maySignal = maySignal
	c.route = route
	c.send(encode(wire.Update{Route: &route}))
}

// maxMoves returns how many peers may change to a better parent in one plan. A peer that moves has no
// parent until the new link opens, so its subtree misses parts if the node's uplink delays the
// signaling. Moves are limited only in the sharing scope Asked (viewers who have agreed to share),
// which is meant for a slow uplink.
func (sw *swarm) maxMoves() int {
	switch {
	case sw.scope != Asked:
		return math.MaxInt
	case sw.fetcher.wasShort(): // the node's uplink has been too slow lately
		return 0
	}
	return 1 + len(sw.clients)/peersPerMove
}

// join gives a new peer its ID, adds it to the planner of its network, and sends it the welcome
// message with the current playlist or init segment.
func (sw *swarm) join(c *client) {
	sw.lastID++
	c.id, c.creditedBytes = sw.lastID, sw.feed.announcedBytes
	sw.clients[c.id] = c
	if sw.planners[c.network] == nil {
		sw.planners[c.network] = &tree.Planner{}
	}
	sw.planners[c.network].Join(c.id, c.exclusionKey)
	sw.planners[c.network].SetNetwork(c.id, c.nearbyNetwork) // within c.network, the peer prefers nearby parents
	welcome := &wire.Welcome{ID: c.id, STUN: c.stunURI, Push: !c.isRelay, Fetch: !c.isRelay}
	if c.isRelay {
		c.lastUsedAt, welcome.MaxSlots = time.Now(), wire.MaxSwarmSlots
		sw.planners[c.network].SetRelay(c.id)
	}
	update := wire.Update{Welcome: welcome}
	if c.omitsPlaylist {
		welcome.Init = sw.feed.describeInit(sw.feed.window)
	} else {
		update.Playlist = wire.Diff(nil, sw.feed.playlist)
	}
	c.send(encode(update))
}

func (sw *swarm) removeClient(c *client) {
	if sw.clients[c.id] == nil {
		return
	}
	delete(sw.clients, c.id)
	planner := sw.planners[c.network]
	planner.Leave(c.id)
	if planner.Len() == 0 {
		delete(sw.planners, c.network)
	}
}

func (sw *swarm) setRTT(c *client, rtt time.Duration) {
	if sw.clients[c.id] != nil {
		sw.planners[c.network].SetRTT(c.id, rtt)
	}
}

// handle applies a peer's request.
func (sw *swarm) handle(c *client, r wire.Request) {
	if sw.clients[c.id] == nil {
		return // the swarm stopped while the peer was joining
	}
	switch {
	case r.Report != nil:
		sw.handleReport(c, *r.Report)
	case r.Push != nil && !c.isRelay:
		c.push = *r.Push
	case r.Fetch != nil && r.Fetch.Cancel:
		sw.fetcher.queue.Remove(c.id, r.Fetch.Seq)
	case r.Fetch != nil && !c.isRelay:
		sw.fetch(c, r.Fetch.Seq)
	case r.Drop != nil:
		sw.handleDrop(c, *r.Drop)
	case r.Signal != nil:
		sw.forwardSignal(c, *r.Signal)
	}
}

// handleReport records a peer's slots, and counts the bytes that it got from other peers.
func (sw *swarm) handleReport(c *client, report wire.Report) {
	c.reportedAt = time.Now()
	sw.planners[c.network].Report(c.id, report)
	c.cannotUpload = report.Slots == 0
	// Credit the peer with no more bytes than were announced since it joined, so that it cannot
	// overstate what it received from other peers.
	saved := min(int64(report.Received), sw.feed.announcedBytes-c.creditedBytes)
	c.creditedBytes += saved
	sw.savedBytes += saved
	sw.server.metrics.saved.Add(float64(saved))
}

// handleDrop tells the planner that a peer has closed its link to a neighbor.
func (sw *swarm) handleDrop(c *client, drop wire.Drop) {
	planner := sw.planners[c.network]
	record := planner.Drop
	// While the node's own uplink is overloaded, a timeout counts against neither peer.
	if isTimeout(drop.Reason) && sw.fetcher.wasShort() {
		record = planner.Excuse
	}
	if record(time.Since(sw.started), c.id, drop.Peer) {
		sw.server.metrics.drops.WithLabelValues(string(drop.Reason)).Inc()
	}
}

// forwardSignal passes a peer's session description to its neighbor. Only one is relayed per
// assigned link, so that a peer can neither probe nor flood other viewers.
func (sw *swarm) forwardSignal(c *client, signal wire.Signal) {
	to := sw.clients[signal.Peer]
	if to == nil || !c.maySignal[to.id] {
		return
	}
	c.maySignal[to.id] = false
	sdp := c.location.descriptionFor(to.location, signal.SDP)
	to.send(encode(wire.Update{Signal: &wire.Signal{Peer: c.id, SDP: sdp}}))
}
