package nodes

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// Route describes how encoders and viewers can reach a node.
type Route struct {
	Node string
	Self bool
	Site string
	URL  string   // base URL for viewers; "" if it has none
	RTMP []string // rtmp://host:port, the best first
	// Alive means that the node is reachable. Draining means that clients should leave the node.
	Alive, Draining bool
	Load            float64 // one-minute load average per CPU; 0 if unknown
	Full            bool    // it refuses new viewers
	Short           string  // a short, unique prefix of Node

	HTTP           []netip.AddrPort // IPv4 addresses on which it serves HTTP
	Viewers, Cores int              // its viewer count and number of CPUs
	OtherVersion   bool             // it runs a different version than this node
	Held           []HeldStream     // the streams in its memory; must not be modified
}

// heldStream returns the node's figures for a stream, or the zero value if the node does not have
// the stream in memory.
func (r *Route) heldStream(id string) HeldStream {
	if i := slices.IndexFunc(r.Held, func(h HeldStream) bool { return h.Live == id }); i >= 0 {
		return r.Held[i]
	}
	return HeldStream{}
}

// Routes lists all media nodes, including offline and draining ones. This node comes first, and the
// rest are sorted by ID. It is cheap, because it uses the member list that Run last read.
func (b *Board) Routes() []Route {
	members := b.withSelf(*b.members.Load())
	var all []Route
	for i := range members {
		m := &members[i]
		if m.Role == Witness {
			continue
		}
		all = append(all, b.routeTo(m, shortID(members, m.ID)))
	}
	slices.SortStableFunc(all, func(x, y Route) int {
		switch {
		case x.Self == y.Self:
			return 0
		case x.Self:
			return -1
		}
		return 1
	})
	return all
}

// routeTo describes a member, including its latest reported status if there is one.
func (b *Board) routeTo(m *Member, short string) Route {
	route := Route{
		Node:     m.ID,
		Self:     m.ID == b.o.Self,
		Site:     m.Site,
		URL:      strings.TrimRight(m.URL, "/"),
		Alive:    b.alive(m.ID),
		Draining: m.Draining,
		Short:    short,
	}
	for _, a := range m.RTMP {
		if !strings.Contains(a, "://") {
			a = "rtmp://" + a
		}
		route.RTMP = append(route.RTMP, strings.TrimRight(a, "/"))
	}
	if s, ok := b.statusOf(m.ID); ok {
		route.Load, route.Full, route.Held = s.Load, s.Full, s.Held
		route.HTTP, route.Viewers, route.Cores = httpAddresses(m, &s), s.Viewers, s.Cores
		route.OtherVersion = truncateVersion(s.Version) != truncateVersion(b.o.Version)
	}
	return route
}

// minShortID is the minimum length of a shortened node ID.
const minShortID = 8

// shortID returns a prefix of id that no other member shares.
func shortID(members []Member, id string) string {
	n := minShortID
	for i := range members {
		if other := members[i].ID; other != id {
			same := 0
			for same < len(id) && same < len(other) && id[same] == other[same] {
				same++
			}
			n = max(n, same+1)
		}
	}
	return id[:min(n, len(id))]
}

const (
	// busyLoad is the load above which background work should wait. That work uses at most half of
	// the CPUs, so it cannot cause this load by itself.
	busyLoad = 1.5
	// throttleCelsius is the temperature at which boards throttle, in degrees Celsius.
	throttleCelsius = 80
)

// Overloaded reports whether this node is overloaded or hot enough to throttle.
func (b *Board) Overloaded() bool {
	s := b.local.Load()
	return s.Load > busyLoad || s.Temperature >= throttleCelsius
}

// Memory returns the available memory in bytes, or 0 if unknown.
func (b *Board) Memory() int64 { return b.local.Load().Memory.Free }

// NameOf returns a node's display name, or its ID if the name is unknown.
func (b *Board) NameOf(id string) string {
	for _, m := range b.withSelf(*b.members.Load()) {
		if m.ID == id && m.Name != "" {
			return m.Name
		}
	}
	return id
}

// PeersByLoad returns the other media nodes that are online and not draining, least loaded first.
func (b *Board) PeersByLoad() (ids []string) {
	routes := b.Routes()
	slices.SortStableFunc(routes, func(x, y Route) int { return cmp.Compare(x.Load, y.Load) })
	for _, route := range routes {
		if !route.Self && route.Alive && !route.Draining {
			ids = append(ids, route.Node)
		}
	}
	return ids
}
