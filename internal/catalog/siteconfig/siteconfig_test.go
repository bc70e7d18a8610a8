package siteconfig

import (
	"flag"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, Register, fsmtest.Script{Name: "siteconfig-1", Run: script})
}

func TestStore(t *testing.T) { script(t, fsmtest.New(t, Register)) }

func script(t *testing.T, db *fsmtest.State) {
	ctx, s := t.Context(), New(db, db)
	cached := Cached[int](s, "limit")
	check := func(want int) *int {
		t.Helper()
		got, err := cached(ctx)
		if err != nil || (got == nil) != (want == 0) || got != nil && *got != want {
			t.Fatalf("got %v, %v; want %d", got, err, want)
		}
		return got
	}
	check(0)
	assert.NoError(t, s.Set(ctx, "limit", 1))
	first := check(1)
	assert.NoError(t, s.Set(ctx, "theme", "dark"))
	if check(1) != first {
		t.Error("an unrelated change replaced the cached value")
	}

	_, err := Update(ctx, s, "limit", func(old *int) (int, error) {
		if *old == 1 {
			assert.NoError(t, s.Set(ctx, "limit", 10)) // a concurrent change
		}
		return *old + 1, nil
	})
	assert.NoError(t, err)
	check(11)

	assert.NoError(t, s.Delete(ctx, "limit"))
	check(0)
	if got, err := Get[string](ctx, s, "theme"); err != nil || got == nil || *got != "dark" {
		t.Errorf("Get = %v, %v", got, err)
	}
}
