package capacity

import (
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// fastClient receives 100 Mbit/s, and counts it as package httpd does.
type fastClient struct {
	http.ResponseWriter
	sent *atomic.Int64
}

func (c fastClient) Write(p []byte) (int, error) {
	time.Sleep(time.Duration(len(p)) * 8 * time.Second / (100 * mbit))
	c.sent.Add(int64(len(p)))
	return len(p), nil
}

func TestDownloadYieldsToViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t, 300*mb, 20*mbit)
		w, done := n.PaceDownload(t.Context(), fastClient{sent: &n.Sent}, 2*mbit)
		finished := make(chan struct{})
		t.Cleanup(func() { <-finished })
		go func() {
			defer close(finished)
			defer done()
			for t.Context().Err() == nil {
				_, _ = w.Write(payload)
			}
		}()
		for _, step := range []struct {
			viewers, download int64 // in Mbit/s
			hasRoom           bool
		}{
			{0, 100, true},
			{10, 10, true},
			{17, 3, false}, // the download counts as one viewer
			{20, 2, false},
			{0, 100, true},
		} {
			n.sending = step.viewers * mbit
			n.run(25)
			download := (n.Status().UplinkUsed - n.sending + mbit/2) / mbit
			if hasRoom := !n.IsFullFor(Viewer{BitRate: 2 * mbit}); download != step.download || hasRoom != step.hasRoom {
				t.Errorf("the download gets %d Mbit/s, room for a viewer: %v; want %+v", download, hasRoom, step)
			}
		}
	})
}
