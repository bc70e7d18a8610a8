package backup

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestPrepareAndComplete(t *testing.T) {
	backup, data := newBackup(t, true, true), t.TempDir()
	n, stop := start(t, data)
	writeLine(t, n, "old")
	assert.NoError(t, os.MkdirAll(filepath.Join(data, "recordings", "on the disk"), 0o700))
	before, refused := names(t, data), errors.New("refused")
	for want, file := range map[error][]byte{ErrDamaged: backup[:len(backup)-1], refused: backup} {
		err := Prepare(t.Context(), bytes.NewReader(file), target(data), func() error { return refused })
		if !errors.Is(err, want) || names(t, data) != before || exists(filepath.Join(data, "recordings", preparedMediaDir)) {
			t.Fatalf("got %v and %s, want %v and %s", err, names(t, data), want, before)
		}
	}
	assert.NoError(t, Prepare(t.Context(), bytes.NewReader(backup), target(data), func() error { return nil }))
	writeLine(t, n, "still running")
	stop()

	// The power fails while the old state is being removed.
	assert.NoError(t, os.RemoveAll(filepath.Join(data, "cluster")))
	for range 2 {
		assert.NoError(t, Complete(target(data)))
	}
	n, _ = start(t, data)
	if got := readLines(t, n); !slices.Equal(got, []string{"one"}) || exists(filepath.Join(data, preparedDir)) {
		t.Errorf("restored %q in %s", got, names(t, data))
	}
	summary, err := Check(t.Context(), bytes.NewReader(backup))
	if err != nil || len(summary.Recordings) == 0 {
		t.Fatalf("the backup has %d recordings, error %v", len(summary.Recordings), err)
	}
	for _, r := range append(summary.Recordings, Recording{Name: "on the disk"}) {
		if !exists(filepath.Join(data, "recordings", r.Name)) {
			t.Errorf("%s is missing", r.Name)
		}
	}
}
