package blob

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.yaml.in/yaml/v3"

	"shoal/internal/testkit/assert"
)

const (
	session = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"
	other   = "0c5f2d9e-1111-4a0a-8f5e-2f6a1c0d9e22"
)

func open(t testing.TB, data string) (*Store, *prometheus.Registry) {
	t.Helper()
	reg := prometheus.NewRegistry()
	s, err := Open(data, DefaultConfig(), slog.New(slog.DiscardHandler), reg)
	assert.NoError(t, err)
	return s, reg
}

// record writes a file of the given size to a session's folder.
func record(t testing.TB, s *Store, session, name string, size int) {
	t.Helper()
	dir, err := s.Begin(session)
	assert.NoError(t, err)
	assert.NoError(t, os.MkdirAll(dir, 0o750))
	assert.NoError(t, os.WriteFile(filepath.Join(dir, name), make([]byte, size), 0o600))
}

func TestUsage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := t.TempDir()
		s, reg := open(t, data)
		if n := s.Usage(); n != 0 {
			t.Errorf("an empty store holds %d bytes", n)
		}
		record(t, s, session, "main-1-init0.mp4", 1000)
		if n := s.Size(session); n != 1000 {
			t.Errorf("%d bytes while it grows", n)
		}
		record(t, s, session, "main-1-init0.idx", 500)
		time.Sleep(growthCacheTTL)
		if n := s.Usage(); n != 1500 {
			t.Errorf("%d bytes after it grew", n)
		}
		record(t, s, session, "audio-1-init0.mp4", 100)
		assert.NoError(t, s.MarkFinished(session))
		record(t, s, other, "main-1-init0.mp4", 30)
		assert.NoError(t, s.MarkFinished(other))
		if n := s.Usage(); n != 1630 {
			t.Errorf("%d bytes when nothing grows", n)
		}
		want := "# HELP shoal_blob_recordings_bytes Disk space used by recordings.\n# TYPE shoal_blob_recordings_bytes gauge\nshoal_blob_recordings_bytes 1630\n"
		if err := testutil.GatherAndCompare(reg, strings.NewReader(want), "shoal_blob_recordings_bytes"); err != nil {
			t.Error(err)
		}
		again, _ := open(t, data)
		if n := again.Usage(); n != 1630 {
			t.Errorf("%d bytes after a restart", n)
		}
		assert.NoError(t, s.EraseRecording(session))
		if n := s.Usage(); n != 30 || s.Size(session) != 0 {
			t.Errorf("%d bytes after a removal", n)
		}
		if err := s.MarkFinished("7b1f3a52-9c1d-4e0a-8f5e-000000000000"); err != nil || s.Usage() != 30 {
			t.Errorf("empty recording: %v", err)
		}
	})
}

func TestRemove(t *testing.T) {
	data := t.TempDir()
	s, _ := open(t, data)
	record(t, s, session, "main-1-init0.mp4", 1000)
	r, err := s.Open(session)
	assert.NoError(t, err)
	if again, err := s.Open(session); err != nil || again != r {
		t.Errorf("the recording is not cached: %v", err)
	}
	f, err := os.Open(filepath.Join(r.Dir(), "main-1-init0.mp4"))
	assert.NoError(t, err)
	defer f.Close()
	for range 2 { // removal is idempotent
		assert.NoError(t, s.EraseRecording(session))
	}
	if n, err := f.Read(make([]byte, 2000)); err != nil || n != 1000 {
		t.Errorf("a viewer reads %d bytes, %v", n, err)
	}
	if _, err := s.Open(session); !errors.Is(err, ErrNotFound) {
		t.Errorf("after the removal: %v", err)
	}
	if left, err := os.ReadDir(filepath.Join(data, "recordings")); err != nil || len(left) != 0 {
		t.Errorf("%v is left, %v", left, err)
	}
	// A crash after the first step.
	for _, name := range []string{trashPrefix + session + "-1", trashPrefix + "x"} {
		assert.NoError(t, os.MkdirAll(filepath.Join(data, "recordings", name, "x"), 0o700))
	}
	s, _ = open(t, data)
	if left, err := os.ReadDir(filepath.Join(data, "recordings")); err != nil || len(left) != 0 || s.Usage() != 0 {
		t.Errorf("%v is left after a crash, %v", left, err)
	}
}

// TestNames checks that only UUIDs are accepted as names.
func TestNames(t *testing.T) {
	s, _ := open(t, t.TempDir())
	for _, name := range []string{"", ".", "..", "../" + session, session + "/x", strings.ToUpper(session), trashPrefix + session, session[1:], "{" + session[1:35] + "}"} {
		_, path := s.Recording(name)
		_, begin := s.Begin(name)
		_, open := s.Open(name)
		_, poster := s.Poster(name, 1, Preview)
		for what, err := range map[string]error{
			"path": path, "begin": begin, "open": open, "poster": poster, "remove": s.EraseRecording(name), "settle": s.MarkFinished(name),
			"put poster": s.PutPoster(name, 1, Preview, jpeg), "remove posters": s.RemovePosters(name),
		} {
			if !errors.Is(err, ErrInvalidID) {
				t.Errorf("%s of %q: %v", what, name, err)
			}
		}
	}
}

// TestManyOpen opens more recordings than the cache holds.
func TestManyOpen(t *testing.T) {
	s, _ := open(t, t.TempDir())
	name := func(n int) string { return fmt.Sprintf("7b1f3a52-9c1d-4e0a-8f5e-%012d", n) }
	for n := range maxCachedRecordings + 10 {
		record(t, s, name(n), "x", 1)
		_, err := s.Open(name(n))
		assert.NoError(t, err)
		_, err = s.Open(name(0)) // keep it recently used
		assert.NoError(t, err)
	}
	if s.openCache.Len() != maxCachedRecordings || !s.openCache.Contains(name(0)) || s.openCache.Contains(name(5)) {
		t.Errorf("%d are kept", s.openCache.Len())
	}
}

func TestDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := open(t, t.TempDir())
		for _, tt := range []struct {
			free, total int64
			err         error
			bytes       int64
			ok          bool
		}{
			{1 << 30, 8 << 30, nil, 1<<30 - 256<<20, true},
			{256<<20 - 1, 8 << 30, nil, 0, false},
			{256 << 20, 8 << 30, nil, 0, true},
			{19 << 30, 1000 << 30, nil, 0, false}, // 2 % is more
			{21 << 30, 1000 << 30, nil, 1 << 30, true},
			{0, 0, errors.New("no such thing"), 0, true}, // unknown; a write will reveal a full disk
		} {
			calls := 0
			s.statfs = func(string) (int64, int64, error) { calls++; return tt.free, tt.total, tt.err }
			time.Sleep(diskCacheTTL)
			for range 3 {
				if bytes, ok := s.Free(); bytes != tt.bytes || ok != tt.ok {
					t.Errorf("%d of %d free: %d, %v", tt.free, tt.total, bytes, ok)
				}
			}
			if calls != 1 {
				t.Errorf("the system was asked %d times in a second", calls)
			}
		}
	})
	s, _ := open(t, t.TempDir())
	if d := s.Disk(); d.Err != nil || d.Free <= 0 || d.Free > d.Total || d.Reserve < 256<<20 {
		t.Errorf("this disk: %+v", d)
	}
}

var jpeg = append([]byte{0xff, 0xd8, 0xff, 0xe0}, bytes.Repeat([]byte{7}, 100)...)

func TestPosters(t *testing.T) {
	data := t.TempDir()
	s, _ := open(t, data)
	for _, version := range []int64{3, 20, 100} {
		for _, size := range []PosterSize{Thumbnail, Preview} {
			assert.NoError(t, s.PutPoster(session, version, size, jpeg))
		}
	}
	for version, exists := range map[int64]bool{3: false, 20: true, 100: true, 101: false, 0: false, -1: false} {
		path, err := s.Poster(session, version, Thumbnail)
		if exists != (err == nil) || !exists && !errors.Is(err, ErrNotFound) {
			t.Errorf("version %d: %v", version, err)
		}
		if got, err := os.ReadFile(path); exists && (err != nil || !bytes.Equal(got, jpeg)) {
			t.Errorf("version %d: %v", version, err)
		}
	}
	if _, err := s.Poster(session, 100, "../../x"); !errors.Is(err, ErrNotFound) {
		t.Errorf("invalid size: %v", err)
	}
	for name, err := range map[string]error{
		"version": s.PutPoster(session, 0, Preview, jpeg), "size": s.PutPoster(session, 1, "large", jpeg),
		"png": s.PutPoster(session, 1, Preview, []byte("\x89PNG")), "large": s.PutPoster(session, 1, Preview, append(bytes.Clone(jpeg), make([]byte, maxPosterSize)...)),
	} {
		if !errors.Is(err, ErrInvalidPoster) {
			t.Errorf("a wrong %s: %v", name, err)
		}
	}
	for range 2 {
		assert.NoError(t, s.RemovePosters(session))
	}
	if _, err := s.Poster(session, 100, Thumbnail); !errors.Is(err, ErrNotFound) {
		t.Errorf("after the removal: %v", err)
	}
}

func FuzzPosterName(f *testing.F) {
	for _, s := range []string{"1-preview.jpg", "20-thumbnail.jpg", "-1-preview.jpg", "01-preview.jpg", "1-preview", ""} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if v, size, ok := parsePoster(name); ok && posterName(v, size) != name {
			t.Errorf("%q is read as %d, %s", name, v, size)
		}
	})
}

func TestConfig(t *testing.T) {
	if err := DefaultConfig().Validate(); err != nil {
		t.Error(err)
	}
	if err := (Config{Reserve: -1, ReservePercent: 91}).Validate(); err == nil || strings.Count(err.Error(), "\n") != 1 {
		t.Errorf("two mistakes: %v", err)
	}
	var c Config
	if err := yaml.Unmarshal([]byte("reserve_bytes: 5\nreserve_percent: 1.5\n"), &c); err != nil || c != (Config{5, 1.5}) {
		t.Errorf("%+v, %v", c, err)
	}
	reg := prometheus.NewRegistry()
	data := t.TempDir()
	_, err := Open(data, DefaultConfig(), slog.New(slog.DiscardHandler), reg)
	assert.NoError(t, err)
	if _, err := Open(data, DefaultConfig(), slog.New(slog.DiscardHandler), reg); err == nil {
		t.Error("the metrics were registered twice")
	}
	families, err := reg.Gather()
	assert.NoError(t, err)
	var names []string
	for _, f := range families {
		names = append(names, f.GetName())
	}
	if !slices.Equal(names, []string{"shoal_blob_free_bytes", "shoal_blob_recordings_bytes", "shoal_blob_reserve_bytes"}) {
		t.Errorf("metrics %v", names)
	}
}

// TestStaging checks that files received from another node stay separate from recordings, across a
// restart, until the recording is removed.
func TestStaging(t *testing.T) {
	data := t.TempDir()
	s, _ := open(t, data)
	record(t, s, session, "main-1-init0.mp4", 10)
	assert.NoError(t, s.MarkFinished(session))
	record(t, s, other, "main-1-init0.mp4", 10) // still being written
	for _, id := range []string{session, other} {
		dir, err := s.StagingDir(id)
		assert.NoError(t, err)
		assert.NoError(t, os.MkdirAll(dir, 0o750))
		assert.NoError(t, os.WriteFile(filepath.Join(dir, "main-2-init0.mp4"), make([]byte, 1000), 0o600))
	}
	lists := func() string {
		sessions, err := s.Sessions()
		writing, err2 := s.InProgress()
		pending, err3 := s.StagedSessions()
		assert.NoError(t, errors.Join(err, err2, err3))
		slices.Sort(pending)
		return fmt.Sprint(sessions, writing, pending)
	}
	if got, want := lists(), fmt.Sprintf("[%s] [%s] [%s %s]", session, other, other, session); got != want {
		t.Errorf("%s; want %s", got, want)
	}
	if !s.IsGrowing(other) || s.IsGrowing(session) || s.Size(session) != 10 {
		t.Errorf("growing: %v, %v; %d bytes", s.IsGrowing(other), s.IsGrowing(session), s.Size(session))
	}
	s, _ = open(t, data)
	if got, want := lists(), fmt.Sprintf("[%s %s] [] [%s %s]", other, session, other, session); got != want {
		t.Errorf("after a restart %s; want %s", got, want)
	}
	for range 2 {
		assert.NoError(t, errors.Join(s.EraseRecording(session), s.RemoveStaging(other)))
	}
	if got, want := lists(), fmt.Sprintf("[%s] [] []", other); got != want {
		t.Errorf("at the end %s; want %s", got, want)
	}
	for _, bad := range []string{"", "..", "../" + session} {
		if _, err := s.StagingDir(bad); !errors.Is(err, ErrInvalidID) || !errors.Is(s.RemoveStaging(bad), ErrInvalidID) {
			t.Errorf("staging %q: %v", bad, err)
		}
	}
}
