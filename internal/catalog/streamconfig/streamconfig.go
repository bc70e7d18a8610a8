// Package streamconfig stores named JSON settings for live streams in the replicated state.
//
// Each feature defines the type of its own setting, and a Declaration. Settings may hold secrets, so
// they must not be logged. They are deleted with their stream, and when a one-time stream becomes
// a replay.
//
// A change that makes a stream publish less, such as pausing a restream, is a "withdrawal" (see package
// effect). A node without quorum keeps changes in its offline queue, and the cluster may store another
// value meanwhile. The queued change is then refused, but the part that withdraws still applies.
package streamconfig

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog/internal/watch"
	"shoal/internal/media"
)

// Store reads and changes settings. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
	cache    *cache

	declarations []*Declaration
}

// New returns a Store for the replicated state, which writes only the settings that have a Declaration.
// Without any declarations it writes all settings, and only a removal counts as a withdrawal.
func New(p state.Proposer, r state.Reader, declarations ...*Declaration) *Store {
	return &Store{proposer: p, reader: state.TableReader(r, "stream_config"), cache: &cache{}, declarations: declarations}
}

// Entry is one setting of one stream.
type Entry struct {
	Stream media.LiveID
	Name   string
	JSON   string
	Admin  bool   // an administrator saved it
	Node   string // the node that runs the setting's job; see Assign
	Key    string // the stream's current key
}

// Decode unmarshals the setting into v.
func (e Entry) Decode(v any) error {
	if err := json.Unmarshal([]byte(e.JSON), v); err != nil {
		return fmt.Errorf("decode %s setting: %w", e.Name, err)
	}
	return nil
}

// Get returns a stream's setting, or nil if it has none.
func Get[T any](ctx context.Context, s *Store, stream media.LiveID, name string) (*T, error) {
	value, _, err := Lookup[T](ctx, s, stream, name)
	return value, err
}

// Lookup is like Get, and also reports whether an administrator saved the setting.
func Lookup[T any](ctx context.Context, s *Store, stream media.LiveID, name string) (value *T, admin bool, err error) {
	entries, err := s.lookup(ctx, stream, name)
	if err != nil {
		return nil, false, err
	}
	if len(entries) == 0 {
		return nil, false, nil
	}
	value = new(T)
	if err := entries[0].Decode(value); err != nil {
		return nil, false, err
	}
	return value, entries[0].Admin, nil
}

// Set stores value as JSON. The admin argument records whether an administrator saved it. Set
// returns catalog.ErrNotFound if there is no such stream, and state.ErrNotYet until all nodes
// support settings. A value that depends on the stored one needs Modify instead.
func (s *Store) Set(ctx context.Context, stream media.LiveID, name string, value any, admin bool) error {
	old, err := s.current(ctx, stream, name)
	if err != nil {
		return err
	}
	change, err := s.newChange(old, value, admin)
	if err != nil {
		return err
	}
	// Steps lists what the new value withdraws from the old one. That list is right only while the old
	// value is still stored, so modify checks this, and starts over after a conflict.
	if len(change.Steps) > 0 {
		return s.modify(ctx, stream, name, func(Entry) (any, bool, error) { return value, admin, nil })
	}
	// Nothing is withdrawn, so the plain command is enough, which overwrites any stored value.
	_, err = s.proposer.Propose(ctx, change.replace.Older())
	return err
}

// Delete removes a setting if it exists.
func (s *Store) Delete(ctx context.Context, stream media.LiveID, name string) error {
	d, err := s.declarationOf(name)
	if err != nil {
		return err
	}
	// Removing a setting that restricts, such as a delay, makes the stream publish more. The plain
	// command below removes any value. After waiting in the offline queue, it could remove one that
	// the cluster has stored meanwhile. The command that modify proposes is refused in that case. The
	// nil value tells modify to delete the setting.
	if d.Restricts {
		return s.modify(ctx, stream, name, func(Entry) (any, bool, error) { return nil, false, nil })
	}
	_, err = s.proposer.Propose(ctx, set{Stream: string(stream), Name: name})
	return err
}

// Assign records which node runs a setting's job, meaning the background work that the setting
// requests, such as pulling from a camera. It does nothing if the assignment has changed since e
// was read.
func (s *Store) Assign(ctx context.Context, e Entry, node string) error {
	_, err := s.proposer.Propose(ctx, assign{string(e.Stream), e.Name, e.Node, node})
	return err
}

// nodeField matches the field by which a setting names the node that has its sound card or camera.
var nodeField = regexp.MustCompile(`"node":"[^"]+"`)

// MoveDevices makes all settings look for their devices on the given node. It follows a restore, which
// gives a node a new ID. Nothing else may change settings meanwhile.
func (s *Store) MoveDevices(ctx context.Context, node string) error {
	all, err := s.List(ctx, "")
	if err != nil {
		return err
	}
	for _, e := range all {
		moved := nodeField.ReplaceAllLiteralString(e.JSON, fmt.Sprintf(`"node":%q`, node))
		if moved == e.JSON {
			continue
		}
		if err := s.Set(ctx, e.Stream, e.Name, json.RawMessage(moved), e.Admin); err != nil {
			return fmt.Errorf("move the devices of the %s setting: %w", e.Name, err)
		}
	}
	return nil
}

// List returns all settings with the given name, or all settings if name is empty.
func (s *Store) List(ctx context.Context, name string) ([]Entry, error) {
	return s.query(ctx, `?1 IN ('', c.name)`, name)
}

// ListPrefix returns all settings whose names start with prefix.
func (s *Store) ListPrefix(ctx context.Context, prefix string) ([]Entry, error) {
	return s.query(ctx, `instr(c.name, ?) = 1`, prefix)
}

// Watch calls onChange with the result of List, once at the start and again after every change,
// until ctx ends. Failed reads are retried.
func (s *Store) Watch(ctx context.Context, name string, onChange func([]Entry)) {
	list := func() ([]Entry, error) { return s.List(ctx, name) }
	watch.Run(ctx, s.reader, list, slices.Equal, func(entries []Entry) { onChange(slices.Clone(entries)) })
}

func (s *Store) query(ctx context.Context, where string, args ...any) ([]Entry, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) ([]Entry, error) {
		return readEntries(ctx, q, where, args...)
	})
}
