package shortlinks

import (
	"errors"
	"flag"
	"strings"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func register(reg *state.Registry) {
	catalogtest.Register(reg)
	Register(reg)
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register, fsmtest.Script{Name: "shortlinks-1", Run: script})
}

func TestStore(t *testing.T) { script(t, fsmtest.New(t, register)) }

func script(t *testing.T, db *fsmtest.State) {
	s, ctx := New(db, db), t.Context()
	apply := func(commands ...state.Command) {
		for _, c := range commands {
			_, err := db.Propose(ctx, c)
			assert.NoError(t, err)
		}
	}
	add := func(v *catalog.Video, l Link, want error) {
		t.Helper()
		if err := s.Add(ctx, v, l); !errors.Is(err, want) {
			t.Errorf("Add(%d, %v) = %v, want %v", v.ID, l, err, want)
		}
	}
	leads := func(name, want string) {
		t.Helper()
		if got, err := s.Resolve(ctx, name); err != nil || got != want {
			t.Errorf("Resolve(%q) = %q, %v; want %q", name, got, err, want)
		}
	}
	apply(catalogtest.User(1, "alice"), catalogtest.Video(1, "one", 1), catalogtest.Video(2, "two", 1))
	one, two := &catalog.Video{ID: 1, Privacy: catalog.Public}, &catalog.Video{ID: 2, Privacy: catalog.Public}
	add(one, Link{Name: "Fête d’été"}, nil)
	add(two, Link{Name: "fete-dete"}, ErrTaken)
	add(two, Link{Name: "../admin"}, ErrName)
	leads("FETE-dete", "one")

	apply(catalogtest.SQLCommand{SQL: `UPDATE video SET privacy = 2 WHERE id = 1`})
	one.Privacy = catalog.Unlisted
	leads("fete-dete", "")
	add(one, Link{Name: "fete-dete"}, ErrGuessable)
	add(one, Link{"fete-dete", true}, nil)
	leads("fete-dete", "one")

	for name := range strings.FieldsSeq("aaa bbb ccc ddd") {
		add(one, Link{name, true}, nil)
	}
	add(one, Link{"eee", true}, ErrLimit)
	assert.NoError(t, errors.Join(s.Remove(ctx, 2, "aaa"), s.Remove(ctx, 1, "ddd")))
	if all, err := s.List(ctx, 1); err != nil || len(all) != 4 || all[0].Name != "ccc" {
		t.Errorf("List = %v, %v", all, err)
	}
	apply(catalogtest.SQLCommand{SQL: `DELETE FROM video WHERE id = 1`})
	leads("aaa", "")
}

func FuzzNormalize(f *testing.F) {
	f.Add(" Große  Bühne – 2 ")
	f.Add(randomName())
	f.Fuzz(func(t *testing.T, typed string) {
		if name, ok := Normalize(typed); ok {
			if again, ok := Normalize(name); !ok || again != name {
				t.Errorf("%q is stored as %q but looked up as %q", typed, name, again)
			}
		}
	})
}
