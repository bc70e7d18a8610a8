package acme

import (
	"errors"
	"flag"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no recording yet")

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/caddyserver/certmagic.(*RingBufferRateLimiter).loop"))
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata/corpus", *update, Register, fsmtest.Script{Name: "certificates", Run: func(t *testing.T, s *fsmtest.State) {
		for _, c := range []state.Command{
			putFile{"a/b/c", []byte("one")},
			putFile{"a/b/c", []byte("two")},
			putFile{"a/d", nil},
			putFile{"ab", []byte{0, 255}},
			acquireLock{"l", "x", 1000},
			acquireLock{"l", "y", 1000},
			acquireLock{"l", "x", 2000},
			releaseLock{"l", "y"},
			releaseLock{"l", "x"},
			acquireLock{"l", "y", 5},
			removeFile{"a/b"},
			removeFile{"none"},
		} {
			_, err := s.Propose(t.Context(), c)
			assert.NoError(t, err)
		}
		check, err := s.Machine().CheckCommand(t.Context())
		assert.NoError(t, err)
		_, err = s.Propose(t.Context(), check)
		assert.NoError(t, err)
	}})
}

func TestFiles(t *testing.T) {
	state := fsmtest.New(t, Register)
	s, ctx := newStorage(state, state), t.Context()
	if _, err := s.Load(ctx, "a"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("load: %v", err)
	}
	if _, err := s.Stat(ctx, "a"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("stat: %v", err)
	}
	if _, err := s.List(ctx, "a", true); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("list: %v", err)
	}
	before := state.Index()
	if err := s.Delete(ctx, "a"); err != nil || state.Index() != before {
		t.Errorf("deleting a missing file failed or caused a write: %v", err)
	}
	for _, k := range []string{"a/x/1", "a/x/2", "a/y", "ab/c"} {
		assert.NoError(t, s.Store(ctx, k, []byte(k)))
	}
	if b, err := s.Load(ctx, "a/x/2"); err != nil || string(b) != "a/x/2" {
		t.Errorf("load: %q, %v", b, err)
	}
	if i, err := s.Stat(ctx, "a/y"); err != nil || !i.IsTerminal || i.Size != 3 || !i.Modified.Equal(state.Now().Truncate(time.Millisecond)) && i.Modified.IsZero() {
		t.Errorf("stat of a file: %+v, %v", i, err)
	}
	if i, err := s.Stat(ctx, "a/x"); err != nil || i.IsTerminal {
		t.Errorf("stat of a folder: %+v, %v", i, err)
	}
	for _, c := range []struct {
		path      string
		recursive bool
		want      []string
	}{
		{"a", false, []string{"a/x", "a/y"}},
		{"a", true, []string{"a/x", "a/x/1", "a/x/2", "a/y"}},
		{"", false, []string{"a", "ab"}},
	} {
		if got, err := s.List(ctx, c.path, c.recursive); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("list %q, %v: %q, %v", c.path, c.recursive, got, err)
		}
	}
	if err := s.Delete(ctx, "a"); err != nil || s.Exists(ctx, "a") || !s.Exists(ctx, "ab") {
		t.Errorf("delete of a folder: %v", err)
	}
	if err := s.Store(ctx, "big", make([]byte, maxFileSize+1)); err == nil || !strings.Contains(err.Error(), "exceeds the limit") {
		t.Errorf("a file that is too large: %v", err)
	}
}
