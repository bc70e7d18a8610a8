package backup

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"shoal/internal/testkit/assert"
)

func TestRestoreKeepsExistingRecordings(t *testing.T) {
	data := t.TempDir()
	recordings := filepath.Join(data, "recordings")
	assert.NoError(t, os.CopyFS(recordings, fstest.MapFS{"one/index": {Data: []byte("longer")}, "later/index": {Data: []byte("new")}}))
	_, err := Restore(t.Context(), bytes.NewReader(newBackup(t, true, true)), target(data))
	assert.NoError(t, err)
	for name, want := range map[string]string{"one/index": "longer", "later/index": "new", "two/index": ""} {
		if got, err := os.ReadFile(filepath.Join(recordings, name)); err != nil || string(got) != want {
			t.Errorf("%s = %q, %v; want %q", name, got, err, want)
		}
	}
}

func TestRestoreWithoutMediaIgnoresRecordingsDisk(t *testing.T) {
	data := t.TempDir()
	// Every access below a regular file fails, as on a dead disk.
	assert.NoError(t, os.WriteFile(filepath.Join(data, "recordings"), nil, 0o600))
	assert.NoError(t, Prepare(t.Context(), bytes.NewReader(newBackup(t, false, false)), target(data), func() error { return nil }))
	if err := Complete(target(data)); err != nil || !exists(filepath.Join(data, "cluster")) {
		t.Errorf("the state was not restored: %v", err)
	}
}
