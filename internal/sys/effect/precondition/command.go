package precondition

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
)

var (
	errChanged = &state.Refusal{Code: "precondition", Text: "The command's conditions no longer hold."}
	errBusy    = &state.Refusal{Code: "constraint", Text: "Someone else is making changes at the same time. Try again."}
)

// Register adds the command that carries the conditions of another.
func Register(reg *state.Registry) { reg.AddSince(state.CommandSet060, &conditional{}) }

// condition holds while some rows are unchanged.
type condition struct {
	Rows     []Rows `json:"rows"`
	Checksum string `json:"checksum"`
}

// findChanged reports for each condition whether its rows have changed.
func findChanged(ctx context.Context, q state.Querier, conditions []condition) (changed []bool, err error) {
	for _, c := range conditions {
		sum, err := checksum(ctx, q, c.Rows)
		if err != nil {
			return nil, err
		}
		changed = append(changed, sum != c.Checksum)
	}
	return changed, nil
}

// conditional applies a command if all conditions hold.
// It is a Raft command that wraps another one. Each condition is the checksum of some database
// rows, taken when the proposing node checked them. Every node recomputes the checksums while it
// applies the command, and refuses the command if one differs.
type conditional struct {
	Conditions []condition     `json:"conditions"`
	Command    json.RawMessage `json:"command"` // from Registry.Encode

	command state.Command // set by wrap and Unpack
}

// result is the result of a conditional.
type result struct {
	Value   any
	Changed []bool // for each condition, whether the command has changed its rows
}

// wrap returns a conditional that contains c and has no conditions yet. It returns state.ErrNotYet
// if the conditional command itself is not registered.
func wrap(reg *state.Registry, c state.Command) (wrapper *conditional, err error) {
	wrapper = &conditional{command: c}
	if isRegistered := reg.Since(wrapper.Kind()) != 0; !isRegistered {
		return nil, state.ErrNotYet
	}
	// Encode needs a time, but Unpack discards it: the command runs in the wrapper's transaction.
	wrapper.Command, err = reg.Encode(c, time.UnixMilli(0))
	return wrapper, err
}

// Unwrap returns the command to which c adds conditions, or else c.
func Unwrap(c state.Command) state.Command {
	if wrapper, ok := c.(*conditional); ok {
		return wrapper.command
	}
	return c
}

func (*conditional) Kind() string { return "precondition.command.apply/1" }

// Declare describes only the wrapper: it needs a quorum, and itself never takes content or access
// away. To learn what the inner command changes, call Unwrap first.
func (*conditional) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

// Unpack implements state.Container. It decodes the inner command, if the log entry has one.
func (c *conditional) Unpack(reg *state.Registry) (err error) {
	if len(c.Command) > 0 {
		c.command, _, err = reg.Decode(c.Command)
	}
	return err
}

func (c *conditional) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	changed, err := findChanged(ctx, tx, c.Conditions)
	if err != nil {
		return nil, err
	}
	// command is nil if the log entry had no inner command. There is nothing to apply then.
	if c.command == nil || slices.Contains(changed, true) {
		return nil, errChanged
	}
	value, err := c.command.Apply(tx)
	if err != nil {
		return nil, err
	}
	// Report which conditions the command itself has broken. The proposer stops requiring those, so
	// that they do not block the later commands of the same request.
	changed, err = findChanged(ctx, tx, c.Conditions)
	return result{Value: value, Changed: changed}, err
}
