package talks

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"shoal/cluster/state"
)

// editProgram is a saveProgram that carries only the talks that have changed. A board (a venue's
// node) queues its commands while it is offline, and the smaller command lets that queue hold
// hundreds of edits.
type editProgram struct {
	Stream int64 `json:"stream"`
	// Base is the digest of the program before the edit. A revision number would not identify that
	// program, because an offline board and the server can reach the same number by different edits.
	Base    string   `json:"base"`
	Order   []string `json:"order"` // the IDs of all talks
	Changed []Talk   `json:"changed,omitempty"`

	whole saveProgram // the same change with all talks, for Older; set only on the proposing node
}

func (editProgram) Kind() string { return "talks.program.edit/1" }

// readDigest returns the digest of a program's stored talks.
func readDigest(ctx context.Context, q state.Querier, stream int64) (string, error) {
	text, err := state.One(ctx, q, "program", nil, state.ScanColumn[[]byte], `SELECT talks FROM talk_program WHERE video_id = ?`, stream)
	return fmt.Sprintf("%x", sha256.Sum256(text)), err
}

// proposeEdit proposes the difference that a save makes. It returns state.ErrNotYet if the whole
// program must be proposed instead, as when this node lags behind the revision.
func (s *Store) proposeEdit(ctx context.Context, save saveProgram) error {
	edit := editProgram{Stream: save.Stream, whole: save}
	old, err := state.Get(ctx, s.reader, func(q state.Querier) (p Program, err error) {
		edit.Base, err = readDigest(ctx, q, save.Stream)
		if err != nil {
			return p, err
		}
		return readProgram(ctx, q, save.Stream)
	})
	if err != nil {
		return err
	}
	if old.Revision != save.Revision { // the difference would be from another version than the edited one
		return state.ErrNotYet
	}
	for _, t := range save.Talks {
		edit.Order = append(edit.Order, t.ID)
		if i := old.index(t.ID); i < 0 || !t.equal(old.Talks[i]) {
			edit.Changed = append(edit.Changed, t)
		}
	}
	_, err = s.proposer.Propose(ctx, edit)
	return err
}

func (t Talk) equal(other Talk) bool {
	a, errA := json.Marshal(t)
	b, errB := json.Marshal(other)
	return errors.Join(errA, errB) == nil && slices.Equal(a, b)
}

// Apply rebuilds the whole program from the stored and the changed talks, and saves it. It returns
// errChanged if the stored program is not the one that was edited.
func (c editProgram) Apply(tx *state.Tx) (any, error) {
	old, err := loadProgram(tx, c.Stream)
	if err != nil {
		return nil, err
	}
	base, err := readDigest(context.Background(), tx, c.Stream)
	if err != nil {
		return nil, err
	}
	if base != c.Base {
		return nil, errChanged
	}
	byID := map[string]Talk{}
	for _, t := range slices.Concat(old.Talks, c.Changed) {
		byID[t.ID] = t
	}
	save := saveProgram{Stream: c.Stream, Revision: old.Revision}
	for _, id := range c.Order {
		save.Talks = append(save.Talks, byID[id])
	}
	return save.Apply(tx)
}

// Older implements offline.Newer. It returns a command that saves the whole program, for nodes that
// do not know editProgram.
func (c editProgram) Older() state.Command { return c.whole.oldestForm() }

// Restrict implements effect.Restrictor. If the edit as a whole is refused, this still applies its Do
// not record flags.
func (c editProgram) Restrict(tx *state.Tx) error { return applyRestriction(tx, c.Restriction) }

// applyRestriction applies the command that find returns, if there is one.
func applyRestriction(tx *state.Tx, find func(state.Querier) (state.Command, error)) error {
	restriction, err := find(tx)
	if err == nil && restriction != nil {
		_, err = restriction.Apply(tx)
	}
	return err
}

// Restriction implements offline.Newer. It returns a command that applies only the edit's Do not
// record flags to the stored program, and adds the flagged talks that the program lacks. It returns
// nil if that would change nothing.
func (c editProgram) Restriction(q state.Querier) (state.Command, error) {
	return c.restrictionBy(q, c.addFlags)
}

// restrictionBy returns the command that saves the stored program as restrict leaves it, or nil if
// restrict reports no change.
func (c editProgram) restrictionBy(q state.Querier, restrict func(*Program) (changed bool)) (state.Command, error) {
	p, err := readProgram(context.Background(), q, c.Stream)
	if err != nil {
		return nil, err
	}
	if !restrict(&p) {
		return nil, nil
	}
	slices.SortStableFunc(p.Talks, func(a, b Talk) int { return a.Start.Compare(b.Start) })
	return saveProgram{Stream: c.Stream, Revision: p.Revision, Talks: p.Talks}.oldestForm(), nil
}

// addFlags sets the edit's Do not record flags in p.
func (c editProgram) addFlags(p *Program) (changed bool) {
	for _, t := range c.Changed {
		switch i := p.index(t.ID); {
		case !t.DoNotRecord:
		case i < 0:
			p.Talks, changed = append(p.Talks, t), true
		case !p.Talks[i].DoNotRecord:
			p.Talks[i].DoNotRecord, changed = true, true
		}
	}
	return changed
}
