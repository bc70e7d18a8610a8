package rtmp

import (
	"net/netip"
	"time"

	"shoal/internal/network/listen"
)

// standing is the state of a connection.
type standing uint8

const (
	pending   standing = iota + 1 // not publishing yet
	published                     // accepted for publishing
	evicted                       // closed to make room, but not gone yet
)

// grace is how long a pending connection is safe from eviction: about twenty times what a real
// encoder needs on a loaded board.
const grace = time.Second

// visitors tracks a server's connections and enforces their limits. It is guarded by Server.mu.
type visitors struct {
	cfg     Config
	known   map[*connection]standing
	pending int
	from    map[netip.Prefix]int // pending connections by source network
}

func newVisitors(cfg Config) visitors {
	return visitors{cfg: cfg, known: make(map[*connection]standing), from: make(map[netip.Prefix]int)}
}

// enter registers c, or returns the metric label of the reason for rejecting it. If c evicts
// another connection, the caller must close out.
func (v *visitors) enter(c *connection) (out *connection, reason string) {
	n := listen.Network(c.remote.Addr(), listen.Machine)
	switch {
	case len(v.known) >= v.cfg.MaxConnections:
		return nil, "too_many"
	case v.from[n] >= v.cfg.MaxPendingPerAddress:
		if out = v.oldest(c.born, func(o *connection) bool { return listen.Network(o.remote.Addr(), listen.Machine) == n }); out == nil {
			return nil, "too_many_from_address"
		}
	case v.pending >= v.cfg.MaxPending:
		if out = v.oldest(c.born, func(*connection) bool { return true }); out == nil {
			return nil, "too_many_pending"
		}
	}
	if out != nil {
		v.change(out, evicted)
	}
	v.known[c] = pending
	v.pending++
	v.from[n]++
	return out, ""
}

// oldest returns the oldest matching pending connection whose grace period is over, or nil.
func (v *visitors) oldest(now time.Time, among func(*connection) bool) *connection {
	var oldest *connection
	for c, s := range v.known {
		if s == pending && now.Sub(c.born) >= grace && among(c) && (oldest == nil || c.born.Before(oldest.born)) {
			oldest = c
		}
	}
	return oldest
}

// publish marks c as publishing.
func (v *visitors) publish(c *connection) { v.change(c, published) }

// leave unregisters c.
func (v *visitors) leave(c *connection) {
	v.change(c, evicted)
	delete(v.known, c)
}

// change moves a pending connection to state s.
func (v *visitors) change(c *connection, s standing) {
	if v.known[c] != pending {
		return
	}
	v.known[c] = s
	v.pending--
	n := listen.Network(c.remote.Addr(), listen.Machine)
	if v.from[n]--; v.from[n] == 0 {
		delete(v.from, n)
	}
}

func (v *visitors) all() []*connection {
	all := make([]*connection, 0, len(v.known))
	for c := range v.known {
		all = append(all, c)
	}
	return all
}
