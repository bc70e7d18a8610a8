package streamconfig

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"strings"

	"shoal/cluster/state"
)

// A Withdrawer is the value of a setting in which a change can take something away, such as a target
// that is turned off or a link that is replaced. Such a change is never refused for lack of space, and
// its withdrawals apply even if the change was made offline and loses a conflict.
type Withdrawer interface {
	// Withdrawals returns what this value takes away from the stored one.
	Withdrawals(old Entry) ([]Withdrawal, error)
}

// Withdrawal describes how to take one thing away from any version of a setting. The zero value
// changes nothing. It is part of a Raft command, so neither its encoding nor its effect may change.
type Withdrawal struct {
	// Path names the fields that lead to an object or to a list of objects. It is empty for the whole setting.
	Path []string `json:"path,omitempty"`
	// Where selects the objects that have these values.
	Where Fields `json:"where,omitempty"`
	// Set is assigned to those objects, unless Remove is set.
	Set    Fields `json:"set,omitempty"`
	Remove bool   `json:"remove,omitempty"`
}

// Fields holds values by their names in JSON.
type Fields map[string]any

// withdrawalsOf returns what a new value, or nil for a removal, takes away from a setting.
func withdrawalsOf(old Entry, value any) ([]Withdrawal, error) {
	w, isWithdrawer := value.(Withdrawer)
	switch {
	// A new setting takes nothing away. Neither does a change to a break: removing it puts the
	// stream back on the air.
	case old.JSON == "" || old.Name == BreakSetting:
		return nil, nil
	case value == nil:
		return []Withdrawal{{Remove: true}}, nil
	case isWithdrawer:
		return w.Withdrawals(old)
	}
	return nil, nil
}

// apply returns a decoded JSON value after the withdrawal, or nil if it is removed.
func (w Withdrawal) apply(value any) any {
	switch v := value.(type) {
	case []any:
		kept := []any{}
		for _, item := range v {
			if item = w.apply(item); item != nil {
				kept = append(kept, item)
			}
		}
		return kept
	case map[string]any:
		return w.applyToObject(v)
	}
	// The value is a scalar or missing. It has no fields, so only an unconditional removal applies.
	if w.Remove && len(w.Path)+len(w.Where) == 0 {
		return nil
	}
	return value
}

// applyToObject descends along w.Path. At the end of the path, it removes the object or assigns
// w.Set to it, provided that the object matches w.Where.
func (w Withdrawal) applyToObject(object map[string]any) any {
	if len(w.Path) > 0 {
		name := w.Path[0]
		w.Path = w.Path[1:]
		if field := w.apply(object[name]); field != nil {
			object[name] = field
		} else {
			delete(object, name)
		}
		return object
	}
	for name, want := range w.Where {
		if !equalJSON(object[name], want) {
			return object
		}
	}
	if w.Remove {
		return nil
	}
	maps.Copy(object, w.Set)
	return object
}

func equalJSON(a, b any) bool {
	x, errX := json.Marshal(a)
	y, errY := json.Marshal(b)
	return errX == nil && errY == nil && bytes.Equal(x, y)
}

// decode returns JSON as a tree whose numbers keep their digits, or nil if it is invalid.
func decode(text string) (tree any) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if d.Decode(&tree) != nil {
		return nil
	}
	return tree
}

// withdraw is the Raft command for a change of a setting that takes something away. It applies like
// replace. If it was queued without quorum and the cluster then refuses it, its Withdrawals are
// still applied to the cluster's version of the setting (see Restrict).
type withdraw struct {
	replace
	Withdrawals []Withdrawal `json:"withdrawals"`
}

func (withdraw) Kind() string { return "streamconfig.set/3" }

// Older implements offline.Newer.
func (c withdraw) Older() state.Command { return c.replace }

// Restrict implements effect.Restrictor.
func (c withdraw) Restrict(tx *state.Tx) error {
	restriction, err := c.Restriction(tx)
	if err == nil && restriction != nil {
		_, err = restriction.Apply(tx)
	}
	return err
}

// Restriction implements offline.Newer. It returns the command that applies only c.Withdrawals to
// the stored setting, or nil if they would change nothing.
func (c withdraw) Restriction(q state.Querier) (state.Command, error) {
	stored, err := readValue(q, c.Stream, c.Name)
	if err != nil {
		return nil, err
	}
	if stored == "" {
		return nil, nil
	}
	rest, err := Withdraw(stored, c.Withdrawals)
	if err != nil {
		return nil, err
	}
	if rest == stored {
		return nil, nil
	}
	admin, err := state.Value[bool](context.Background(), q, "stream setting",
		`SELECT admin FROM stream_config WHERE video_id = `+liveID+` AND name = ?2`, c.Stream, c.Name)
	return replace{Stream: c.Stream, Name: c.Name, Old: stored, Value: rest, Admin: admin}, err
}

// Withdraw returns a setting's JSON after the withdrawals, or "" if they remove it.
func Withdraw(stored string, all []Withdrawal) (string, error) {
	tree := decode(stored)
	for _, w := range all {
		tree = w.apply(tree)
	}
	if tree == nil {
		return "", nil
	}
	if reflect.DeepEqual(tree, decode(stored)) {
		return stored, nil
	}
	text, err := json.Marshal(tree)
	return string(text), err
}

// replace stores value, or removes the setting if it is nil, provided that the setting is still old.
func (s *Store) replace(ctx context.Context, old Entry, value any, admin bool) error {
	command := replace{Stream: string(old.Stream), Name: old.Name, Old: old.JSON, Admin: admin}
	if value != nil {
		data, err := json.Marshal(value)
		if err != nil {
			return fmt.Errorf("encode %s setting: %w", old.Name, err)
		}
		command.Value = string(data)
	}
	withdrawals, err := withdrawalsOf(old, value)
	switch {
	case err != nil:
	// A break must start even if the stored one has changed, so it uses the command that compares
	// nothing.
	case old.Name == BreakSetting && value != nil:
		_, err = s.proposer.Propose(ctx, command.Older())
	case len(withdrawals) > 0:
		err = s.withdraw(ctx, old, withdraw{replace: command, Withdrawals: withdrawals})
	default:
		_, err = s.proposer.Propose(ctx, command)
	}
	return err
}

// withdraw proposes a change that takes something away. It first checks on this node that the
// setting is unchanged, because the offline queue may use the command's oldest form, which compares
// nothing.
func (s *Store) withdraw(ctx context.Context, old Entry, command withdraw) error {
	current, err := s.current(ctx, old.Stream, old.Name)
	if err != nil {
		return err
	}
	if current.JSON != command.Old && current.JSON != command.Value {
		return ErrConflict
	}
	_, err = state.Newest(ctx, s.proposer, command, command.replace)
	return err
}
