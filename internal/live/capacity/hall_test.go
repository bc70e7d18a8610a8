package capacity

import (
	"testing"
	"testing/synctest"
)

func TestHallAdmitsNoMorePhonesAtLowBitRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t, 1<<30, 0)
		watching := 0
		n.o.Hall = func() int64 { return 5 * mbit }
		n.o.HallViewers = func() (int, int) { return 5, watching }
		for _, step := range []struct {
			name                    string
			watching, seconds, want int
		}{
			{"a rush", 0, 1, 5},
			{"two are still starting", 3, 5, 0},
			{"all watch", 5, 1, 0},
			{"one has left", 4, 1, 1},
			{"its successor never played", 4, 16, 1},
		} {
			watching = step.watching
			n.run(step.seconds)
			admitted := 0
			for range 10 {
				if n.AdmitViewer(Viewer{BitRate: mbit / 10}) {
					admitted++
				}
			}
			if admitted != step.want {
				t.Errorf("%s: admitted %d, want %d", step.name, admitted, step.want)
			}
		}
		if !n.AdmitViewer(Viewer{BitRate: mbit, Outside: true}) || !n.AdmitViewer(Viewer{}) {
			t.Error("a full hall refuses a viewer on the Internet, or one who waits for a broadcast")
		}
	})
}
