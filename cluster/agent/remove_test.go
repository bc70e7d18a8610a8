package agent

import (
	"context"
	"errors"
	"testing"

	"shoal/internal/testkit/assert"
)

func allowRemoval(context.Context) error { return nil }

// startPair returns the only voter and its standby, once each is sure that the other knows it.
func startPair(t *testing.T) (voter, standby *Agent) {
	voter, _ = start(t, "first", t.TempDir(), loopback)
	standby, _ = addNode(t, voter, t.TempDir())
	eventually.True(t, "the nodes know each other", func() bool {
		hasUpgraded := standby.node.Versions().Commands >= voterCommandSet
		return hasUpgraded && voter.isKnownBy(standby.ID()) && standby.isKnownBy(voter.ID())
	})
	return voter, standby
}

func TestRemoveOnlyVoter(t *testing.T) {
	t.Parallel()
	voter, standby := startPair(t)
	checkConcurrentDrains(t, voter, standby)
	checkRefusedRemoval(t, voter, standby)
	checkRefusalByOutdatedMember(t, voter)
	_, err := standby.Remove(t.Context(), voter.ID(), allowRemoval)
	assert.NoError(t, err)
	eventually.True(t, "the old voter knows of its removal", voter.IsRemoved)
	if !WasRemoved(voter.opts.Data) || standby.IsRemoved() {
		t.Error("only the old voter should be marked as removed")
	}
	assert.NoError(t, standby.SetDraining(t.Context(), standby.ID(), false)) // any change needs the quorum
	chosen, err := standby.voterChoice(t.Context())
	assert.NoError(t, err)
	if chosen != nil {
		t.Errorf("node %s is still the chosen voter", *chosen)
	}
}

func checkConcurrentDrains(t *testing.T, voter, standby *Agent) {
	results := make(chan error)
	for _, a := range []*Agent{voter, standby} {
		go func() { results <- a.SetDraining(t.Context(), a.ID(), true) }()
	}
	if first, second := <-results, <-results; errors.Is(first, errLastMedia) == errors.Is(second, errLastMedia) {
		t.Errorf("draining both nodes at once returned %v and %v, want one refusal", first, second)
	}
	for _, a := range []*Agent{voter, standby} {
		assert.NoError(t, a.SetDraining(t.Context(), a.ID(), false))
	}
}

func checkRefusedRemoval(t *testing.T, voter, standby *Agent) {
	errRecorded := errors.New("the node has recorded something meanwhile")
	checks := []error{nil, errRecorded}
	_, err := voter.Remove(t.Context(), standby.ID(), func(context.Context) (err error) {
		err, checks = checks[0], checks[1:]
		return err
	})
	if !errors.Is(err, errRecorded) {
		t.Errorf("Remove returned %v", err)
	}
	assert.NoError(t, voter.checkMayVote(t.Context(), standby.ID())) // a member, and not draining
}

// A member that has missed a join refuses the new node too.
func checkRefusalByOutdatedMember(t *testing.T, voter *Agent) {
	const wasConnected = false
	voter.handleRefusal("a member that has never connected", wasConnected)
	if voter.IsRemoved() {
		t.Error("the node counts as removed")
	}
}
