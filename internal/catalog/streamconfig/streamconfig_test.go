package streamconfig

import (
	"errors"
	"flag"
	"slices"
	"sync"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register, fsmtest.Script{Name: "streamconfig-1", Run: script}, fsmtest.Script{Name: "streamconfig-2", Run: replaceScript},
		fsmtest.Script{Name: "streamconfig-3", Run: withdrawScript}, fsmtest.Script{Name: "streamconfig-4", Run: limitScript})
}

func TestStore(t *testing.T) { script(t, fsmtest.New(t, register)) }

func register(reg *state.Registry) {
	catalogtest.Register(reg)
	Register(reg)
}

func script(t *testing.T, db *fsmtest.State) {
	ctx, s := t.Context(), New(db, db)
	exec := func(rows catalogtest.SQLCommand) {
		t.Helper()
		_, err := db.Propose(ctx, rows)
		assert.NoError(t, err)
	}
	check := func(name string, want ...Entry) {
		t.Helper()
		if got, err := s.List(ctx, name); err != nil || !slices.Equal(got, want) {
			t.Fatalf("List(%q) = %v, %v; want %v", name, got, err, want)
		}
	}
	exec(catalogtest.User(1, "alice"))
	exec(catalogtest.Video(1, "stream", 1))
	exec(catalogtest.Video(2, "upload", 1))
	exec(catalogtest.SQLCommand{SQL: `INSERT INTO live (video_id, key, permanent, save_replay, replay_privacy, latency, takeover, declared)
		VALUES (1, 'key', 1, 1, 0, 1, 0, '')`})

	if err := s.Set(ctx, "upload", "pull", 1, false); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("Set on an upload: got %v, want ErrNotFound", err)
	}
	assert.NoError(t, s.Set(ctx, "stream", "pull", 1, true))
	assert.NoError(t, s.Set(ctx, "stream", "radio", "jazz", false))
	pull := Entry{Stream: "stream", Name: "pull", JSON: "1", Admin: true, Key: "key"}
	check("pull", pull)

	assert.NoError(t, s.Assign(ctx, pull, "a"))
	assert.NoError(t, s.Assign(ctx, pull, "b")) // based on an outdated entry
	assert.NoError(t, s.Set(ctx, "stream", "pull", 2, false))
	pull.JSON, pull.Admin, pull.Node = "2", false, "a"
	if got, err := Get[string](ctx, s, "stream", "radio"); err != nil || got == nil || *got != "jazz" {
		t.Errorf("Get = %v, %v", got, err)
	}
	assert.NoError(t, s.Delete(ctx, "stream", "radio"))
	check("", pull)

	exec(catalogtest.SQLCommand{SQL: `DELETE FROM video WHERE id = 1`})
	var rows int
	assert.NoError(t, db.Read(ctx, func(q state.Querier) error {
		return q.QueryRowContext(ctx, `SELECT count(*) FROM stream_config`).Scan(&rows)
	}))
	if rows != 0 {
		t.Errorf("%d settings outlived their stream", rows)
	}
}

func TestReplace(t *testing.T) { replaceScript(t, fsmtest.New(t, register)) }

// newStream returns a Store whose only stream has the ID "stream".
func newStream(t *testing.T, db *fsmtest.State) *Store {
	for _, c := range []catalogtest.SQLCommand{catalogtest.User(1, "alice"), catalogtest.Video(1, "stream", 1), {SQL: `
		INSERT INTO live (video_id, key, permanent, save_replay, replay_privacy, latency, takeover, declared)
		VALUES (1, 'key', 1, 1, 0, 1, 0, '')`}} {
		_, err := db.Propose(t.Context(), c)
		assert.NoError(t, err)
	}
	return New(db, db)
}

func TestUpdateKeepsConcurrentChange(t *testing.T) {
	ctx, s := t.Context(), newStream(t, fsmtest.New(t, register))
	for _, tt := range []struct {
		name      string
		meanwhile func() error
		want      []Entry
	}{
		{
			name:      "edited",
			meanwhile: func() error { return s.Set(ctx, "stream", "link", 10, true) },
			want:      []Entry{{Stream: "stream", Name: "link", JSON: "11", Admin: true, Key: "key"}},
		},
		{name: "deleted", meanwhile: func() error { return s.Delete(ctx, "stream", "link") }},
	} {
		assert.NoError(t, s.Set(ctx, "stream", "link", 1, false))
		interfere := sync.OnceValue(tt.meanwhile)
		changed, err := Update(ctx, s, "stream", "link", func(n *int, _ bool) bool {
			*n++
			return interfere() == nil
		})
		if err != nil || changed != (tt.want != nil) {
			t.Errorf("%s: Update = %v, %v", tt.name, changed, err)
		}
		got, err := s.List(ctx, "link")
		if err != nil || !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, %v; want %v", tt.name, got, err, tt.want)
		}
	}
}

func TestUpdateDuringUpgrade(t *testing.T) {
	versions := fsmtest.New(t, register).Machine().Versions()
	versions.Commands = state.CommandSet040
	ctx, s := t.Context(), newStream(t, fsmtest.NewAt(t, register, versions))
	assert.NoError(t, s.Set(ctx, "stream", "link", 1, true))
	if err := s.Replace(ctx, "stream", "link", "1", 5); !errors.Is(err, state.ErrNotYet) {
		t.Fatalf("Replace: got %v, want ErrNotYet", err)
	}
	_, err := Update(ctx, s, "stream", "link", func(n *int, _ bool) bool {
		*n++
		return true
	})
	assert.NoError(t, err)
	want := []Entry{{Stream: "stream", Name: "link", JSON: "2", Admin: true, Key: "key"}}
	got, err := s.List(ctx, "link")
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func replaceScript(t *testing.T, db *fsmtest.State) {
	ctx, s := t.Context(), newStream(t, db)
	for _, step := range []struct {
		old   string
		value int
		want  error
	}{
		{old: "1", value: 2, want: ErrConflict},
		{old: "", value: 1},
		{old: "", value: 2, want: ErrConflict},
		{old: "1", value: 2},
		{old: "1", value: 2}, // repeated after a lost reply
		{old: "1", value: 3, want: ErrConflict},
		{old: "2", value: 4},
	} {
		if err := s.Replace(ctx, "stream", "calendar", step.old, step.value); !errors.Is(err, step.want) {
			t.Errorf("%+v: got %v", step, err)
		}
	}
}
