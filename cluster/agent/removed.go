package agent

import (
	"context"
	"path/filepath"
	"slices"

	"shoal/cluster/members"
	"shoal/internal/sys/atomicfile"
)

// removedFile marks a node that has learned of its removal. It is in the cluster directory, which
// joining again replaces.
const removedFile = "cluster/removed"

// WasRemoved reports whether the node in a data directory was removed, and is not about to join again.
func WasRemoved(dataDir string) bool {
	return !isMissing(filepath.Join(dataDir, removedFile)) && PreparedJoin(dataDir) == ""
}

// Removed returns a channel that is closed once this node knows that it was removed from its cluster.
func (a *Agent) Removed() <-chan struct{} { return a.removed }

// IsRemoved reports whether the channel of Removed is closed.
func (a *Agent) IsRemoved() bool {
	select {
	case <-a.removed:
		return true
	default:
		return false
	}
}

// handleRefusal implements transport.Options.Refused. A peer that has been offline also refuses the
// nodes that have joined meanwhile, so a refusal proves a removal only if the peer knew this node.
func (a *Agent) handleRefusal(peer string, wasConnected bool) {
	if a.isKnownBy(peer) || wasConnected && a.hasCaughtUp(peer) || a.isRemovedFounder() {
		a.markRemoved()
	}
}

// hasCaughtUp reports whether a member has finished joining. Until then it may forget other members.
func (a *Agent) hasCaughtUp(peer string) bool {
	all, _ := a.members.Nodes(context.Background()) // without the list, nothing is proved
	return slices.ContainsFunc(all, func(n members.Node) bool { return n.ID == peer && !n.Expected })
}

// isRemovedFounder recognizes a removal by a release that did not save savedPeers.KnownBy. A node that
// has joined also lacks its own record while it catches up, so this works only for the founder.
func (a *Agent) isRemovedFounder() bool {
	_, isMember := a.selfMember()
	return !a.Joined() && !isMember && len(a.cachedMembers()) > 0
}

func (a *Agent) markRemoved() {
	a.removalOnce.Do(func() {
		// Without the file, the next start learns of the removal from the other nodes again.
		if path := filepath.Join(a.opts.Data, removedFile); isMissing(path) {
			if err := atomicfile.Write(path, nil, 0o600); err != nil {
				a.log.Warn("failed to record the removal of this node", "error", err)
			}
		}
		if !a.Standalone() {
			a.network.RaftLayer().Sever() // so that it leads no member that has missed the removal
		}
		close(a.removed)
	})
}

func (a *Agent) isKnownBy(peer string) bool {
	a.peersMu.Lock()
	defer a.peersMu.Unlock()
	return a.savedPeers.Generation == a.node.Generation() && slices.Contains(a.savedPeers.KnownBy, peer)
}

// noteConnectedPeers records which members know this node.
func (a *Agent) noteConnectedPeers(ctx context.Context) {
	all, err := a.Members(ctx)
	if err != nil {
		return // the next call tries again
	}
	var knownBy []string
	for _, n := range all {
		if n.ID != a.id && (a.isKnownBy(n.ID) || a.hasCaughtUp(n.ID) && a.Alive(n.ID)) {
			knownBy = append(knownBy, n.ID)
		}
	}
	a.peersMu.Lock()
	if !slices.Equal(knownBy, a.savedPeers.KnownBy) {
		a.savedPeers.KnownBy, a.savedPeers.Generation, a.peersUnsaved = knownBy, a.node.Generation(), true
	}
	a.peersMu.Unlock()
	a.savePeers()
}
