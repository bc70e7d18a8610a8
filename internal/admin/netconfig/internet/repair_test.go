package internet

import (
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/sys/damage"
	"shoal/internal/testkit/assert"
)

func TestLostSettingsCloseTheNode(t *testing.T) {
	dir := t.TempDir()
	assert.NoError(t, os.WriteFile(filepath.Join(dir, fileName), []byte("x"), 0o600))
	assert.NoError(t, damage.RepairFiles(dir, damage.File{Name: fileName, Expendable: true}))
	s, err := readSettings(dir)
	if err != nil || s.Access != accessClosed {
		t.Errorf("got access %q and %v, want a closed node", s.Access, err)
	}
}
