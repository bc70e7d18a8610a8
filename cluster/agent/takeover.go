package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/cluster"
	"shoal/cluster/members"
	"shoal/cluster/state"
)

var (
	// errVoterUnreachable refuses a change of the voters that would need the only voter itself.
	errVoterUnreachable = &state.Refusal{
		Code: "voter_unreachable",
		Text: `The server that saves changes is unreachable. Wait until it is back. ` +
			`If it will never return, choose "The server is gone for good" under Admin > System > Servers.`,
	}
	errNoTakeover = &state.Refusal{
		Code: "takeover_unavailable",
		Text: "That server is reachable again, or another node has taken its place. Nothing was changed.",
	}
)

// UnreachableVoter returns the ID of the cluster's only voter if this node cannot reach it and could
// take its place (see TakeOver). Otherwise it returns "".
func (a *Agent) UnreachableVoter() string {
	// No takeover is needed on a standalone node or with a quorum. Rejected means that this node
	// was removed or has missed another takeover, so it must not start a rival cluster. Carries is
	// false for a witness, which only votes and cannot serve media.
	if a.Standalone() || a.node.Quorum() || a.Rejected() || !a.Carries() {
		return ""
	}
	voters := slices.DeleteFunc(slices.Clone(a.node.Servers()), func(s cluster.Server) bool { return !s.Voter })
	if len(voters) != 1 || a.Alive(voters[0].ID) {
		return ""
	}
	return voters[0].ID
}

// TakeOver requests that this node replace the cluster's only voter, which is lost for good. As
// with PromoteAlone, the node becomes the only voter at the next Open. The caller must then remove
// the lost voter with RemoveLostVoter. Keys and other secrets are not replaced.
func (a *Agent) TakeOver(lostVoter string) error {
	if lostVoter == "" || lostVoter != a.UnreachableVoter() {
		return errNoTakeover
	}
	err := a.checkForcedPromotion()
	if err != nil {
		return err
	}
	return a.requestPromotion(lostVoter)
}

// RemoveLostVoter completes a TakeOver and returns the ID of the removed node, or "" if no takeover
// is in progress. Call it from the setUp function that is passed to AwaitState. The takeover stays
// in progress until setUp succeeds, so the removal is repeated after a crash.
func (a *Agent) RemoveLostVoter(ctx context.Context) (string, error) {
	if a.lostVoter == "" {
		return "", nil
	}
	err := a.members.Remove(ctx, a.lostVoter)
	if err != nil && !errors.Is(err, members.ErrNoMember) {
		return "", fmt.Errorf("remove the lost voter: %w", err)
	}
	a.updatePeers(ctx)
	return a.lostVoter, nil
}

// PromotionRequested reports whether this node is about to restart as the only voter.
func (a *Agent) PromotionRequested() bool { return a.promotionRequested.Load() }
