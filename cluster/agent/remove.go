package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/internal/sys/retry"
)

const (
	handOverPollInterval = 100 * time.Millisecond
	// handOverTimeout leaves time for a reply within the 30 s limit of an HTTP request.
	handOverTimeout = 20 * time.Second
)

var (
	errRemoveSelf = &state.Refusal{Code: "remove_own_node", Text: "A node cannot remove itself. Remove it from another node."}
	errLastMedia  = &state.Refusal{
		Code: "last_media_node",
		Text: "No other reachable node accepts encoders. Add one, turn one on or return one to service first.",
	}
	errVoteNotMoved = &state.Refusal{
		Code: "vote_not_moved",
		Text: "The node could not hand over its vote, so it was not removed. Check that the nodes can reach each other, and try again.",
	}
)

// SetDraining sets whether a node is draining. It does not wait for the node's streams to end. It
// refuses to drain the last reachable node that accepts encoders.
func (a *Agent) SetDraining(ctx context.Context, id string, draining bool) error {
	if a.Standalone() {
		return ErrStandalone
	}
	if draining {
		var release func()
		ctx, release = a.requireSuccessor(ctx, id)
		defer release()
	}
	return a.members.Drain(ctx, id, draining)
}

// Remove removes another node from the cluster, and returns the IDs of the remaining nodes. The node
// hands over its vote first, because the others disconnect it as soon as it is no longer a member.
//
// The check can refuse the removal. It runs before the first change, and again before the last.
func (a *Agent) Remove(ctx context.Context, id string, check func(context.Context) error) (remaining []string, err error) {
	switch {
	case a.Standalone():
		return nil, ErrStandalone
	case id == a.id:
		return nil, errRemoveSelf
	case a.UnreachableVoter() != "":
		return nil, errVoterUnreachable
	}
	all, err := a.currentMembers(ctx)
	if err != nil {
		return nil, err
	}
	node, err := findMember(all, id)
	if err != nil {
		return nil, err
	}
	successor, err := a.successorOf(id, all)
	if err != nil {
		return nil, err
	}
	if err := check(ctx); err != nil {
		return nil, err
	}
	// A draining node gets no new vote or recording, and two nodes cannot remove each other.
	if err := a.SetDraining(ctx, id, true); err != nil {
		return nil, err
	}
	if err := a.removeDrained(ctx, id, successor, check); err != nil {
		if !node.Draining {
			err = errors.Join(err, a.members.Drain(context.WithoutCancel(ctx), id, false))
		}
		return nil, err
	}
	for _, n := range all {
		if n.ID != id {
			remaining = append(remaining, n.ID)
		}
	}
	return remaining, nil
}

func (a *Agent) removeDrained(ctx context.Context, id, successor string, check func(context.Context) error) error {
	if err := a.takeVote(ctx, id, successor); err != nil {
		return err
	}
	if err := check(ctx); err != nil {
		return err
	}
	ctx, release := a.requireSuccessor(ctx, id)
	defer release()
	return a.members.Remove(ctx, id)
}

// takeVote makes a draining node a non-voter, and leaves the others with a quorum.
func (a *Agent) takeVote(ctx context.Context, id, successor string) error {
	chosen, err := a.ChosenVoter(ctx)
	if err != nil {
		return err
	}
	hasOtherLeader := a.node.Leader() != id || a.votes(successor)
	if chosen != id && hasOtherLeader && a.hasQuorumWithout(id) {
		return a.demote(ctx, id)
	}
	// Promoting the successor from here would race with the autopilot, which keeps the number of
	// voters odd. Choosing it as the only voter makes the autopilot do the work, in any release.
	if a.node.Versions().Commands < voterCommandSet {
		return state.ErrNotYet
	}
	if err := a.storeVoterChoice(ctx, successor); err != nil {
		return err
	}
	err = a.awaitHandOver(ctx, func() bool { return a.node.Leader() == successor && !a.votes(id) })
	if err == nil {
		err = a.demote(ctx, id)
	}
	if err == nil && chosen == id {
		chosen = noChosenVoter
	}
	return errors.Join(err, a.storeVoterChoice(context.WithoutCancel(ctx), chosen))
}

// demote makes a node a non-voter. It asks the leader even if the node seems to have no vote, because
// the leader may just have promoted it.
func (a *Agent) demote(ctx context.Context, id string) error {
	// Raft shuts down a leader that is demoted. The autopilot moves the leadership off a draining node.
	err := a.awaitHandOver(ctx, func() bool { return a.node.Leader() != id && a.node.Leader() != "" })
	if err != nil {
		return err
	}
	if err := a.node.Demote(ctx, id); err != nil {
		return fmt.Errorf("demote node: %w", err)
	}
	return nil
}

func (a *Agent) awaitHandOver(ctx context.Context, isDone func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	for range retry.Poll(ctx, handOverPollInterval) {
		if isDone() {
			return nil
		}
	}
	return errVoteNotMoved
}

// hasQuorumWithout reports whether most of the other voters are reachable.
func (a *Agent) hasQuorumWithout(id string) bool {
	var voters, reachable int
	for _, s := range a.node.Servers() {
		if !s.Voter || s.ID == id {
			continue
		}
		voters++
		if a.Alive(s.ID) {
			reachable++
		}
	}
	return reachable > voters/2
}

// successorOf returns a reachable member that accepts encoders in place of the given one. It prefers
// this node.
func (a *Agent) successorOf(id string, all []members.Node) (string, error) {
	successor := ""
	for _, n := range all {
		acceptsEncoders := n.ID != id && n.Role == members.Media && !n.Draining && a.Alive(n.ID)
		if acceptsEncoders && (successor == "" || n.ID == a.id) {
			successor = n.ID
		}
	}
	if successor == "" {
		return "", errLastMedia
	}
	return successor, nil
}

// requireSuccessor returns a context whose commands fail unless the member has a successor.
func (a *Agent) requireSuccessor(ctx context.Context, id string) (_ context.Context, release func()) {
	return members.Require(ctx, func(all []members.Node) error {
		if _, err := findMember(all, id); err != nil {
			return err
		}
		_, err := a.successorOf(id, all)
		return err
	})
}

// currentMembers is like Members, but includes every change that any node has acknowledged.
func (a *Agent) currentMembers(ctx context.Context) ([]members.Node, error) {
	if err := a.node.Consistent(ctx); err != nil {
		return nil, err
	}
	return a.members.Nodes(ctx)
}

func findMember(all []members.Node, id string) (members.Node, error) {
	i := slices.IndexFunc(all, func(n members.Node) bool { return n.ID == id })
	if i < 0 {
		return members.Node{}, members.ErrNoMember
	}
	return all[i], nil
}
