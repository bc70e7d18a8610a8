package blob

import (
	"errors"
	"os"
	"path/filepath"
)

// IsDiskMissing reports whether the recordings directory in dataDir is the mount point of a disk
// that is not connected. Unlike Store.Err, it needs no open store.
func IsDiskMissing(dataDir string) bool {
	info, err := os.Stat(dataDir)
	// Build a temporary Store with only the fields that probe reads. expectedFile exists only if the
	// recordings belong on a separate disk.
	s := Store{recordingsDir: filepath.Join(dataDir, "recordings"), expectedFile: filepath.Join(dataDir, expectedMarker), dataInfo: info}
	if err == nil && exists(s.expectedFile) {
		_, err = s.probe()
	}
	return errors.Is(err, ErrDiskMissing)
}
