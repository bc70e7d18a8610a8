// Package fsmtest provides the replicated state without Raft, for tests. Commands are applied at
// once by the real state machine, with a clock that the test controls. The package also checks the
// corpus of recorded commands, which must always replay to the same state.
package fsmtest

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/fsm"
	"shoal/cluster/state"
)

// Epoch is the initial time of a State's clock.
var Epoch = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// State is a state.Proposer and state.Reader that applies each command at once. It is safe for
// concurrent use.
type State struct {
	base    *baseDB
	machine *fsm.Machine
	reg     *state.Registry

	mu      sync.Mutex
	now     time.Time
	entries [][]byte
	results []fsm.Result
}

// New returns an empty, fully migrated state in a temporary directory. When the test ends, all
// commands are replayed with another batch size, and the test fails if the outcome differs. That
// exposes nondeterministic commands.
func New(t testing.TB, register func(*state.Registry)) *State {
	t.Helper()
	return NewAt(t, register, newRegistry(register).Versions())
}

// NewAt is like New but migrates only up to v, as in a cluster where some nodes run an older
// program.
func NewAt(t testing.TB, register func(*state.Registry), v state.Versions) *State {
	t.Helper()
	reg := newRegistry(register)
	b := migratedBase(t, reg, v)
	s := &State{base: b, machine: b.open(t, reg), reg: reg, now: Epoch, entries: slices.Clone(b.entries), results: slices.Clone(b.results)}
	t.Cleanup(func() {
		s.verifyReplay(t)
		if err := s.machine.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func newRegistry(register func(*state.Registry)) *state.Registry {
	reg := state.NewRegistry()
	fsm.Register(reg)
	if register != nil {
		register(reg)
	}
	return reg
}

// Propose encodes, decodes and applies a command. It returns state.ErrNotYet if the command's
// version is not active.
func (s *State) Propose(ctx context.Context, c state.Command) (any, error) {
	if err := ctx.Err(); err != nil {
		return nil, errors.Join(state.ErrUnavailable, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reg.Since(c.Kind()) > s.machine.Versions().Commands {
		return nil, state.ErrNotYet
	}
	data, err := s.reg.Encode(c, s.now)
	if err != nil {
		return nil, err
	}
	s.entries = append(s.entries, data)
	r := s.machine.Apply(&raft.Log{Index: uint64(len(s.entries)), Type: raft.LogCommand, Data: data}).(fsm.Result)
	s.results = append(s.results, r)
	return r.Value, r.Err
}

// Read implements state.Reader.
func (s *State) Read(ctx context.Context, f func(state.Querier) error) error {
	return s.machine.Read(ctx, f)
}

// Index implements state.Reader.
func (s *State) Index() uint64 { return s.machine.Index() }

// NotifyChanges implements state.Notifier.
func (s *State) NotifyChanges(ctx context.Context, c chan<- struct{}) bool {
	return s.machine.NotifyChanges(ctx, c)
}

// Machine returns the underlying state machine.
func (s *State) Machine() *fsm.Machine { return s.machine }

// Now returns the time with which commands are proposed.
func (s *State) Now() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

// SetNow sets the proposer's clock. It may be set back, but the cluster's clock never moves
// backward.
func (s *State) SetNow(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = now
}

// Advance moves the proposer's clock forward by d.
func (s *State) Advance(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = s.now.Add(d)
}

// verifyReplay replays all entries in a new machine and compares the hash and the results.
func (s *State) verifyReplay(t testing.TB) {
	t.Helper()
	if s.machine.Err() != nil {
		return // the test stopped the machine
	}
	want, _, err := s.machine.Hash(context.Background())
	if err != nil {
		t.Error(err)
		return
	}
	// The test applied the entries one at a time. Replay them in batches of 7, an arbitrary size.
	got, results := apply(t, s.base, s.reg, s.entries, 7)
	if got != want {
		t.Errorf("the same %d commands made another state in batches of 7: a command is not deterministic", len(s.entries))
	}
	for i, r := range results {
		if a, b := describe(t, r), describe(t, s.results[i]); a != b {
			t.Errorf("%s gave %s, and %s when it was applied again", s.entries[i], b, a)
		}
	}
}

// apply opens a copy of the base database and applies the entries that the base does not contain
// yet, in batches of the given size. It returns the final hash and the results of all entries.
func apply(t testing.TB, base *baseDB, reg *state.Registry, entries [][]byte, batchSize int) (hash string, results []fsm.Result) {
	t.Helper()
	m := base.open(t, reg)
	defer m.Close()
	results = slices.Clone(base.results)
	for start := len(results); start < len(entries); start += batchSize {
		var batch []*raft.Log
		for i := start; i < min(start+batchSize, len(entries)); i++ {
			batch = append(batch, &raft.Log{Index: uint64(i + 1), Type: raft.LogCommand, Data: entries[i]})
		}
		for _, r := range m.ApplyBatch(batch) {
			results = append(results, r.(fsm.Result))
		}
		if err := m.Err(); err != nil {
			t.Fatalf("in the batch after entry %d: %v", start, err)
		}
	}
	hash, _, err := m.Hash(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	return hash, results
}
