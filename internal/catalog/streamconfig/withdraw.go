package streamconfig

import (
	"context"
	"encoding/json"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/sys/narrow"
)

// This file has the Raft commands for a change of a setting that makes a stream publish less. Each
// embeds the command replace, and normally applies just like it. Each also lists what it withdraws,
// as steps. A node without quorum queues the command, and the cluster may later refuse it. The steps
// alone are then applied to the cluster's version of the setting (see Restrict).

// Withdrawal is a narrow.Step as Shoal 0.6.0 encodes it, without the field Limit.
type Withdrawal struct {
	Path   []string `json:"path,omitempty"`
	Where  Fields   `json:"where,omitempty"`
	Set    Fields   `json:"set,omitempty"`
	Remove bool     `json:"remove,omitempty"`
}

// Fields holds values by their names in JSON.
type Fields map[string]any

// withoutLimits converts steps for the command of Shoal 0.6.0. A step with a limit then changes nothing.
func withoutLimits(steps []narrow.Step) (all []Withdrawal) {
	for _, s := range steps {
		all = append(all, Withdrawal{Path: s.Path, Where: Fields(s.Where), Set: Fields(s.Set), Remove: s.Remove})
	}
	return all
}

// Withdrawals is like Withdrawn, in the form of Shoal 0.6.0. It is needed only by methods that the Go
// API of that release has.
func (d *Declaration) Withdrawals(old Entry, value any) ([]Withdrawal, error) {
	next, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return withoutLimits(d.Withdrawn(old, string(next))), nil
}

// withdraw is the command of Shoal 0.6.0: a replace, with a list of what it withdraws.
type withdraw struct {
	replace
	Withdrawals []Withdrawal `json:"withdrawals"`
}

func (withdraw) Kind() string { return "streamconfig.set/3" }

// Older implements offline.Newer.
func (c withdraw) Older() state.Command { return c.replace }

// Restrict implements effect.Restrictor.
func (c withdraw) Restrict(tx *state.Tx) error { return c.upgrade().Restrict(tx) }

// Restriction implements offline.Newer.
func (c withdraw) Restriction(q state.Querier) (state.Command, error) {
	return c.upgrade().Restriction(q)
}

// upgrade returns the newer command that has the same effect.
func (c withdraw) upgrade() withdrawV2 {
	var steps []narrow.Step
	for _, w := range c.Withdrawals {
		steps = append(steps, narrow.Step{Path: w.Path, Where: narrow.Fields(w.Where), Set: narrow.Fields(w.Set), Remove: w.Remove})
	}
	return withdrawV2{replace: c.replace, Steps: steps}
}

// withdrawV2 is like withdraw, with steps that can have limits.
type withdrawV2 struct {
	replace
	Steps []narrow.Step `json:"steps"`
	// Creates applies the steps to an empty object if the cluster lacks the setting.
	Creates bool `json:"creates,omitempty"`
}

func (withdrawV2) Kind() string { return "streamconfig.set/4" }

// Older implements offline.Newer.
func (c withdrawV2) Older() state.Command {
	return withdraw{replace: c.replace, Withdrawals: withoutLimits(c.Steps)}
}

// forms returns the commands to try, the newest first, because some node may know only an older one.
// It leaves c out if c.Older() has the same effect.
func (c withdrawV2) forms() []state.Command {
	hasLimit := slices.ContainsFunc(c.Steps, func(s narrow.Step) bool { return s.Limit != nil })
	if hasLimit || c.Creates {
		return []state.Command{c, c.Older(), c.replace}
	}
	return []state.Command{c.Older(), c.replace}
}

// Restrict implements effect.Restrictor.
func (c withdrawV2) Restrict(tx *state.Tx) error {
	restriction, err := c.Restriction(tx)
	if err == nil && restriction != nil {
		_, err = restriction.Apply(tx)
	}
	return err
}

// Restriction implements offline.Newer. It returns the command that applies only c.Steps to the stored
// setting, or nil if they would change nothing.
func (c withdrawV2) Restriction(q state.Querier) (state.Command, error) {
	stored, err := readValue(q, c.Stream, c.Name)
	if err != nil {
		return nil, err
	}
	base := stored
	if stored == "" && c.Creates {
		base = "{}"
	}
	rest, err := narrow.Apply(base, c.Steps)
	if err != nil {
		return nil, err
	}
	if rest == base {
		return nil, nil
	}
	admin, err := state.One(context.Background(), q, "stream setting", nil, state.ScanColumn[bool],
		`SELECT admin FROM stream_config WHERE video_id = `+liveID+` AND name = ?2`, c.Stream, c.Name)
	return replace{Stream: c.Stream, Name: c.Name, Old: stored, Value: rest, Admin: admin}, err
}
