package blob

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/testkit/assert"
)

func TestFailedMoveIsRetried(t *testing.T) {
	for name, tc := range map[string]struct {
		newDisk bool
		delay   time.Duration
	}{
		"same disk": {delay: moveRetryDelay},
		"new disk":  {newDisk: true, delay: checkInterval},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, _ := open(t, t.TempDir())
				obstacle := filepath.Join(s.recordingsDir, session)
				err := errors.Join(os.MkdirAll(filepath.Join(s.spoolDir, session), 0o750), os.WriteFile(obstacle, nil, 0o600))
				assert.NoError(t, err)
				go s.runMover(t.Context())
				synctest.Wait()

				// The mover never sees the disk missing, as when a USB disk is mounted over the card.
				err = os.Remove(obstacle)
				if tc.newDisk {
					err = errors.Join(err, os.Rename(s.recordingsDir, s.recordingsDir+"-old"), os.Mkdir(s.recordingsDir, 0o750))
				}
				assert.NoError(t, err)
				time.Sleep(tc.delay - checkInterval)
				synctest.Wait()
				if !s.isSpooled(session) {
					t.Fatalf("the recording moved in less than %v", tc.delay)
				}
				time.Sleep(2 * checkInterval)
				synctest.Wait()
				if s.isSpooled(session) {
					t.Errorf("the recording has not moved after %v", tc.delay)
				}
			})
		})
	}
}
