package clock

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// A changed digit must not make retention delete a recording early.
func TestDamagedAgesAreDiscarded(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ages.json")
	saved := &Ages{path: path, entries: map[string]age{"replay": {Elapsed: time.Hour}}}
	assert.NoError(t, saved.write())
	good, err := os.ReadFile(path)
	assert.NoError(t, err)
	for digits, want := range map[string]time.Duration{"36": time.Hour, "76": 0} {
		assert.NoError(t, os.WriteFile(path, bytes.Replace(good, []byte("36"), []byte(digits), 1), 0o600))
		if got := OpenAges(path, &Clock{}).Age("replay"); got != want {
			t.Errorf("age = %v, want %v", got, want)
		}
	}
}
