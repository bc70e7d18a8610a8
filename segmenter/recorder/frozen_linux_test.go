package recorder

import (
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

// TestReceivedGrowsWhileDiskHangs runs in real time, because virtual time stops while a write hangs.
func TestReceivedGrowsWhileDiskHangs(t *testing.T) {
	if !smalldisk.Isolate(t) {
		return
	}
	dir, disk := t.TempDir(), smalldisk.NewDisk(t, 256<<20)
	disk.Plug(dir)
	k := newTestStream(t)
	k.begin(demoClip(t))
	r := start(t, k, dir, Config{}, nil)
	thaw := disk.Freeze()
	k.feed(15*time.Second, false)
	if p := r.Progress(); p.Received < 12*time.Second || p.Synced != 0 {
		t.Errorf("on a frozen disk: %+v, want at least 12 s received and nothing synced", p)
	}
	thaw()
	k.end()
	_, err := r.Finish(t.Context())
	assert.NoError(t, err)
	if p := r.Progress(); p.Synced < 15*time.Second || p.Synced != p.Received || p.Lost != 0 {
		t.Errorf("after the thaw: %+v, want everything synced", p)
	}
}
