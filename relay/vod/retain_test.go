package vod

import (
	"math"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/relay"
)

type withdrawableGate struct {
	withdrawn     bool
	firstRecorded uint64
}

func (g *withdrawableGate) FirstSegment(media.LiveID) (buffered, recorded uint64) {
	return 0, g.firstRecorded
}

func (*withdrawableGate) Admit(media.LiveID, string) relay.Verdict          { return relay.Open }
func (g *withdrawableGate) AdmitEpoch(media.LiveID, media.Epoch, bool) bool { return !g.withdrawn }

func TestRewindAfterEnd(t *testing.T) {
	loadClip(t)
	for name, tt := range map[string]struct {
		requests int // one every five minutes
		pause    time.Duration
		gate     withdrawableGate // after the pause
		want     int
	}{
		"watching":       {6, time.Minute, withdrawableGate{}, http.StatusOK},
		"left":           {1, maxRewindPause + time.Second, withdrawableGate{}, http.StatusNotFound},
		"never stopping": {7, 6 * time.Minute, withdrawableGate{}, http.StatusNotFound},
		"withdrawn":      {1, 0, withdrawableGate{withdrawn: true}, http.StatusNotFound},
		"no replay":      {0, 0, withdrawableGate{firstRecorded: math.MaxUint64}, http.StatusNotFound},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, gate := newFeed(t), &withdrawableGate{}
				l := f.onAir(30 * time.Minute)
				s := newServer(t, l, f.hub, gate)
				front := newFront(t, f, s, gate)
				check := func(want int) {
					t.Helper()
					for _, file := range []string{"main-7-1.mp4", "main-7-init0.mp4", "main-7-14.mp4", "dvr-main.m3u8", "classic-main.m3u8?rewind=1"} {
						if w := get(front, base+file); w.Code != want {
							t.Errorf("%s: status %d, want %d", file, w.Code, want)
						}
					}
					if kept := s.Rewinding(session); kept != (want == http.StatusOK) {
						t.Errorf("Rewinding = %v", kept)
					}
				}
				f.begin().seconds(30)
				check(http.StatusOK)
				f.end()
				delete(l.lives, liveID)
				f.hub.Remove(liveID)
				for range tt.requests {
					time.Sleep(5 * time.Minute)
					check(http.StatusOK)
				}
				time.Sleep(tt.pause)
				*gate = tt.gate
				check(tt.want)
			})
		})
	}
}
