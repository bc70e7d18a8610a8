package blob

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestIsSDCard(t *testing.T) {
	sys := t.TempDir()
	for link, device := range map[string]string{
		"179:4": "mmcblk0/mmcblk0p4", "8:1": "sda/sda1", "254:0": "dm-0", "dm-0/slaves/mmcblk0p4": "mmcblk0/mmcblk0p4",
	} {
		link, device = filepath.Join(sys, link), filepath.Join(sys, device)
		assert.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(link), 0o700), os.MkdirAll(device, 0o700), os.Symlink(device, link)))
	}
	for device, want := range map[string]bool{"179:4": true, "254:0": true, "8:1": false, "0:30": false} {
		if got := isSDCard(filepath.Join(sys, device)); got != want {
			t.Errorf("isSDCard(%s) = %t, want %t", device, got, want)
		}
	}
}
