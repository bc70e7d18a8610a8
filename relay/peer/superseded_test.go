package peer

import (
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"shoal/internal/media"
)

// carrierConn is a connection that is superseded once its flag is set.
type carrierConn struct {
	net.Conn
	superseded *atomic.Bool
}

func (c carrierConn) Superseded() bool { return c.superseded.Load() }

func TestSwitchOfCarrierLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		defer w.close()
		var superseded atomic.Bool
		var opened atomic.Int32
		w.wrap = func(c net.Conn) net.Conn {
			if opened.Add(1)%2 == 0 { // each second attempt gets the better carrier
				return c
			}
			return carrierConn{c, &superseded}
		}
		a, b := w.node("a", ""), w.node("b", "")
		w.own("a")
		f := a.begin(t, one)
		f.frames(100)
		stream := follow1(t, b)
		superseded.Store(true)
		f.frames(50)
		same(t, a, b)
		if absent := stream.Window(media.Main).Segment(3).Absent(); absent || opened.Load() != 2 {
			t.Errorf("subscription: media missing %v after %d connections; want false after 2", absent, opened.Load())
		}
		if res := b.get(t.Context(), "main-1-1.mp4"); res.Code != http.StatusOK || opened.Load() != 4 {
			t.Errorf("fetch: status %d after %d connections; want 200 after 4", res.Code, opened.Load())
		}
	})
}
