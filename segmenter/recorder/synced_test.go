package recorder

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
)

func TestSyncedFollowsReceived(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTestStream(t)
		k.begin(demoClip(t))
		r := start(t, k, tempDir(t), Config{}, nil)
		inTalk := false
		k.edit = func(u *media.Unit) { u.Unrecorded = inTalk }
		for at := time.Duration(0); at <= 80*time.Second; at += 100 * time.Millisecond {
			inTalk = at > 30*time.Second && at <= 60*time.Second
			k.feed(at, true)
			if p := r.Progress(); p.Synced > p.Received || p.Received-p.Synced > 13*time.Second {
				t.Fatalf("after %v: received %v, synced %v", at, p.Received, p.Synced)
			}
		}
		k.disconnect()
		time.Sleep(syncInterval + pollInterval)
		p := r.Progress()
		if p.Synced != p.Received || (p.Received-48*time.Second).Abs() > 3*time.Second {
			t.Errorf("during a break: %+v, want about 48 s received and synced", p)
		}
		finish(t, r)
	})
}

// TestDiskIsBlamedOnlyForMediaThatItHad covers a node that takes over from another: it finishes its
// recording in the middle of that node's segment.
func TestDiskIsBlamedOnlyForMediaThatItHad(t *testing.T) {
	for name, hasRoom := range map[string]bool{"working disk": true, "full disk": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := newTestStream(t)
				k.begin(demoClip(t))
				r := start(t, k, tempDir(t), Config{Room: func() bool { return hasRoom }}, nil)
				k.feed(121*time.Second+200*time.Millisecond, true)
				s := finish(t, r)
				var wantBlamed time.Duration
				if !hasRoom {
					wantBlamed = 120 * time.Second
				}
				if s.Unreceived.Round(time.Second) != time.Second || (s.Lost-s.Unreceived).Round(time.Millisecond) != wantBlamed {
					t.Errorf("lost %v, of which %v unreceived; want the open segment unreceived and %v more lost", s.Lost, s.Unreceived, wantBlamed)
				}
			})
		})
	}
}
