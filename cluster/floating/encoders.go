package floating

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"shoal/internal/catalog/siteconfig"
)

const (
	// encodersSetting names the replicated setting that lists the encoders connected to the
	// floating IP. Replication lets the next holder find them even after all nodes have lost power.
	encodersSetting = "floating-encoders"
	// resetAttempts is how many times a reset is sent, because packets can be lost and an encoder
	// can miss the first ARP announcement.
	resetAttempts = 6
)

// EncodersDeclaration declares the setting that holds the encoders' connections.
var EncodersDeclaration = siteconfig.PublishesNothing(encodersSetting)

// encoderConn identifies an encoder's TCP connection to the floating IP.
type encoderConn struct {
	Protocol string         `json:"protocol"`
	Remote   netip.AddrPort `json:"remote"`
}

// encoderResetter resets the TCP connections that encoders had to the node that previously held the
// floating IP. Without a reset, an encoder would notice the failover only at its next TCP
// retransmission, and the retransmission delay keeps doubling during the outage.
type encoderResetter struct {
	manager    *Manager
	node       Node
	loadStored func(context.Context) (*[]encoderConn, error)
	// remaining counts the resets still to send for each connection. The count is 0 for this node's
	// own encoders. The map is nil until this node first takes the address.
	remaining map[encoderConn]int
}

// run calls step periodically while this node holds the address, until ctx ends.
func (s *encoderResetter) run(ctx context.Context) {
	s.loadStored = siteconfig.Cached[[]encoderConn](s.manager.settings, encodersSetting)
	var tick <-chan time.Time // nil until this node first takes the address
	for {
		select {
		case <-s.manager.acquired:
			s.remaining = map[encoderConn]int{}
			tick = time.Tick(sampleInterval)
		case <-tick:
		case <-ctx.Done():
			return
		}
		if status := s.manager.Status(); status.Holder == s.manager.agent.ID() && s.remaining != nil {
			s.step(ctx, status.Address)
		}
	}
}

// step resets the stored connections that belong to other nodes, and then stores this node's own
// connections. It rereads the stored list each time, because a node that has just started may still
// be replaying its log.
func (s *encoderResetter) step(ctx context.Context, addr netip.Addr) {
	firstRead, err := s.loadStored(ctx)
	if err != nil {
		return
	}
	var stored []encoderConn
	if firstRead != nil {
		stored = *firstRead
	}
	localConns := s.localConns(addr)
	sentReset := s.resetStaleConns(addr, stored, localConns)
	// Replace the stored list only after all resets have been sent, only if it has changed, and only
	// if the cluster has the quorum to accept the write.
	if sentReset || slices.Equal(localConns, stored) || !s.manager.agent.Node().Quorum() {
		return
	}
	// Catch up with the cluster and read the list again, so as not to overwrite connections that
	// this node has not seen yet.
	if err := s.manager.agent.Node().Consistent(ctx); err != nil {
		return
	}
	secondRead, err := s.loadStored(ctx)
	if err != nil {
		return
	}
	// Comparing the pointers is enough, because loadStored returns the same pointer until the
	// setting changes.
	if secondRead != firstRead {
		return // the stored list has changed; the next step handles it
	}
	if err := s.manager.settings.Set(ctx, encodersSetting, localConns); err != nil {
		s.manager.opts.Log.Debug("failed to replicate the floating IP's encoders; retrying", "error", err)
		return
	}
	s.manager.opts.Log.Debug("floating IP's encoders replicated", "count", len(localConns))
}

// resetStaleConns sends one reset for each stored connection that is not local and has attempts left.
// It reports whether there was such a connection.
func (s *encoderResetter) resetStaleConns(addr netip.Addr, stored, local []encoderConn) (sentReset bool) {
	nextRemaining := map[encoderConn]int{}
	for _, c := range local {
		nextRemaining[c] = 0 // this node's own encoders are never reset, even after they disconnect
	}
	for _, c := range stored {
		if slices.Contains(local, c) {
			continue
		}
		resetsLeft, known := s.remaining[c]
		if !known {
			resetsLeft = resetAttempts
		}
		if resetsLeft > 0 {
			s.reset(addr, c)
			sentReset = true
		}
		nextRemaining[c] = max(resetsLeft-1, 0)
	}
	s.remaining = nextRemaining
	return sentReset
}

// localConns lists this node's encoders that may have connected to addr over TCP. Their protocol
// must have a TCP listener, and their address must be of addr's IP version and be neither loopback
// nor link-local.
func (s *encoderResetter) localConns(addr netip.Addr) (all []encoderConn) {
	for _, r := range s.node.Lives.Encoders() {
		remote := netip.AddrPortFrom(r.Remote.Addr().Unmap(), r.Remote.Port())
		if len(s.listeners(r.Protocol)) > 0 && remote.Addr().IsGlobalUnicast() && remote.Addr().Is4() == addr.Is4() {
			all = append(all, encoderConn{r.Protocol, remote})
		}
	}
	slices.SortFunc(all, func(a, b encoderConn) int { return a.Remote.Compare(b.Remote) })
	return all
}

// listeners returns the names of a protocol's TCP listeners. There can be several, because RTMP has
// a second listener for TLS.
func (s *encoderResetter) listeners(protocol string) (names []string) {
	for name := range s.node.Listeners {
		if strings.HasPrefix(name, protocol) {
			names = append(names, name)
		}
	}
	return names
}

// reset resets c on each listener of its protocol.
func (s *encoderResetter) reset(addr netip.Addr, c encoderConn) {
	for _, name := range s.listeners(c.Protocol) {
		if err := s.node.Listeners[name].ResetStale(addr, c.Remote); err != nil {
			s.manager.opts.Log.Debug("failed to reset an encoder's stale connection", "listener", name, "error", err)
		}
	}
}
