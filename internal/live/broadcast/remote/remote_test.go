package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

const stream = media.LiveID("6f1c1c0e-5b0a-4c57-9d53-0e1f2a3b4c5d")

// scriptedLives answers End and Expel with err.
type scriptedLives struct {
	status  broadcast.Status
	err     error
	calls   []string
	pending atomic.Int32

	position func() broadcast.Position
}

func (l *scriptedLives) End(_ context.Context, id media.LiveID) error {
	l.calls = append(l.calls, "end "+string(id))
	return l.err
}

func (l *scriptedLives) EndAutomatically(ctx context.Context, id media.LiveID) error {
	return l.End(ctx, id)
}

func (l *scriptedLives) Position(context.Context, media.LiveID) (broadcast.Position, error) {
	return l.position(), l.err
}

func (l *scriptedLives) Expel(_ context.Context, id media.LiveID) error {
	l.calls = append(l.calls, "expel "+string(id))
	return l.err
}

func (l *scriptedLives) Get(media.LiveID) (broadcast.Status, bool) { return l.status, true }
func (l *scriptedLives) Running() []broadcast.Status               { return nil }
func (l *scriptedLives) Pending() int                              { return int(l.pending.Load()) }

func dial(server *Controller) net.Conn {
	near, far := net.Pipe()
	go server.Serve("a", far)
	return near
}

// clientOf returns the controller of node a, whose streams are all owned by server.
func clientOf(server *Controller) *Controller {
	return New(&scriptedLives{err: broadcast.RemoteNodeError{Node: "b"}, status: broadcast.Status{Node: "b"}}, Options{
		Self: "a",
		Open: func(context.Context, string, string) (net.Conn, error) { return dial(server), nil },
	})
}

func exchange(t *testing.T, server *Controller, request string) string {
	c := dial(server)
	defer c.Close()
	go fmt.Fprintln(c, request)
	reply, err := io.ReadAll(c)
	assert.NoError(t, err)
	return string(reply)
}

// Nodes of different releases exchange these lines.
func TestWireFormat(t *testing.T) {
	for _, tc := range []struct {
		request string
		err     error
		reply   string
	}{
		{"end", nil, "done\n"},
		{"expel", nil, "done\n"},
		{"end", broadcast.ErrNotRunning, "none\n"},
		{"end", errors.New("two\nlines"), "two; lines\n"},
		{"pause", nil, "request not supported by this version of Shoal\n"},
	} {
		server := New(&scriptedLives{err: tc.err}, Options{Self: "b"})
		if got := exchange(t, server, tc.request+" "+string(stream)); got != tc.reply {
			t.Errorf("%s with error %v: got %q, want %q", tc.request, tc.err, got, tc.reply)
		}
	}
}

func TestForwardsToOwner(t *testing.T) {
	owner := &scriptedLives{err: broadcast.ErrNotRunning}
	client := clientOf(New(owner, Options{Self: "b"}))
	if err := client.End(t.Context(), stream); !errors.Is(err, broadcast.ErrNotRunning) {
		t.Errorf("End returned %v, want ErrNotRunning", err)
	}
	client.Expel(stream)
	if want := []string{"end " + string(stream), "expel " + string(stream)}; !slices.Equal(owner.calls, want) {
		t.Errorf("the owner received %q, want %q", owner.calls, want)
	}
}

func TestFallbackCountsAsInterrupted(t *testing.T) {
	owner := &scriptedLives{status: broadcast.Status{State: broadcast.Running, Fallback: true}}
	err := clientOf(New(owner, Options{Self: "b"})).EndInterrupted(t.Context(), stream)
	if err != nil || len(owner.calls) != 1 {
		t.Errorf("the owner received %q (%v), want one end", owner.calls, err)
	}
}

func TestOwnerDecidesWhetherInterrupted(t *testing.T) {
	for state, wantCalls := range map[broadcast.State]int{broadcast.Running: 0, broadcast.Interrupted: 1} {
		owner := &scriptedLives{status: broadcast.Status{State: state}}
		err := clientOf(New(owner, Options{Self: "b"})).EndInterrupted(t.Context(), stream)
		if err != nil || len(owner.calls) != wantCalls {
			t.Errorf("state %v: the owner received %q (%v), want %d calls", state, owner.calls, err, wantCalls)
		}
	}
}

func TestDrainWaitsForBroadcasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var owner scriptedLives
		owner.pending.Store(1)
		deadline := time.Now().Add(3 * requestTimeout)
		time.AfterFunc(time.Until(deadline), func() { owner.pending.Store(0) })
		var drained time.Time
		server := New(&owner, Options{
			Self: "b", Draining: func() bool { return true },
			DrainRecordings: func(context.Context) error { drained = time.Now(); return nil },
		})
		if err := clientOf(server).Drain(t.Context(), "b"); err != nil || drained.Before(deadline) {
			t.Errorf("recordings drained at %v (%v), want after %v", drained, err, deadline)
		}
	})
}

func FuzzServe(f *testing.F) {
	for _, seed := range []string{"", "end", "end x", "expel " + string(stream), "empty", strings.Repeat("x", 2000)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, request string) {
		synctest.Test(t, func(t *testing.T) {
			server := New(&scriptedLives{}, Options{Self: "b", Draining: func() bool { return false }})
			if reply := exchange(t, server, request); strings.Count(reply, "\n") > 1 {
				t.Errorf("reply has several lines: %q", reply)
			}
		})
	})
}

// Nobody may change the audience of a broadcast whose encoder could have stopped unnoticed.
func TestEndInterruptedNeedsConfirmation(t *testing.T) {
	unreachable := func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
	reaches := func(state broadcast.State) func(context.Context, string, string) (net.Conn, error) {
		owner := New(&scriptedLives{status: broadcast.Status{State: state}, err: broadcast.ErrNotRunning}, Options{Self: "b"})
		return func(context.Context, string, string) (net.Conn, error) { return dial(owner), nil }
	}
	for _, tc := range []struct {
		name      string
		seen      broadcast.State // by the node that handles the request
		open      func(context.Context, string, string) (net.Conn, error)
		confirmed bool
	}{
		{name: "unreachable, seems live", seen: broadcast.Running, open: unreachable},
		{name: "unreachable, cannot be taken over yet", seen: broadcast.Interrupted, open: unreachable},
		{name: "ended but not committed", seen: broadcast.Running, open: reaches(broadcast.Ended)},
		{name: "unreachable, ended", seen: broadcast.Ended, open: unreachable, confirmed: true},
		{name: "live", seen: broadcast.Interrupted, open: reaches(broadcast.Running), confirmed: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			lives := &scriptedLives{status: broadcast.Status{State: tc.seen, Node: "b"}, err: broadcast.ErrNotRunning}
			err := New(lives, Options{Self: "a", Open: tc.open}).EndInterrupted(t.Context(), stream)
			if confirmed := err == nil; confirmed != tc.confirmed {
				t.Errorf("%s: got error %v", tc.name, err)
			}
		})
	}
}

func TestAwaitCut(t *testing.T) {
	running := func(next, keyframe uint64) broadcast.Position {
		return broadcast.Position{Session: "s", Current: next - 1, Next: next, Keyframe: keyframe}
	}
	for name, tc := range map[string]struct {
		positions []broadcast.Position // the last one repeats
		err       error
		want      uint64
	}{
		"next keyframe":    {positions: []broadcast.Position{running(9, 5), running(10, 5), running(11, 9), running(14, 12)}, want: 12},
		"no keyframe":      {positions: []broadcast.Position{running(9, 5), running(10, 5), running(11, 5)}, want: 10},
		"no media":         {positions: []broadcast.Position{{Session: "s", Current: 10, Next: 10}}, want: 10},
		"node fails":       {positions: []broadcast.Position{running(10, 5)}, err: errors.New("no claim")},
		"node has lost it": {positions: []broadcast.Position{{}}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				calls := 0
				owner := &scriptedLives{err: tc.err, position: func() broadcast.Position {
					calls++
					return tc.positions[min(calls, len(tc.positions))-1]
				}}
				client := clientOf(New(owner, Options{Self: "b"}))
				client.Lives.(*scriptedLives).status.State = broadcast.Running
				got, _, err := client.AwaitCut(t.Context(), stream)
				if got != tc.want || errors.Is(err, broadcast.ErrUnconfirmed) != (tc.want == 0) {
					t.Errorf("AwaitCut = %d, %v; want %d", got, err, tc.want)
				}
			})
		})
	}
}
