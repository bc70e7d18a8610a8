package agent

import (
	"context"
	"slices"
	"time"

	"shoal/cluster/join"
	"shoal/cluster/members"
	"shoal/cluster/transport"
	"shoal/internal/sys/retry"
)

const (
	membershipPollInterval = time.Second
	// A node republishes its addresses and versions every announceInterval. A failed announcement
	// is retried after the shorter announceRetryDelay, because a rolling upgrade waits for it.
	announceInterval   = time.Minute
	announceRetryDelay = 5 * time.Second
)

// Members reads the cluster's members from the replicated state. A standalone node has none.
func (a *Agent) Members(ctx context.Context) ([]members.Node, error) {
	if a.Standalone() {
		return nil, nil
	}
	return a.members.Nodes(ctx)
}

// Several reports whether the cluster has other nodes, including witnesses.
func (a *Agent) Several() bool { return !a.Standalone() && len(a.node.Servers()) > 1 }

// MediaNodes returns the media nodes (all members except witnesses), split by whether they are
// reachable.
func (a *Agent) MediaNodes() (online, offline []members.Node) {
	for _, n := range a.cachedMembers() {
		switch {
		case n.Role != members.Media: // skip witnesses
		case a.Alive(n.ID):
			online = append(online, n)
		default:
			offline = append(offline, n)
		}
	}
	return online, offline
}

// OnlineIDs returns the IDs of the media nodes that are reachable, including this one.
func (a *Agent) OnlineIDs() (ids []string) {
	online, _ := a.MediaNodes()
	for _, n := range online {
		ids = append(ids, n.ID)
	}
	return ids
}

// OnlinePeers is like OnlineIDs, without this node.
func (a *Agent) OnlinePeers() []string {
	return slices.DeleteFunc(a.OnlineIDs(), func(id string) bool { return id == a.id })
}

// SitePeers is like OnlinePeers, but only lists the nodes of this node's site (its local network)
// that are not draining.
func (a *Agent) SitePeers() []string {
	self, isMedia := a.MediaNode(a.id)
	return slices.DeleteFunc(a.OnlinePeers(), func(id string) bool {
		n, _ := a.MediaNode(id)
		return !isMedia || n.Draining || n.Site != self.Site
	})
}

// Available returns the IDs of the reachable nodes that accept new streams, which may include this
// node.
func (a *Agent) Available() []string {
	ids := slices.DeleteFunc(a.Nodes(), func(id string) bool { return !a.Alive(id) })
	if !a.RefusesEncoders() {
		ids = append(ids, a.id)
	}
	return ids
}

// MediaNode returns the member with the given ID. The result is false if there is no such member or
// if the member is a witness.
func (a *Agent) MediaNode(id string) (members.Node, bool) {
	for _, n := range a.cachedMembers() {
		if n.ID == id && n.Role == members.Media {
			return n, true
		}
	}
	return members.Node{}, false
}

// MayBeMember reports whether a node is a cluster member. Unlike IsMember, it reads the replicated
// state instead of a cached list. It returns true if the read fails.
func (a *Agent) MayBeMember(ctx context.Context, id string) bool {
	all, err := a.Members(ctx)
	if err != nil {
		return true
	}
	return slices.ContainsFunc(all, func(n members.Node) bool { return n.ID == id })
}

// Draining reports whether this node was being drained when it last heard from its cluster.
func (a *Agent) Draining() bool { return a.isDraining.Load() }

// RefusesEncoders reports whether this node must reject new encoder connections, because it is
// draining or is a witness.
func (a *Agent) RefusesEncoders() bool {
	return a.Draining() || !a.Carries()
}

// Nodes returns the IDs of the other media nodes that are not draining, whether or not they are
// reachable. It implements session.Peers.
func (a *Agent) Nodes() (ids []string) {
	for _, n := range a.cachedMembers() {
		if n.ID != a.id && n.Role == members.Media && !n.Draining {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// Carries reports whether this node is a media node. It returns false for a witness, which is a
// node that only votes. It implements session.Peers.
func (a *Agent) Carries() bool {
	self, isMember := a.selfMember()
	// A node without a member record, such as a standalone node, handles media too.
	return !isMember || self.Role == members.Media
}

// selfMember returns this node's member record.
func (a *Agent) selfMember() (members.Node, bool) {
	for _, n := range a.cachedMembers() {
		if n.ID == a.id {
			return n, true
		}
	}
	return members.Node{}, false
}

// cachedMembers returns the members as of the last poll.
func (a *Agent) cachedMembers() []members.Node {
	if p := a.memberCache.Load(); p != nil {
		return *p
	}
	return nil
}

// updatePeers rereads the members and the administrator's choice of a single voter, caches both, and
// passes the other members' addresses to the transport. A node that has just joined has no
// replicated state yet, so it uses the peer list from its credentials instead.
func (a *Agent) updatePeers(ctx context.Context) {
	a.peersMu.Lock()
	defer a.peersMu.Unlock()
	creds, _ := a.creds.Have()
	index := a.node.Index()
	records, err := a.members.Nodes(ctx)
	if err != nil && index > 0 { // at index 0 the tables do not exist yet
		a.log.Warn("failed to read cluster members", "error", err)
		return
	}
	a.memberCache.Store(&records)
	if self, isMember := a.selfMember(); isMember {
		a.isDraining.Store(self.Draining)
	}
	if voter, err := a.voterChoice(ctx); err == nil {
		a.cachedVoter.Store(voter)
	}
	var known []join.Peer
	for _, n := range records {
		if n.ID != a.id {
			known = append(known, join.Peer{ID: n.ID, Addresses: n.Addresses})
		}
	}
	if len(records) == 0 {
		known = creds.Peers
	}
	var peers []transport.Peer
	// newestPeers substitutes the peer list saved on disk if that list is newer than the database.
	for _, p := range a.newestPeers(index, known) {
		peers = append(peers, transport.Peer{ID: p.ID, Addresses: p.Addresses})
	}
	a.network.SetPeers(peers)
}

// trackMembers watches the membership, announces this node's record and renews its certificate.
func (a *Agent) trackMembers(ctx context.Context) error {
	tick := retry.NewTicker(membershipPollInterval)
	var lastIndex uint64
	// To announce is to write this node's addresses and versions to the replicated state. Resetting
	// lastAnnounce to the zero time makes an announcement due at once.
	var lastAnnounce, lastAddressCheck time.Time
	addresses := a.addresses()
	// HoldVersions reports whether migrations must be postponed. While it returns true, the node does
	// not announce its newer schema and command versions, so that the state is not migrated and the
	// previous release can still open it.
	versionsHeld := a.opts.HoldVersions != nil
	for {
		if versionsHeld && !a.opts.HoldVersions() {
			// Announce now, because the migration waits for the announcement.
			versionsHeld, lastAnnounce = false, time.Time{}
		}
		if index := a.node.Index(); index != lastIndex { // the replicated state has changed
			lastIndex = index
			a.updatePeers(ctx)
			a.savePeers()
			if err := a.switchToCurrentCA(ctx); err != nil && ctx.Err() == nil {
				lastIndex = 0 // repeat this block in the next iteration
				a.log.Warn("failed to switch to the new cluster CA; retrying", "error", err)
			}
		}
		a.noteConnectedPeers(ctx)
		if a.Several() && time.Since(lastAddressCheck) >= membershipPollInterval {
			lastAddressCheck = time.Now()
			if current := a.addresses(); !slices.Equal(current, addresses) {
				addresses, lastAnnounce = current, time.Time{}
			}
		}
		_, isInCluster := a.creds.Have()
		if isInCluster && time.Since(lastAnnounce) > announceInterval && a.node.Quorum() {
			lastAnnounce = a.announceSelf(ctx)
			a.removeAbsent(ctx)
		}
		if a.creds.Due() { // the certificate is due for renewal
			if err := a.renew(ctx); err != nil && ctx.Err() == nil {
				a.log.Warn("failed to renew node certificate; retrying", "error", err)
			}
		}
		select {
		case <-tick.Next():
		case <-a.node.Changed():
		case <-ctx.Done():
			// Save the latest list of members for the next start.
			a.updatePeers(context.WithoutCancel(ctx))
			a.noteConnectedPeers(context.WithoutCancel(ctx))
			a.savePeers()
			return nil
		}
	}
}

// announceSelf writes this node's record to the replicated state. It returns the time from which the
// next announceInterval counts.
func (a *Agent) announceSelf(ctx context.Context) time.Time {
	began := time.Now()
	if err := a.members.Update(ctx, a.selfRecord()); err != nil && ctx.Err() == nil {
		a.log.Warn("failed to announce this node to the cluster; retrying", "error", err)
		// Backdate the attempt, so that the next attempt is due in announceRetryDelay.
		return began.Add(announceRetryDelay - announceInterval)
	}
	return began
}

// removeAbsent removes nodes that were admitted long ago but never connected, for example because
// the join response was lost.
func (a *Agent) removeAbsent(ctx context.Context) {
	if !a.node.Leads() {
		return
	}
	removed, err := a.members.RemoveAbsent(ctx, a.node.Now())
	if err != nil && ctx.Err() == nil {
		a.log.Warn("failed to remove nodes that never connected; retrying", "error", err)
	}
	if len(removed) > 0 {
		a.log.Info("removed nodes that did not connect within a day of joining", "nodes", removed)
	}
}
