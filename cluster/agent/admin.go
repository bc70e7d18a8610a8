package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"shoal/cluster"
	"shoal/cluster/autopilot"
	"shoal/cluster/members"
	"shoal/internal/network/control"
	"shoal/internal/sys/atomicfile"
)

// Status returns this node's view of the cluster. If withHash is true, it also computes a checksum
// of the whole replicated state.
func (a *Agent) Status(ctx context.Context, withHash bool) (control.Status, error) {
	status := a.node.Status()
	out := control.Status{
		Node:       status.ID,
		Leader:     status.Leader,
		Quorum:     status.Quorum,
		Term:       status.Term,
		Applied:    status.Applied,
		Generation: status.Generation,
		Commands:   a.node.Versions().Commands,
	}
	switch {
	case status.Err != nil:
		out.Error = status.Err.Error()
	case status.Severed:
		out.Error = "This node's disk is not responding, so the node has disconnected from the cluster."
	case status.Stalled:
		out.Error = "This node's disk is not responding."
	case status.Removed || a.IsRemoved():
		out.Error = "This node was removed from the cluster. Join it again, or empty its data directory to use it elsewhere."
	case status.DiskFull:
		out.Error = "The disk is full: changes are rejected until space is freed."
	}
	if withHash {
		var err error
		if out.Hash, _, err = a.node.Hash(ctx); err != nil {
			return out, err
		}
	}
	if a.Standalone() {
		out.Nodes = []control.Member{{
			ID:       status.ID,
			Name:     a.Name(),
			Role:     string(members.Media),
			Voter:    true,
			Alive:    true,
			Version:  a.opts.Registry.Program,
			Commands: a.node.SupportedVersions().Commands,
		}}
		return out, nil
	}
	records, err := a.members.Nodes(ctx)
	if err != nil {
		return out, err
	}
	if len(records) == 0 {
		// The member table is empty until a cluster is created, so list this node alone.
		records = []members.Node{a.selfRecord()}
	}
	links := a.links() // the status of the connection to each other node
	for _, n := range records {
		link := links[n.ID]
		m := control.Member{
			ID:       n.ID,
			Name:     n.Name,
			Role:     string(n.Role),
			Alive:    link.Alive || n.ID == status.ID,
			Draining: n.Draining,
			Version:  n.Version,
			Site:     n.Site,
			URL:      n.URL,
			RTMP:     n.RTMP,
			Address:  link.Address,
			RTT:      link.RTT.Seconds() * 1000, // milliseconds
			// Expected means that the node was admitted but has not connected yet.
			Expected: n.Expected && !link.Alive,
			Voter:    slices.Contains(status.Servers, cluster.Server{ID: n.ID, Voter: true}),
			Commands: n.SupportedVersions().Commands,
		}
		out.Nodes = append(out.Nodes, m)
	}
	if out.ChosenVoter, err = a.ChosenVoter(ctx); err != nil {
		return out, err
	}
	pilotMembers, err := autopilotCluster{a}.Members(ctx)
	out.Advice = autopilot.Advice(pilotMembers, autopilotCluster{a}.Servers())
	return out, err
}

// Promote makes a node a Raft voter. If an administrator had chosen one node as the only voter (see
// ChooseVoter), Promote cancels that choice. The autopilot, which is the leader's background task
// that adjusts the set of voters, then manages the voters again.
func (a *Agent) Promote(ctx context.Context, id string) error {
	if a.Standalone() {
		return ErrStandalone
	}
	if a.UnreachableVoter() != "" {
		return errVoterUnreachable
	}
	if err := a.checkMayVote(ctx, id); err != nil {
		return err
	}
	view := autopilotCluster{a}
	pilotMembers, err := view.Members(ctx)
	if err != nil {
		return err
	}
	// The number of voters must stay odd, so a second node may have to be promoted too.
	toPromote, reason := autopilot.Promotion(id, pilotMembers, view.Servers())
	if reason != "" {
		return errors.New(reason)
	}
	if chosen, _ := a.ChosenVoter(ctx); chosen != "" && len(toPromote) > 0 {
		// Clear the choice of a single voter, or the autopilot would demote the new voters again.
		if err := a.ChooseVoter(ctx, noChosenVoter); err != nil {
			return err
		}
	}
	for _, n := range toPromote {
		if err := a.node.Promote(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// PromoteAlone requests a forced promotion, which makes this node the only voter at the next Open.
// It fails while the cluster has a quorum.
func (a *Agent) PromoteAlone() error {
	err := a.checkForcedPromotion()
	if err != nil {
		return err
	}
	const noVoterToRemove = ""
	return a.requestPromotion(noVoterToRemove)
}

// checkForcedPromotion returns an error unless this node may make itself the only voter.
func (a *Agent) checkForcedPromotion() error {
	switch {
	case a.Standalone():
		return ErrStandalone
	case a.node.Quorum():
		return errors.New("the cluster has a quorum, so --force is not needed: use \"shoal cluster promote NODE\"")
	case a.node.Status().Incomplete:
		return errors.New("this node has lost its copy of the data: start the other nodes, promote one of them, or restore a backup")
	}
	return nil
}

// requestPromotion creates the file that makes the next Open force a promotion. The file holds
// the ID of the voter to remove afterwards, if there is one.
func (a *Agent) requestPromotion(lostVoter string) error {
	err := atomicfile.Write(filepath.Join(a.opts.Data, promoteFile), []byte(lostVoter), 0o600)
	if err != nil {
		return fmt.Errorf("prepare forced promotion: %w", err)
	}
	a.promotionRequested.Store(true)
	return nil
}

// Token creates a join token. The first token also creates the cluster's certificate authority.
func (a *Agent) Token(ctx context.Context, req control.TokenRequest) (control.Token, error) {
	if a.Standalone() {
		return control.Token{}, ErrStandalone
	}
	server := a.server
	// Create the cluster if there is none yet.
	if err := server.CreateCluster(ctx, a.selfRecord()); err != nil {
		return control.Token{}, err
	}
	role := members.Role(cmp.Or(req.Role, string(members.Media)))
	t, expires, err := server.Token(ctx, role, cmp.Or(req.TTL, time.Hour), cmp.Or(req.Uses, 1))
	if err != nil {
		return control.Token{}, err
	}
	return control.Token{Token: t.String(), Expires: expires, Addresses: a.addresses()}, nil
}

// Tokens lists the join tokens that are still valid.
func (a *Agent) Tokens(ctx context.Context) ([]members.Token, error) {
	if a.Standalone() {
		return nil, ErrStandalone
	}
	return a.members.Tokens(ctx, a.node.Now())
}

// RevokeToken invalidates a join token.
func (a *Agent) RevokeToken(ctx context.Context, id string) error {
	return a.members.RevokeToken(ctx, id)
}
