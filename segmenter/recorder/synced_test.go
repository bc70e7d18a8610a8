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
					t.Errorf("lost %v (%v unreceived), want the open segment unreceived and %v more", s.Lost, s.Unreceived, wantBlamed)
				}
			})
		})
	}
}

// hangingStorage is a directory that opens only once responds is closed.
type hangingStorage struct {
	dir      string
	responds chan struct{}
}

func (s hangingStorage) Open() (string, error) {
	<-s.responds
	return s.dir, nil
}

func (hangingStorage) Check() error { return nil }

// TestBroadcastEndsBeforeDiskResponds checks that the recording gets what was still in memory at the
// end, reports the rest as lost, and has nothing of the next broadcast.
func TestBroadcastEndsBeforeDiskResponds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, storage := newTestStream(t), hangingStorage{dir: tempDir(t), responds: make(chan struct{})}
		r := start(t, k, storage.dir, Config{From: k.stream.Position().Segment, Storage: storage}, nil)
		k.begin(demoClip(t))
		k.feed(120*time.Second, true)
		k.end()
		r.Stop()
		k.begin(demoClip(t))
		k.feed(120*time.Second, true)
		close(storage.responds)
		s := finish(t, r)
		if s.Duration < 20*time.Second || s.Unreceived != 0 || (s.Duration+s.Lost).Round(time.Second) != 120*time.Second {
			t.Errorf("recorded %v and lost %v (%v unreceived), want the window and 120 s in all", s.Duration, s.Lost, s.Unreceived)
		}
	})
}
