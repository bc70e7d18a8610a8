package uploads

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// TestAbandonedAcrossRestarts has a board that runs for ten hours at a time, and whose clock jumps a
// year at every boot.
func TestAbandonedAcrossRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		id, err := w.open(t).Begin(t.Context(), 7, 100, catalog.NewUpload{ChannelID: 7, Name: "A film"})
		assert.NoError(t, err)
		for boot, kept := range []bool{true, true, false} {
			w.now = w.now.AddDate(1, 0, 0)
			u := w.open(t)
			u.measureAges(false)
			time.Sleep(10 * time.Hour)
			w.now = w.now.Add(10 * time.Hour)
			u.queuedFiles()
			u.measureAges(true)
			if _, _, err := u.Have(7, id); (err == nil) != kept {
				t.Fatalf("after boot %d: %v, want kept = %v", boot, err, kept)
			}
		}
	})
}
