package moq

import (
	"bytes"
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/relay"
)

const (
	stateSubscription = 3
	testMaxWaiting    = 20
)

// stateNode is a testNode that pushes state, and whose stream is hidden until onAir is set.
type stateNode struct {
	*testNode
	state atomic.Pointer[State] // nil makes reads fail
	reads atomic.Int64
	onAir atomic.Bool
}

func (n *stateNode) Stream(media.LiveID) (*live.Stream, bool) { return n.stream, n.onAir.Load() }

func (n *stateNode) read(context.Context, media.LiveID) (State, error) {
	n.reads.Add(1)
	if state := n.state.Load(); state != nil {
		return *state, nil
	}
	return State{}, relay.ErrNotLive
}

func withStateNode(t *testing.T, f func(*stateNode)) {
	withNode(t, func(base *testNode) {
		n := &stateNode{testNode: base}
		n.server.opts.Source.Lives = n
		n.server.UseState(n.read, testMaxWaiting)
		n.set("waiting", "0")
		f(n)
	})
}

func (n *stateNode) set(details, figures string) {
	n.state.Store(&State{Details: []byte(details), Figures: []byte(figures), Live: details == "live"})
}

func (n *stateNode) wait(query string) *testViewer {
	v := n.connect(query)
	v.subscribe(n.testNode, stateSubscription, stateTrack)
	return v
}

// expect checks all state frames that a viewer has received after one more read.
func (n *stateNode) expect(v *testViewer, want string) {
	n.Helper()
	time.Sleep(stateInterval + time.Millisecond)
	if got := bytes.Join(v.frames(n.testNode, stateSubscription), []byte(" ")); string(got) != want {
		n.Errorf("state frames are %q, want %q", got, want)
	}
}

func (n *stateNode) expectRefusal(query string, status int) {
	n.Helper()
	if _, res, _ := n.dial(query); res == nil || res.StatusCode != status {
		n.Fatalf("response to %q is %+v, want status %d", query, res, status)
	}
}

func TestWaitingSessionPlaysOnTheSameSocket(t *testing.T) {
	withStateNode(t, func(n *stateNode) {
		n.expectRefusal("", http.StatusNotFound)
		v := n.wait("wait=1")
		n.set("live", "0")
		time.Sleep(2 * time.Second)
		n.expect(v, "waiting 0") // a request for media would be refused
		n.onAir.Store(true)
		n.expect(v, "waiting 0 live 0")
		v.subscribe(n.testNode, 0, trackName(&n.init.Tracks[0], media.Main))
		n.publish(10, true)
		if got := len(v.frames(n.testNode, 0)); got != 10 || n.server.waitingSessions() != 0 {
			n.Errorf("got %d frames, and %d sessions wait", got, n.server.waitingSessions())
		}
		n.set("break", "0")
		n.expect(v, "waiting 0 live 0 break 0")
		time.Sleep(keepAliveInterval)
		n.expect(v, "waiting 0 live 0 break 0 0")
	})
}

func TestStateIsReadOncePerStream(t *testing.T) {
	withStateNode(t, func(n *stateNode) {
		var guests []*testViewer
		for range testMaxWaiting {
			guests = append(guests, n.wait("wait=1"))
		}
		time.Sleep(time.Minute)
		if got := n.reads.Load(); got > int64(time.Minute/stateInterval)+1 {
			n.Errorf("state was read %d times in a minute", got)
		}
		for _, v := range guests {
			n.expect(v, "waiting 0"+strings.Repeat(" 0", 6))
			assert.NoError(n, v.ws.Close())
		}
		time.Sleep(time.Second)
		n.reads.Store(0)
		time.Sleep(time.Minute)
		if n.reads.Load() > 0 || n.server.waitingSessions() > 0 {
			n.Error("the feed or a session outlives the guests")
		}
	})
}

func TestFiguresAreThrottled(t *testing.T) {
	withStateNode(t, func(n *stateNode) {
		v := n.wait("wait=1")
		n.set("waiting", "1")
		n.expect(v, "waiting 0")
		n.set("waiting", "2")
		time.Sleep(figuresInterval)
		n.expect(v, "waiting 0 2")
	})
}

func TestNewSubscriberGetsNoOlderState(t *testing.T) {
	withStateNode(t, func(n *stateNode) {
		n.wait("wait=1")
		n.set("renamed", "0")
		n.expect(n.wait("wait=1"), "renamed 0")
	})
}

func TestStateFollowsAccess(t *testing.T) {
	for _, next := range []string{"waiting", "secret"} {
		withStateNode(t, func(n *stateNode) {
			token := "wait=1&token"
			n.onAir.Store(true)
			guest, viewer, member := n.wait("wait=1"), n.wait(""), n.wait(token)
			n.expect(member, "waiting 0")
			n.token.Store(&token)
			n.set(next, "0")
			time.Sleep(checkInterval)
			for _, v := range []*testViewer{guest, viewer} {
				n.expect(v, "waiting 0")
				if v.closed() != relay.ErrForbidden.Error() {
					n.Errorf("a session without the token has the close reason %q", v.closed())
				}
			}
			n.expectRefusal("wait=1", http.StatusForbidden)
			if member.closed() != "" {
				n.Errorf("the session with the token was closed: %s", member.closed())
			}
		})
	}
}

func TestWaitingSessionsAreBounded(t *testing.T) {
	withStateNode(t, func(n *stateNode) {
		n.server.opts.MaxConnections = 1
		n.onAir.Store(true)
		first, second := n.wait("wait=1"), n.wait("wait=1")
		for range testMaxWaiting - 2 {
			n.connect("wait=1")
		}
		n.expectRefusal("wait=1", http.StatusServiceUnavailable)
		first.subscribe(n.testNode, 2, catalogTrack)
		second.subscribe(n.testNode, 2, catalogTrack)
		if first.closed() != "" || second.closed() != errFull.Error() {
			n.Errorf("with room for one viewer, the close reasons are %q and %q", first.closed(), second.closed())
		}
		time.Sleep(requestTimeout + 2*time.Second)
		if got := n.server.waitingSessions(); got != 0 {
			n.Errorf("%d sessions wait without a request", got)
		}
	})
}

func TestUnreadableStateEndsOnlyWaitingSessions(t *testing.T) {
	withStateNode(t, func(n *stateNode) {
		n.onAir.Store(true)
		guest, viewer := n.wait("wait=1"), n.wait("")
		n.state.Store(nil)
		time.Sleep(time.Second)
		if guest.closed() != errNoState.Error() || viewer.closed() != "" {
			n.Errorf("the close reasons are %q and %q", guest.closed(), viewer.closed())
		}
		n.set("back", "0")
		n.expect(n.wait("wait=1"), "back 0")
	})
}
