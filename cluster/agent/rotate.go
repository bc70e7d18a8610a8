package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"shoal/cluster/ca"
	"shoal/cluster/members"
	"shoal/cluster/state"
)

// A rotation replaces the cluster's certificate authority (CA) after a node has been stolen. The
// remaining members get certificates from the new CA, so that the stolen credentials stop working.
// A command set is the numbered version of the Raft commands that a node's program supports. A
// forced promotion makes this node the only voter without a quorum, and takes a restart.

const (
	// rotationService is the node-to-node service that prepares a member for a new CA.
	rotationService = "rotate"
	// rotationCommandSet is the first command set that can replace the CA.
	rotationCommandSet = state.CommandSet030
)

// ErrMustRestart is returned by Rotate if the node must restart as the only voter before the
// rotation can continue.
var ErrMustRestart = errors.New("the node must restart as the only voter")

// PlanRotation decides which members survive a replacement of the CA. It returns the members that
// can receive new credentials, and the members that must be removed, which include the stolen
// nodes. Unless force is set, it fails if a node that was not stolen would have to be removed.
func (a *Agent) PlanRotation(ctx context.Context, stolen []string, force bool) (keep, drop []members.Node, err error) {
	records, err := a.Members(ctx)
	if err != nil {
		return nil, nil, err
	}
	if err := a.checkRevocable(stolen, records); err != nil {
		return nil, nil, err
	}
	if a.node.SupportedVersions().Commands < rotationCommandSet {
		return nil, nil, errOutdated(a.Name())
	}
	if len(records) == 0 {
		// No cluster has been created, so this node is the only one to keep.
		return []members.Node{{ID: a.id, Name: a.Name()}}, nil, nil
	}
	survivorIDs, err := a.rotationSurvivors(stolen, records)
	if err != nil {
		return nil, nil, err
	}
	var offlineNames []string
	for _, n := range records {
		switch {
		case !slices.Contains(survivorIDs, n.ID):
			drop = append(drop, n)
			if !slices.Contains(stolen, n.ID) {
				offlineNames = append(offlineNames, n.Name)
			}
		case n.ID != a.id && n.SupportedVersions().Commands < rotationCommandSet:
			return nil, nil, errOutdated(n.Name)
		default:
			keep = append(keep, n)
		}
	}
	if len(offlineNames) > 0 && !force {
		return nil, nil, &state.Refusal{Code: "nodes_offline", Text: fmt.Sprintf(
			"These nodes cannot get new credentials, because they or a majority of the voters are unreachable: %s. "+
				"Bring all nodes online, or use --force to remove these too, which loses the recordings that only they store.",
			strings.Join(offlineNames, ", "))}
	}
	return keep, drop, nil
}

// checkRevocable checks that each stolen node is a member other than this node.
func (a *Agent) checkRevocable(stolen []string, records []members.Node) error {
	for _, id := range stolen {
		if id == a.id {
			return &state.Refusal{Code: "remove_own_node", Text: "A node cannot revoke itself. Use another node."}
		}
		if !slices.ContainsFunc(records, func(n members.Node) bool { return n.ID == id }) {
			return members.ErrNoMember
		}
	}
	return nil
}

// rotationSurvivors returns the IDs of the members that can receive new credentials.
func (a *Agent) rotationSurvivors(stolen []string, records []members.Node) ([]string, error) {
	var ids []string
	for _, n := range records {
		if a.Alive(n.ID) && !slices.Contains(stolen, n.ID) {
			ids = append(ids, n.ID)
		}
	}
	if !slices.Contains(ids, a.id) {
		return nil, errors.New("this node was removed from the cluster")
	}
	if !a.isMajority(ids) {
		return []string{a.id}, nil // a forced promotion is needed, which excludes all other nodes
	}
	return ids, nil
}

func errOutdated(name string) error {
	return &state.Refusal{Code: "node_outdated", Text: fmt.Sprintf(
		"Node %s runs an older version of Shoal, or an update that is not confirmed yet. Finish upgrading the remaining nodes first.",
		name)}
}

// isMajority reports whether the nodes include a majority of the voters.
func (a *Agent) isMajority(ids []string) bool {
	voteMargin := 0
	for _, s := range a.node.Servers() {
		switch {
		case s.Voter && slices.Contains(ids, s.ID):
			voteMargin++
		case s.Voter:
			voteMargin--
		}
	}
	return voteMargin > 0
}

// Rotate removes the members in drop, and replaces the CA and the join tokens. When it has
// succeeded, only the members in keep can read or change the replicated state, even if an attacker
// has the old secrets. After any error or crash the kept members still form a cluster, and Rotate
// can be called again.
func (a *Agent) Rotate(ctx context.Context, keep, drop []string) error {
	records, err := a.Members(ctx)
	if err != nil {
		return err
	}
	if len(records) == 0 { // without members there is no CA
		return nil
	}
	// Catch up with the cluster and read the members again. Skip this if only this node is kept and
	// it is not a majority of the voters: catchUp needs a quorum, which such a node may not have.
	if len(keep) > 1 || a.isMajority(keep) {
		if err := a.catchUp(ctx); err != nil {
			return err
		}
		if records, err = a.Members(ctx); err != nil {
			return err
		}
	}
	// Compare keep and drop with the current members. The two lists can be outdated if this node was
	// switched off or downgraded after PlanRotation made them.
	var keptPeers, toRemove []members.Node
	for _, n := range records {
		switch {
		case slices.Contains(drop, n.ID):
			toRemove = append(toRemove, n)
		case !slices.Contains(keep, n.ID):
			return fmt.Errorf("node %s has joined since the revocation began", n.Name)
		case n.ID != a.id:
			keptPeers = append(keptPeers, n)
		}
	}
	if !a.isMajority(keep) {
		if len(keep) > 1 {
			return errors.New("the remaining nodes are no longer a majority of the voters")
		}
		// This node remains alone, so it restarts as the only voter. The next call of Rotate then
		// removes the other members.
		const noVoterToRemove = ""
		if err := a.requestPromotion(noVoterToRemove); err != nil {
			return err
		}
		return ErrMustRestart
	}
	for _, n := range toRemove {
		if err := a.members.Remove(ctx, n.ID); err != nil {
			return fmt.Errorf("remove node %s: %w", n.Name, err)
		}
	}
	a.updatePeers(ctx)
	return a.replaceCA(ctx, keep, keptPeers)
}

// replaceCA creates a new CA and issues credentials from it to this node and its peers. The peers
// must include every other member.
func (a *Agent) replaceCA(ctx context.Context, keepIDs []string, peers []members.Node) error {
	for _, n := range peers {
		if !a.Alive(n.ID) { // fail before writing to any disk, because the caller retries
			return fmt.Errorf("node %s is unreachable", n.Name)
		}
	}
	// If an outdated node has just left, this call returns state.ErrNotYet until the leader has
	// migrated the state.
	rotation, err := a.server.BeginRotation(ctx, a.id, keepIDs)
	if err != nil {
		return fmt.Errorf("create cluster CA: %w", err)
	}
	var g errgroup.Group
	for _, n := range peers {
		g.Go(func() error {
			c, err := a.network.Open(ctx, n.ID, rotationService)
			if err == nil {
				err = rotation.Prepare(ctx, c, n.ID)
				_ = c.Close()
			}
			if err != nil {
				return fmt.Errorf("give node %s new credentials: %w", n.Name, err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if err := rotation.Commit(ctx); err != nil {
		return fmt.Errorf("replace cluster CA: %w", err)
	}
	return a.switchToCurrentCA(ctx)
}

// serveRotation accepts credentials from a new CA, but only after this node has disconnected the
// removed members.
func (a *Agent) serveRotation(_ string, c net.Conn) { a.server.ServeRotation(c, a.catchUp) }

// catchUp waits until this node has applied all committed changes, and then updates the transport
// with the current members and CA.
func (a *Agent) catchUp(ctx context.Context) error {
	if err := a.node.Consistent(ctx); err != nil {
		return err
	}
	a.updatePeers(ctx)
	return a.switchToCurrentCA(ctx)
}

// switchToCurrentCA switches to the CA in the replicated state if the CA has been replaced, and
// closes the connections that were authenticated only by the old CA.
func (a *Agent) switchToCurrentCA(ctx context.Context) error {
	authority, ok, err := a.members.Authority(ctx)
	if err != nil {
		return err
	}
	if !ok {
		return nil
	}
	switched, err := a.creds.SwitchAuthority(authority.Certificate)
	if switched {
		a.network.Reverify()
		a.log.Info("cluster CA replaced")
	}
	return err
}

// CheckSecret fails if secret does not decrypt the key of the current CA. It checks nothing if the
// secret is empty or there is no CA, as on a node that has never been in a cluster.
func (a *Agent) CheckSecret(ctx context.Context, secret []byte) error {
	if len(secret) == 0 {
		return nil
	}
	authority, hasCA, err := a.members.Authority(ctx)
	if hasCA {
		_, err = ca.Open(authority.Certificate, authority.Sealed, secret)
	}
	return err
}
