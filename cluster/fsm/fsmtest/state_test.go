package fsmtest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// put stores a text under a name, and refuses duplicates.
type put struct{ Name, Text string }

func (put) Kind() string { return "shelf.book.put/1" }

func (c put) Apply(tx *state.Tx) (any, error) {
	text := c.Text
	if text == "drawn by each node for itself" {
		text = time.Now().String()
	}
	n, err := tx.Exec(`INSERT INTO book (name, text, at) VALUES (?, ?, ?) ON CONFLICT DO NOTHING`, c.Name, text, tx.Now().UnixMilli())
	if err != nil {
		return nil, err
	}
	if n == 0 {
		return nil, &state.Refusal{Code: "name_taken", Text: "There is a book of this name. Choose another."}
	}
	return tx.NextID("book")
}

func registerTestSchema(r *state.Registry) {
	r.Add(put{})
	r.AddSchema(state.Schema{Package: "shelf", Steps: []string{`CREATE TABLE book (name TEXT PRIMARY KEY, text TEXT NOT NULL, at INTEGER NOT NULL) STRICT`}})
}

func TestState(t *testing.T) {
	var s interface {
		state.Proposer
		state.Reader
	} = New(t, registerTestSchema)
	ctx := t.Context()
	if n, err := state.Do[int64](ctx, s, put{"one", "text"}); n != 1 || err != nil {
		t.Errorf("%d, %v", n, err)
	}
	index := s.Index()
	if _, err := s.Propose(ctx, put{"one", "text"}); !errors.Is(err, &state.Refusal{Code: "name_taken"}) {
		t.Errorf("duplicate name: %v", err)
	}
	s.(*State).Advance(time.Hour)
	if n, err := state.Do[int64](ctx, s, put{"two", "text"}); n != 2 || err != nil {
		t.Errorf("%d, %v", n, err)
	}
	if s.Index() != index+2 {
		t.Errorf("the index is %d; want %d", s.Index(), index+2)
	}
	err := s.Read(ctx, func(q state.Querier) error {
		var at int64
		if err := q.QueryRowContext(ctx, `SELECT at FROM book WHERE name = 'two'`).Scan(&at); err != nil {
			return err
		}
		if got := time.UnixMilli(at).UTC(); !got.Equal(Epoch.Add(time.Hour)) || !got.Equal(s.(*State).Now()) {
			t.Errorf("stored time = %v", got)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	ended, end := context.WithCancel(ctx)
	end()
	if _, err := s.Propose(ended, put{"three", "text"}); !errors.Is(err, state.ErrUnavailable) {
		t.Errorf("cancelled context: %v", err)
	}
	if _, err := s.Propose(ctx, unknown{}); err == nil {
		t.Error("a command that is not registered was applied")
	}
}

type unknown struct{ put }

func (unknown) Kind() string { return "shelf.book.burn/1" }

// TestNotDeterministic checks that a nondeterministic command fails the test.
func TestNotDeterministic(t *testing.T) {
	messages := failures(t, func(tb testing.TB) {
		s := New(tb, registerTestSchema)
		if _, err := s.Propose(t.Context(), put{"one", "drawn by each node for itself"}); err != nil {
			t.Error(err)
		}
	})
	if !strings.Contains(messages, "not deterministic") {
		t.Errorf("failures = %q", messages)
	}
}

// recorder is a testing.TB that records failures.
type recorder struct {
	testing.TB
	messages strings.Builder
	cleanups []func()
}

func (r *recorder) Errorf(format string, args ...any) { r.messages.WriteString(format) }
func (r *recorder) Cleanup(f func())                  { r.cleanups = append(r.cleanups, f) }

// failures runs a test and its cleanups, and returns its failure messages.
func failures(t *testing.T, test func(testing.TB)) string {
	r := &recorder{TB: t}
	test(r)
	for _, f := range r.cleanups {
		f()
	}
	return r.messages.String()
}

// TestCorpus records a script, replays it, and checks that differences are detected.
func TestCorpus(t *testing.T) {
	folder := t.TempDir()
	script := Script{"shelf", func(t *testing.T, s *State) {
		check, err := s.Machine().CheckCommand(t.Context())
		assert.NoError(t, err)
		_, err = s.Propose(t.Context(), check)
		assert.NoError(t, err)
		for _, name := range []string{"a", "b", "a", "c", "d", "e", "f", "g", "h"} {
			_, _ = s.Propose(t.Context(), put{name, "text"})
			s.Advance(time.Second)
		}
	}}
	Corpus(t, folder, true, registerTestSchema, script)
	path := filepath.Join(folder, "shelf.jsonl")
	first, err := os.ReadFile(path)
	assert.NoError(t, err)
	lines := strings.Split(strings.TrimSpace(string(first)), "\n")
	if len(lines) != 12 || !strings.Contains(lines[11], "refused: name_taken") || !strings.HasPrefix(lines[2], `{"k":"shelf.book.put/1"`) {
		t.Errorf("recorded:\n%s", first)
	}
	Corpus(t, folder, true, registerTestSchema, script)
	if again, err := os.ReadFile(path); err != nil || string(again) != string(first) {
		t.Errorf("the recording was written again, %v", err)
	}

	for name, tc := range map[string]struct{ text, wantText string }{
		"another state":  {strings.Replace(string(first), `"Name":"b"`, `"Name":"x"`, 1), "hash"},
		"another result": {strings.Replace(string(first), `"Name":"a"`, `"Name":"x"`, 1), "result"},
	} {
		assert.NoError(t, os.WriteFile(path, []byte(tc.text), 0o600))
		if messages := failures(t, func(tb testing.TB) { replay(tb, path, registerTestSchema) }); !strings.Contains(messages, tc.wantText) {
			t.Errorf("%s: failures = %q", name, messages)
		}
	}
	if messages := failures(t, func(tb testing.TB) { failUncovered(tb, folder, []string{put{}.Kind(), fsm.Check{}.Kind()}) }); !strings.Contains(messages, "add a script") {
		t.Errorf("unrecorded kinds: failures = %q", messages)
	}
}
