package provision

import (
	"errors"
	"os"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/storage/blob"
	"shoal/internal/testkit/assert"
)

func TestNodeExpectsRequestedDisk(t *testing.T) {
	b := newBoard(t)
	boot := func(setupFile string, want error) *blob.Store {
		t.Helper()
		b.write(setupPath, setupFile)
		if b.boot().Resetting {
			t.Error("the next boot would repeat the factory reset")
		}
		store, err := blob.Open(b.path(nodeDataDir), blob.DefaultConfig(), b.Log, prometheus.NewRegistry())
		assert.NoError(b.t, err)
		if err := store.Err(); !errors.Is(err, want) {
			t.Fatalf("after a boot with %q: Err() = %v, want %v", setupFile, err, want)
		}
		return store
	}
	boot("", nil)
	boot("usb_disk: use", blob.ErrDiskMissing)
	assert.NoError(b.t, boot("", blob.ErrDiskMissing).ForgetDisk())
	boot("name: studio", nil)
	boot("usb_disk: use", blob.ErrDiskMissing)
	b.connect("", func() string { return prepared })
	boot("factory_reset: yes\nusb_disk: use", blob.ErrDiskMissing)
	boot("usb_disk: none", nil)

	b.write(stateFile, `{"usbDisk":true}`) // from 0.3.0
	boot("", blob.ErrDiskMissing)
	b.write(stateFile, "damaged")
	boot("name: studio", blob.ErrDiskMissing)
	boot("usb_disk: none", nil)
}

func TestDiskMarkerFollowsNoLink(t *testing.T) {
	b := newBoard(t)
	const target = systemDir + "/target"
	assert.NoError(b.t, os.Symlink(b.path(target), b.path(diskMarkerFile)))
	b.write(setupPath, "usb_disk: use")
	b.boot()
	b.wantMissing(target, errorsPath)
}
