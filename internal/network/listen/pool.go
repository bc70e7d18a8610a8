package listen

import (
	"container/heap"
	"container/list"
	"net"
	"net/netip"
	"sync"
	"time"
)

// When every connection is busy, the pool may exceed its limit by limit/reserveDivisor connections.
// This reserve is only for clients with fewer than lightClientConns connections, so that health
// checks and administrators still get through.
const lightClientConns, reserveDivisor = 8, 100

// requestGrace is how long an idle connection is protected from eviction while it waits for its
// first or next request. The protection applies only if its client has few idle connections.
const requestGrace = time.Second

// pool counts a listener's connections and chooses which to close when there is no room. It picks
// the client with the most idle connections, and closes that client's longest-idle connection.
//
// Busy connections do not count against a client, because all viewers at a venue share one address.
// If a program at the same address holds many idle connections, those are closed first, because the
// viewers' connections were used more recently.
type pool struct {
	limit int
	// maxIdlePerClient bounds one client's idle connections. If it is 0, nothing is evicted.
	maxIdlePerClient int

	mu        sync.Mutex
	openCount int
	clients   map[netip.Prefix]*client
	byIdle    clientHeap
}

// client is an IPv4 address or an IPv6 /48.
type client struct {
	network   netip.Prefix
	conns     list.List // of *conn; idle ones are in the order of their last activity
	idleCount int
	index     int // position in pool.byIdle
}

// add registers c, and reports whether there is room. If an idle connection was evicted to make
// room, add returns it, and the caller must close it.
func (p *pool) add(c *conn, from net.Addr) (victim *conn, ok bool) {
	tcp, _ := from.(*net.TCPAddr)
	network := ClientPrefix(tcp.AddrPort().Addr(), SiteBits)
	p.mu.Lock()
	defer p.mu.Unlock()
	owner := p.clients[network]
	switch {
	case p.maxIdlePerClient == 0: // eviction is off
		if p.openCount >= p.limit {
			return nil, false
		}
	case owner != nil && owner.idleCount >= p.maxIdlePerClient:
		// The client has too many idle connections, so it gives up one of its own.
		victim = owner.longestIdle()
	case p.openCount < p.limit: // there is room
	case p.byIdle[0].canEvict():
		// The pool is full. Evict from the client with the most idle connections.
		victim = p.byIdle[0].longestIdle()
	case !p.reserveAdmits(owner):
		// The pool is full, nothing can be evicted, and the reserve does not admit this client.
		return nil, false
	}
	if victim != nil {
		p.removeLocked(victim)
	}
	// Look the client up again, because it is removed if the victim was its last connection.
	if owner = p.clients[network]; owner == nil {
		owner = &client{network: network}
		p.clients[network] = owner
		heap.Push(&p.byIdle, owner)
	}
	c.owner, c.element, c.lastActive = owner, owner.conns.PushBack(c), time.Now()
	p.openCount++
	p.countIdle(owner, 1) // a new connection is idle until its first request
	return victim, true
}

// reserveAdmits reports whether a client may connect beyond the limit. The argument is nil for a
// new client.
func (p *pool) reserveAdmits(owner *client) bool {
	return p.openCount < p.limit+p.limit/reserveDivisor && (owner == nil || owner.conns.Len() < lightClientConns)
}

// canEvict reports whether one of the client's idle connections may be evicted. If the client has at
// most lightClientConns of them, each is spared for requestGrace, because a request may be about to
// arrive.
func (cl *client) canEvict() bool {
	return cl.idleCount > lightClientConns || cl.idleCount > 0 && time.Since(cl.longestIdle().lastActive) >= requestGrace
}

// longestIdle returns the connection that has been idle longest. The client must have at least one
// idle connection. Busy connections move to the back of the list, so that the next search skips
// them.
func (cl *client) longestIdle() *conn {
	for {
		c := cl.conns.Front().Value.(*conn)
		if c.activeRequests == 0 {
			return c
		}
		cl.conns.MoveToBack(c.element)
	}
}

func (p *pool) remove(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.removeLocked(c)
}

func (p *pool) removeLocked(c *conn) {
	owner := c.owner
	if owner == nil {
		return
	}
	c.owner = nil
	p.openCount--
	owner.conns.Remove(c.element)
	if c.activeRequests == 0 {
		p.countIdle(owner, -1)
	}
	if owner.conns.Len() == 0 {
		heap.Remove(&p.byIdle, owner.index)
		delete(p.clients, owner.network)
	}
}

// addBusy changes the number of c's requests in progress by delta, and records the activity. It
// does nothing if c has left the pool.
func (p *pool) addBusy(c *conn, delta int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.owner == nil {
		return
	}
	wasIdle := c.activeRequests == 0
	c.activeRequests, c.lastActive = c.activeRequests+delta, time.Now()
	c.owner.conns.MoveToBack(c.element)
	switch isIdle := c.activeRequests == 0; {
	case isIdle && !wasIdle:
		p.countIdle(c.owner, 1)
	case wasIdle && !isIdle:
		p.countIdle(c.owner, -1)
	}
}

func (p *pool) countIdle(cl *client, delta int) {
	cl.idleCount += delta
	heap.Fix(&p.byIdle, cl.index)
}

// clientHeap is a heap.Interface that puts the client with the most idle connections first.
type clientHeap []*client

func (h clientHeap) Len() int           { return len(h) }
func (h clientHeap) Less(i, j int) bool { return h[i].idleCount > h[j].idleCount }

func (h clientHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *clientHeap) Push(x any) {
	cl := x.(*client)
	cl.index = len(*h)
	*h = append(*h, cl)
}

func (h *clientHeap) Pop() any {
	last := len(*h) - 1
	cl := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return cl
}
