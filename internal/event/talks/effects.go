package talks

import (
	"context"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
	"shoal/internal/sys/narrow"
)

// The Declare methods describe each command to package effect: whether it can withdraw content, and
// how it may wait in a node's offline queue while there is no quorum. The "merge" later applies that
// queue to the cluster's state. It refuses a command whose Target the cluster has changed meanwhile,
// unless the command is Unguarded.

// Declare is like that of a saveProgram, except for the target and for how it finds a withdrawal.
func (c *editProgram) Declare() effect.Declaration {
	d := (&saveProgram{Stream: c.Stream, Talks: c.Changed}).Declare()
	d.Offline.Target = effect.Target{ID: &c.Stream}
	d.Offline.Find = c.findWithdrawal
	return d
}

func (c *saveProgramV1) Declare() effect.Declaration {
	d := new(c.upgrade()).Declare()
	d.Offline.Target.ID = &c.Stream
	return d
}

func (c *saveProgram) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Stream, Withdraws: effect.Sometimes, Offline: &effect.Offline{
		Target: effect.Target{ID: &c.Stream, IDField: "stream"},
		Label:  "program",
		Find:   c.findWithdrawal,
	}}
}

func (c *editProgram) findWithdrawal(q state.Querier) (effect.Finding, error) {
	return findProgramWithdrawal(q, c.Stream, c.Order, c.Changed)
}

func (c *saveProgram) findWithdrawal(q state.Querier) (effect.Finding, error) {
	var ids []string
	for _, t := range c.Talks {
		ids = append(ids, t.ID)
	}
	return findProgramWithdrawal(q, c.Stream, ids, c.Talks)
}

// findProgramWithdrawal looks for a talk that a new program removes or marks Do not record, or from
// whose texts it removes a word, such as a speaker's name. ids lists all talks of the new program.
func findProgramWithdrawal(q state.Querier, stream int64, ids []string, changed []Talk) (effect.Finding, error) {
	old, err := readProgram(context.Background(), q, stream)
	if err != nil {
		return effect.NothingWithdrawn, err
	}
	for _, t := range old.Talks {
		if !slices.Contains(ids, t.ID) {
			return effect.Withdrawn, nil
		}
	}
	for _, t := range changed {
		var before Talk
		if i := old.index(t.ID); i >= 0 {
			before = old.Talks[i]
		}
		edit := narrow.TextEdit{Old: before.text(), New: t.text()}
		if t.DoNotRecord && !before.DoNotRecord || edit.RemovesWords() {
			return effect.Withdrawn, nil
		}
	}
	return effect.NothingWithdrawn, nil
}

// text returns all the words that guests can read about a talk.
func (t Talk) text() string { return t.Title + "\n" + t.Speakers + "\n" + t.Abstract }

// Declare passes a copy of the stream's ID as the target. The merge may write another ID through that
// pointer, and the copy keeps that write from changing this command.
func (c *startTalk) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Stream, Withdraws: effect.Sometimes, Offline: &effect.Offline{
		Target:     effect.Target{ID: new(c.Stream)},
		Label:      "talk",
		Unguarded:  true,
		Automatic:  true,
		AnyCluster: true,
		Since040:   true,
	}}
}

func (c *startTalkV2) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Stream, Withdraws: effect.Sometimes, Offline: &effect.Offline{
		Target:     effect.Target{UUID: &c.UUID},
		Label:      "talk",
		Find:       c.findWithdrawal,
		Unguarded:  true,
		Automatic:  true,
		AnyCluster: true,
		Since040:   true,
	}}
}

// findWithdrawal recognizes the start of a talk that is not recorded. The command that ends such a talk
// counts too, because the room records nothing more until it is stored. c.Talk is the talk that starts,
// and c.Follows describes the one that was running.
func (c *startTalkV2) findWithdrawal(state.Querier) (effect.Finding, error) {
	switch {
	case c.Talk.DoNotRecord && c.Follows.Unrecorded && c.Follows.Talk == c.Talk.ID:
		return effect.AlreadyWithdrawn, nil
	case c.Talk.DoNotRecord || c.Follows.Unrecorded:
		return effect.Withdrawn, nil
	}
	return effect.NothingWithdrawn, nil
}

func (*holdSession) Declare() effect.Declaration { return effect.Online(effect.Session, effect.Always) }

// Declare names no target, so that the merge applies the command whatever becomes of the edit.
func (c *changeRefusals) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Channel, Withdraws: effect.Sometimes, Offline: &effect.Offline{Find: c.findWithdrawal}}
}

func (c *changeRefusals) findWithdrawal(state.Querier) (effect.Finding, error) {
	if len(c.Refuse) > 0 || slices.ContainsFunc(c.Doubts, func(d Doubt) bool { return !d.Settled }) {
		return effect.Withdrawn, nil
	}
	return effect.NothingWithdrawn, nil
}

// Declare names no target, like that of a changeRefusals.
func (c *changeUnclearConsents) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Channel, Withdraws: effect.Sometimes, Offline: &effect.Offline{Find: c.findWithdrawal}}
}

func (c *changeUnclearConsents) findWithdrawal(state.Querier) (effect.Finding, error) {
	if slices.ContainsFunc(c.Set, func(u UnclearConsent) bool { return !u.Allowed }) {
		return effect.Withdrawn, nil
	}
	return effect.NothingWithdrawn, nil
}

// Declare names no target, so that the merge reports no second conflict beside that of the program.
func (*setBreaks) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Stream, Withdraws: effect.Never, Offline: &effect.Offline{}}
}

func (*setCurrentBreak) Declare() effect.Declaration {
	offline := &effect.Offline{Unguarded: true, Automatic: true, AnyCluster: true}
	return effect.Declaration{Subject: effect.Stream, Withdraws: effect.Never, Offline: offline}
}

func (*suspect) Declare() effect.Declaration {
	offline := &effect.Offline{Unguarded: true, Automatic: true, AnyCluster: true}
	return effect.Declaration{Subject: effect.Session, Withdraws: effect.Always, Offline: offline}
}
