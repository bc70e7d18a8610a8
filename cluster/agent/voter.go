package agent

import (
	"context"
	"errors"
	"net"
	"slices"

	"shoal/cluster"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/network/listen"
	"shoal/internal/network/nodes"
)

const (
	// voterSetting is the site setting that holds the ID of the chosen voter.
	voterSetting = "voter"
	// voterCommandSet is the first version of the Raft commands with which a node can keep streaming
	// an event while it is cut off from the only voter.
	voterCommandSet = state.CommandSet040

	// noChosenVoter is the ID for ChooseVoter that lets the autopilot choose the voters.
	noChosenVoter = ""
)

var errNodeDraining = &state.Refusal{
	Code: "node_draining",
	Text: "A draining node cannot become a voter. Return it to service first.",
}

// VoterDeclaration declares the setting that holds the chosen voter.
var VoterDeclaration = siteconfig.PublishesNothing(voterSetting)

// ChosenVoter returns the member that an administrator has made the only voter, or "" if the
// autopilot chooses the voters.
func (a *Agent) ChosenVoter(ctx context.Context) (string, error) {
	// voterChoice returns the stored setting, or nil if it is unset or could not be read.
	id, err := a.voterChoice(ctx)
	// Ignore a choice whose node was removed.
	if id == nil || !a.MayBeMember(ctx, *id) {
		return "", err
	}
	return *id, nil
}

// ChooseVoter makes a node the only Raft voter, so that it accepts changes while all others are off.
// It only stores the choice. The autopilot, which is the leader's background task that adjusts the
// voters, carries it out within seconds. An empty ID lets the autopilot choose the voters again.
func (a *Agent) ChooseVoter(ctx context.Context, id string) error {
	all, err := a.Members(ctx)
	i := slices.IndexFunc(all, func(n members.Node) bool { return n.ID == id })
	switch {
	case a.Standalone():
		return ErrStandalone
	case err != nil:
		return err
	case a.UnreachableVoter() != "":
		return errVoterUnreachable
	case id == noChosenVoter:
		return a.storeVoterChoice(ctx, id)
	case i < 0:
		return members.ErrNoMember
	case all[i].Role != members.Media:
		return errors.New("a witness cannot be the only voter")
	// An Expected node has just been admitted and has not connected yet, so it may be chosen anyway.
	case !all[i].Expected && !a.Alive(id):
		return errors.New("the node is unreachable")
	case a.node.Versions().Commands < voterCommandSet:
		return state.ErrNotYet
	}
	if err := a.checkMayVote(ctx, id); err != nil {
		return err
	}
	return a.storeVoterChoice(ctx, id)
}

// storeVoterChoice stores the chosen voter, or noChosenVoter, without any check.
func (a *Agent) storeVoterChoice(ctx context.Context, id string) error {
	settings := siteconfig.New(a.node, a.node)
	if id == noChosenVoter {
		return settings.Delete(ctx, voterSetting)
	}
	return settings.Set(ctx, voterSetting, id)
}

// checkMayVote refuses to give a vote to a draining node, whose removal may be in progress.
func (a *Agent) checkMayVote(ctx context.Context, id string) error {
	all, err := a.currentMembers(ctx)
	if err != nil {
		return err
	}
	node, err := findMember(all, id)
	if err != nil {
		return err
	}
	if node.Draining {
		return errNodeDraining
	}
	return nil
}

// AtVenue reports whether a node is expected to keep working while it is cut off from the cluster,
// like a computer at an event venue. If an administrator has chosen a voter and that node has its
// vote, this is true of every other node. Otherwise it is true of none. AtVenue does no I/O.
func (a *Agent) AtVenue(id string) bool {
	voter := a.cachedVoter.Load()
	return voter != nil && *voter != id && a.votes(*voter)
}

// votes reports whether the node is a voter in Raft's current configuration.
func (a *Agent) votes(id string) bool {
	return slices.Contains(a.node.Servers(), cluster.Server{ID: id, Voter: true})
}

// choosePublicServer is called when a node has been added at the given address. It makes the new
// node the only voter if that node looks like a server on the Internet: it is the only other member,
// it is not a witness, it is outside this node's subnets, and this node has no public address.
func (a *Agent) choosePublicServer(ctx context.Context, address net.Addr) error {
	all, err := a.Members(ctx)
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(all, func(n members.Node) bool { return n.ID == a.id })
	isPair := len(others) == 1 && others[0].Role == members.Media
	if !isPair || nodes.HasPublicAddress(a.addresses()) {
		return nil
	}
	if nodes.ReadSubnets().Contains(listen.HostOf(address)) {
		return nil
	}
	return a.ChooseVoter(ctx, others[0].ID)
}
