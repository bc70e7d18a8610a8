package mesh

import (
	"net/http"
	"net/netip"

	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/internal/network/webrtc"
	"shoal/relay"
)

// Scope selects which viewers may be linked, and thus learn each other's addresses.
type Scope uint8

// The scopes. With SameNetwork, only viewers on the same network are linked. Asked is like Everybody,
// but the caller admits only viewers who have agreed, and unlisted streams are not shared.
const (
	Nobody Scope = iota
	SameNetwork
	Everybody
	Asked
)

// spansNetworks reports whether viewers on different networks may be linked.
func (s Scope) spansNetworks() bool { return s == Everybody || s == Asked }

// Offer returns the URL path at which a viewer can join a stream's mesh, or "" if the viewer may
// not join. The second result reports whether the viewer should prefer the mesh. It is false for a
// viewer on the node's own LAN unless the node is busy, because sharing over one Wi-Fi network
// doubles airtime.
func (s *Server) Offer(r *http.Request, id media.LiveID) (path string, preferred bool) {
	loc, ok := locate(r, s.opts.Scope())
	if !ok || !s.isPublic(id) {
		return "", false
	}
	return Prefix + string(id), !loc.onLAN || s.opts.Busy()
}

// MayShare reports whether the privacy of a stream or a replay lets viewers share it.
func (s *Server) MayShare(id media.LiveID) bool { return s.isPublic(id) }

// STUN returns the URI of the node's STUN server for a viewer, or "".
func (s *Server) STUN(r *http.Request) string { return s.opts.STUN(r) }

// isPublic reports whether a stream may be shared among peers. It must need no token, because the
// node could not stop a peer from forwarding to a viewer whose access was revoked. In the scope
// Asked, it must also be listed.
func (s *Server) isPublic(id media.LiveID) bool {
	if s.opts.Scope() == Asked && !s.opts.IsListed(id) {
		return false
	}
	return s.opts.Source.Gate.Admit(id, "") == relay.Open // the empty query has no token
}

// location describes a peer's network, as far as the node knows it. It decides which peers may be
// linked.
type location struct {
	onLAN         bool
	isRelay       bool   // the peer is a relay instead of a viewer
	isProxied     bool   // the viewer may be anywhere
	isOwnRelay    bool   // the peer is a relay on the node's private network
	network       string // only peers of the same network are linked
	exclusionKey  string // peers sharing a non-empty key are never linked; see tree.Planner.Join
	nearbyNetwork string // peers prefer parents with the same value; see tree.Planner.SetNetwork
}

// descriptionFor returns the part of this peer's session description that another peer may see. A
// relay on the node's network must not reveal that network to the Internet.
func (l location) descriptionFor(to location, sdp string) string {
	hasKnownAddress := to.nearbyNetwork != "" // empty for a relay, or for a loopback or unknown address
	isOnInternet := to.isProxied || hasKnownAddress && !to.onLAN
	if l.isOwnRelay && isOnInternet {
		return webrtc.WithoutPrivateCandidates(sdp)
	}
	return sdp
}

// locate determines a viewer's location from the request. It returns false if the scope allows the
// viewer no peers.
func locate(r *http.Request, scope Scope) (location, bool) {
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	addr := remote.Addr().Unmap().WithZone("")
	proxied := len(r.Header["Forwarded"])+len(r.Header["X-Forwarded-For"])+len(r.Header["X-Real-Ip"]) > 0
	// In the next two cases the viewer's real address is unknown, so it can join only if the scope
	// allows any peer. A loopback address may belong to a proxy on this machine.
	if err != nil {
		return location{isProxied: proxied}, scope.spansNetworks()
	}
	if proxied || addr.IsLoopback() {
		return location{isProxied: proxied}, scope.spansNetworks()
	}
	loc := location{onLAN: nodes.SenderInHall(r, addr)}
	// A network is one IPv4 address or one IPv6 /64. In the scope SameNetwork it limits who may be
	// linked (loc.network). In the other scopes it is only a preference (loc.nearbyNetwork).
	network := netip.PrefixFrom(addr, min(64, addr.BitLen())).Masked().String()
	switch {
	case scope != SameNetwork && loc.onLAN:
		loc.nearbyNetwork = "lan"
	case scope != SameNetwork:
		loc.nearbyNetwork = network
	case loc.onLAN:
		// Viewers with the same private address may be unrelated clients behind a proxy, so the
		// exclusion key keeps them from being linked to each other.
		loc.network, loc.exclusionKey = "lan", addr.String()
	default:
		loc.network = network
	}
	return loc, scope != Nobody
}
