package moq

import (
	"bytes"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/relay"
)

const preloadQuery = "start=1&early=1&preload=1"

// withBacklog runs a test on a node whose stream has two groups and a part of a third.
func withBacklog(t *testing.T, f func(*testNode)) {
	withNode(t, func(n *testNode) {
		n.publish(2*groupFrames+5, true)
		f(n)
	})
}

func (n *testNode) preload() *testViewer {
	v := n.listen(preloadQuery)
	synctest.Wait()
	return v
}

func TestPreloadedTracksArriveOnceAndTakeOnePlace(t *testing.T) {
	withBacklog(t, func(n *testNode) {
		var places atomic.Int32
		n.server.opts.Source.Capacity.Reserve = func(int64) bool { return places.Add(1) > 0 }
		v := n.preload()
		video := v.frames(n, preloadVideo)
		if len(video) != n.frames-groupFrames || len(v.frames(n, preloadAudio)) < len(video)/2 || len(v.frames(n, preloadCatalog)) != 1 {
			t.Fatalf("before any request: %d video frames of %d, or no audio or catalog", len(video), n.frames)
		}
		if first := bytes.NewBuffer(v.streams[1][2:]); number(first) != preloadCatalog {
			t.Error("the catalog is not the first group")
		}

		v.grantCredit(n)
		v.subscribeAll(n)
		n.publish(int(2*requestTimeout/frameInterval), true)
		if got := len(v.frames(n, preloadVideo)); got != n.frames-groupFrames || places.Load() != 1 {
			t.Errorf("%d video frames of %d, after %d reservations", got, n.frames-groupFrames, places.Load())
		}

		const finishVideoRequest = "\x09\x00"
		assert.NoError(n, v.ws.WriteMessage(websocket.BinaryMessage, []byte(finishVideoRequest)))
		synctest.Wait()
		sent := len(v.frames(n, preloadVideo))
		n.publish(groupFrames, true)
		if got := len(v.frames(n, preloadVideo)); got != sent || v.closed() != "" {
			t.Errorf("%d frames after unsubscribing, closed with %q", got-sent, v.closed())
		}
	})
}

func TestUnusedPreloadIsBounded(t *testing.T) {
	withBacklog(t, func(n *testNode) {
		n.padding = 10_000
		v := n.preload()
		n.publish(int(requestTimeout/frameInterval)+groupFrames, true)
		if got := uint64(len(bytes.Join(v.streams, nil))); got != preloadCredit.Bytes {
			t.Errorf("sent %d bytes, want %d", got, preloadCredit.Bytes)
		}
		if v.closed() != errIdle.Error() || n.server.sessionCount != 0 {
			t.Errorf("closed with %q, leaving %d sessions", v.closed(), n.server.sessionCount)
		}
	})
}

func TestUnclaimedTrackEnds(t *testing.T) {
	withBacklog(t, func(n *testNode) {
		v := n.connect(preloadQuery)
		v.subscribe(n, preloadAudio, trackName(&n.init.Tracks[1], media.Main))
		n.publish(int(requestTimeout/frameInterval)+1, true)
		video, audio := len(v.frames(n, preloadVideo)), len(v.frames(n, preloadAudio))
		n.publish(groupFrames, true)
		if len(v.frames(n, preloadVideo)) != video || len(v.frames(n, preloadAudio)) == audio {
			t.Error("the unclaimed video continues, or the claimed audio has stopped")
		}
	})
}

func TestPreloadOfAnotherTrackEndsTheSession(t *testing.T) {
	withBacklog(t, func(n *testNode) {
		v := n.connect(preloadQuery)
		v.subscribe(n, preloadVideo, "video1-00000000")
		if got := v.closed(); got != errPreloadMismatch.Error() {
			t.Errorf("closed with %q", got)
		}
	})
}

func TestFullNodePreloadsNothing(t *testing.T) {
	withBacklog(t, func(n *testNode) {
		n.server.opts.Source.Capacity.Reserve = func(int64) bool { return false }
		v := n.preload()
		v.grantCredit(n)
		v.subscribeAll(n)
		if sent := n.sent.Load(); sent != 0 || v.closed() != relay.ErrFull.Error() {
			t.Errorf("sent %d bytes, and closed with %q", sent, v.closed())
		}
	})
}

func TestRestrictedStreamIsNotPreloaded(t *testing.T) {
	withBacklog(t, func(n *testNode) {
		v := n.preload()
		sent := len(v.frames(n, preloadVideo))
		n.token.Store(new("secret"))
		n.publish(groupFrames, true)
		time.Sleep(time.Second)
		if got := len(v.frames(n, preloadVideo)); got != sent || v.closed() != relay.ErrForbidden.Error() {
			t.Errorf("%d frames after the restriction, closed with %q", got-sent, v.closed())
		}
		_, res, _ := n.dial(preloadQuery)
		if res == nil || res.StatusCode != http.StatusForbidden {
			t.Errorf("a new session got %+v, want 403", res)
		}
	})
}
