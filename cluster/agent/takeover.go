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
	// A rejected node has missed a takeover by another node, and must not start a rival cluster.
	// A witness cannot take over either, because it carries no media (Carries is false).
	if a.Standalone() || a.node.Quorum() || a.Rejected() || !a.Carries() {
		return ""
	}
	voters := slices.DeleteFunc(slices.Clone(a.node.Servers()), func(s cluster.Server) bool { return !s.Voter })
	if len(voters) != 1 || a.Alive(voters[0].ID) {
		return ""
	}
	return voters[0].ID
}

// TakeOver is like PromoteAlone, for an only voter that is lost for good. After the next Open, the
// caller removes that voter with RemoveLostVoter. All secrets stay as they are.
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
// is in progress. It is meant for the set-up in AwaitState, which a crash causes to be repeated.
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
