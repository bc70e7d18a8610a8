package recorder

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// TestFull records to a disk that fills up and is then freed.
func TestFull(t *testing.T) {
	testenv.Root(t, "a small disk", testenv.Mounts)
	disk := t.TempDir()
	assert.NoError(t, syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=8m"))
	t.Cleanup(func() {
		if err := syscall.Unmount(disk, 0); err != nil {
			t.Error(err)
		}
	})
	dir := filepath.Join(disk, "session")
	viewers := both()
	var reported []error
	var s Summary
	synctest.Test(t, func(t *testing.T) {
		k := newTestStream(t)
		r := start(t, k, dir, Config{}, func(err error) { reported = append(reported, err) })
		k.begin(demoClip(t))
		play(k, 20*time.Second, viewers)
		filler := filepath.Join(disk, "filler")
		assert.NoError(t, os.WriteFile(filler, nil, 0o600))
		fill(t, filler)
		play(k, 100*time.Second, viewers)
		p := r.Progress()
		if !errors.Is(p.Err, ErrNoRoom) || !errors.Is(p.Err, syscall.ENOSPC) {
			t.Errorf("on a full disk: %+v", p)
		}
		checkDownload(t, dir, p.Duration) // the recording is readable meanwhile
		assert.NoError(t, os.Remove(filler))
		play(k, 20*time.Second, viewers)
		if err := r.Progress().Err; err != nil {
			t.Errorf("after freeing space: %v", err)
		}
		k.end()
		s = finish(t, r)
		for _, v := range viewers {
			v.collect(k.stream)
		}
	})
	if len(reported) < 2 || !errors.Is(reported[0], ErrNoRoom) || reported[len(reported)-1] != nil {
		t.Errorf("reported errors = %v", reported)
	}
	if sum := s.Duration + s.Lost; s.Lost < 30*time.Second || sum < 139800*time.Millisecond || sum > 140200*time.Millisecond {
		t.Errorf("%v recorded and %v lost of 140 s", s.Duration, s.Lost)
	}
	checkDownload(t, dir, s.Duration)
	rec, err := recording.Open(dir)
	assert.NoError(t, err)
	for _, v := range viewers {
		recorded := 0
		for _, run := range rec.Runs(v.id) {
			file, err := os.ReadFile(filepath.Join(dir, run.Name+".mp4"))
			assert.NoError(t, err)
			segments, err := rec.Segments(run, 0, 1<<20)
			assert.NoError(t, err)
			for _, s := range segments {
				recorded++
				w := v.segments[s.Number-v.segments[0].Number]
				if w.Number != s.Number || !bytes.Equal(file[s.Offset:s.Offset+s.Size], segmentBytes(w)) {
					t.Errorf("%s: segment %d is not what was served", run.Name, s.Number)
				}
			}
		}
		if recorded < 30 || recorded >= len(v.segments) {
			t.Errorf("%s: %d segments of %d", v.id, recorded, len(v.segments))
		}
	}
	if report, err := recording.Repair(dir); err != nil || !report.Clean() {
		t.Errorf("the recording needs repair: %+v, %v", report, err)
	}
}

// fill leaves no block free.
func fill(t *testing.T, path string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	assert.NoError(t, err)
	defer f.Close()
	block := make([]byte, 4096)
	for {
		if _, err := f.Write(block); errors.Is(err, syscall.ENOSPC) {
			return
		} else if err != nil {
			t.Fatal(err)
		}
	}
}

// checkDownload reads a recording's whole download.
func checkDownload(t *testing.T, dir string, want time.Duration) {
	t.Helper()
	rec, err := recording.Open(dir)
	assert.NoError(t, err)
	m, err := rec.MP4(media.Main)
	assert.NoError(t, err)
	reader := m.Open()
	defer reader.Close()
	if n, err := io.Copy(io.Discard, reader); err != nil || n != m.Size() || m.Duration() != want {
		t.Errorf("a download of %v and %d bytes ends at %d, want %v: %v", m.Duration(), m.Size(), n, want, err)
	}
}
