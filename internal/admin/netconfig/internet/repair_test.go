package internet

import (
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/sys/damage"
)

func TestLostSettingsCloseTheNode(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, fileName), []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := damage.RepairFiles(dir, damage.File{Name: fileName, Expendable: true}); err != nil {
		t.Fatal(err)
	}
	s, err := readSettings(dir)
	if err != nil || s.Access != accessClosed {
		t.Errorf("got access %q and %v, want a closed node", s.Access, err)
	}
}
