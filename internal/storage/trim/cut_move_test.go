package trim

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replica"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
)

// room is a site with the replays of two talks, which meet at segment 3. A segment lasts 2 s.
type room struct {
	*site
	catalog  *catalog.Catalog
	sessions [2]string // as they were recorded
	replays  [2]string
}

// newRoom ends the second talk with the given number of segments. If unreachable is set, the cluster
// ends it without that ingest node.
func newRoom(t *testing.T, segments int, unreachable string) *room {
	return newRoomWith(t, segments, unreachable, registerRecuts)
}

func registerRecuts(reg *state.Registry) {
	talks.RegisterDetails(reg)
	RegisterRecuts(reg)
}

func newRoomWith(t *testing.T, segments int, unreachable string, register func(*state.Registry)) *room {
	db := fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		streamconfig.Register(reg)
		catalog.RegisterEvents(reg)
		catalog.RegisterWithheld(reg)
		catalog.RegisterAbandoned(reg)
		talks.Register(reg)
		replica.Register(reg)
		Register(reg)
		RegisterCuts(reg)
		register(reg)
	})
	r := &room{site: &site{t: t, db: db, nodes: map[string]*siteNode{}}, catalog: catalog.New(db, db)}
	r.sessions = [2]string{showSession, broadcast.NextSession(showSession)}
	ctx := t.Context()
	_, err := r.catalog.CreateUser(ctx, catalog.NewUser{Name: "alice", Role: catalog.Admin, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	assert.NoError(r.t, err)
	channel, err := r.catalog.Channel(ctx, "alice_channel")
	assert.NoError(r.t, err)
	stream, err := r.catalog.CreateLive(ctx, catalog.NewLive{ChannelID: channel.ID, Name: "Hall", Privacy: catalog.Public, SaveReplay: true, Permanent: true})
	assert.NoError(r.t, err)
	assert.NoError(r.t, talks.New(db, db).Save(ctx, stream.ID, 0, []talks.Talk{{ID: "keynote"}}))
	_, err = r.catalog.BeginSession(ctx, catalog.NewSession{UUID: r.sessions[0], Video: stream.UUID, At: db.Now(), MaxLives: 1, MaxUser: 1})
	assert.NoError(r.t, err)
	length := func(segments int) catalog.Recording {
		return catalog.Recording{Duration: time.Duration(segments) * 2 * time.Second, Bytes: 1, HasAudio: true}
	}
	first, err := r.catalog.RollOver(ctx, catalog.Rollover{Session: r.sessions[0], Next: r.sessions[1], Segment: 3, At: db.Now(), Recording: length(3)})
	assert.NoError(r.t, err)
	second, err := r.catalog.EndSession(ctx, catalog.EndSession{UUID: r.sessions[1], At: db.Now(), Recording: new(length(segments)), UnreachableNode: unreachable})
	assert.NoError(r.t, err)
	r.replays = [2]string{first.UUID, second.UUID}
	return r
}

// boot starts a node that recovers unknown recordings, and adds runs to its replicas of both talks.
func (r *room) boot(id, data string, runs ...string) *siteNode {
	n := r.start(id, data)
	n.replicas.Lifecycle.Recovery = &lifecycle.Recovery{
		Ready:       func(context.Context) (bool, error) { return true, nil },
		Uncommitted: func(string) bool { return false },
		ReplayName:  func(context.Context, string) string { return "" },
		OnVideo:     func(string) { r.t.Error("a recording was recovered as a video") },
	}
	for i, text := range runs {
		dir, err := n.Files.Recording(r.sessions[i])
		assert.NoError(r.t, err)
		record(r.t, dir, text)
		assert.NoError(r.t, n.Files.MarkFinished(r.sessions[i]))
	}
	return n
}

// move makes the second replay start at the given segment.
func (r *room) move(ctx context.Context, n *siteNode, segment uint64) error {
	c, err := n.findCut(ctx, r.replays[1])
	if err != nil {
		return err
	}
	open := func(session string) (*recording.Recording, error) { return n.replicas.OpenFullLength(ctx, session) }
	opened, err := n.openCut(ctx, c, open)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(opened.targets, func(p recording.CutPoint) bool { return p.Number == segment })
	o, err := n.newOrder(ctx, opened.moveTo(opened.targets[i]))
	if err != nil {
		return err
	}
	return n.recut(ctx, o)
}

// contents lists the segments that a node has of each replay, and counts its other directories.
func (r *room) contents(n *siteNode) string {
	var replays []string
	for _, uuid := range r.replays {
		v, err := r.catalog.Video(r.t.Context(), uuid)
		assert.NoError(r.t, err)
		segments := ""
		if rec, err := n.Files.Open(v.Recordings[0].Session); err == nil {
			points, _, _ := rec.CutPoints()
			for _, p := range points {
				segments += fmt.Sprint(p.Number)
			}
		}
		replays = append(replays, segments)
	}
	dirs, err := os.ReadDir(filepath.Join(n.data, "recordings"))
	assert.NoError(r.t, err)
	return fmt.Sprintf("%s and %d more", strings.Join(replays, " "), len(dirs)-len(replays))
}

// settle runs the nodes' replica managers until each node has exactly the given segments.
func (r *room) settle(want string, nodes ...*siteNode) {
	r.t.Helper()
	want += " and 0 more"
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	for _, n := range nodes {
		running.Go(func() { _ = n.replicas.Run(ctx) })
	}
	for range retry.Poll(ctx, 20*time.Millisecond) {
		if !slices.ContainsFunc(nodes, func(n *siteNode) bool { return r.contents(n) != want }) {
			return
		}
		for _, n := range nodes {
			n.replicas.Wake()
		}
	}
	for i, n := range nodes {
		r.t.Errorf("node %d has %s, want %s", i, r.contents(n), want)
	}
}

func TestMoveCutWhileBoardIsOff(t *testing.T) {
	for name, board := range map[string][]string{
		"same segments":                    {"aaa", "...aaa"},
		"board has more":                   {"aaa", "...aaaa"},
		"board missed the rollover":        {"aaaaaaa"},
		"board has only what server lacks": {"a", "......a"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRoom(t, 3, "")
			server := r.boot("server", t.TempDir(), "aaa", "...aaa")
			returning := r.boot("board", t.TempDir(), board...)
			r.offline = "board"
			assert.NoError(r.t, r.move(t.Context(), server, 2))
			r.settle("01 2345", server)
			assert.NoError(r.t, r.move(t.Context(), server, 5))
			r.settle("01234 5", server)

			r.offline = ""
			want := "01234 56"
			if name == "same segments" {
				want = "01234 5"
			}
			r.settle(want, server, returning)
		})
	}
}

// TestMoveCutDuringUpgrade uses a cluster that lacks the command of Shoal 0.7.0.
func TestMoveCutDuringUpgrade(t *testing.T) {
	t.Parallel()
	r := newRoomWith(t, 3, "", func(*state.Registry) {})
	n := r.boot("a", t.TempDir(), "aaa", "...aaa")
	assert.NoError(t, r.move(t.Context(), n, 2))
	r.settle("01 2345", n)
	assert.NoError(t, r.move(t.Context(), n, 4))
	r.settle("0123 45", n)
}

func TestMoveCutWaitsForBoard(t *testing.T) {
	for name, tt := range map[string]struct{ second, unreachable string }{
		"server has a gap":        {second: "...a.a"},
		"ended without the board": {second: "...aaa", unreachable: "board"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRoom(t, 3, tt.unreachable)
			server := r.boot("server", t.TempDir(), "aaa", tt.second)
			board := r.boot("board", t.TempDir(), "aaa", "...aaa")
			r.offline = "board"
			for _, session := range r.sessions { // the server registers all that it can find as complete
				r.awaitRegistered(server, session)
			}
			if err := r.move(t.Context(), server, 2); !errors.Is(err, replica.ErrIncomplete) {
				t.Fatalf("got %v, want ErrIncomplete", err)
			}
			r.offline = ""
			r.settle("012 345", server, board)
			assert.NoError(r.t, r.move(t.Context(), server, 2))
			r.settle("01 2345", server, board)
		})
	}
}

// awaitRegistered runs a node's replica manager until it has registered a complete replica.
func (r *room) awaitRegistered(n *siteNode, session string) {
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { _ = n.replicas.Run(ctx) })
	for range retry.Poll(ctx, 20*time.Millisecond) {
		registered, _ := state.Get(ctx, r.db, func(q state.Querier) (bool, error) {
			return state.Value[bool](ctx, q, "replica", `SELECT ? IN (SELECT session FROM copy WHERE whole)`, session)
		})
		if registered {
			return
		}
	}
	r.t.Fatal("the replica was not registered")
}

func TestMoveCutAfterCrash(t *testing.T) {
	for when, want := range map[string]string{"copying": "012 345", "before the command": "012 345", "after the command": "01 2345"} {
		t.Run(when, func(t *testing.T) {
			t.Parallel()
			r := newRoom(t, 3, "")
			n := r.boot("a", t.TempDir(), "aaa", "...aaa")
			ctx := t.Context()
			if when == "copying" {
				ctx = crashingContext{Context: context.Background(), data: n.data}
			}
			r.onMove = func(c state.Command) error {
				if when == "after the command" {
					r.apply(c)
				}
				runtime.Goexit()
				return nil
			}
			var running sync.WaitGroup
			running.Go(func() { t.Errorf("no crash: %v", r.move(ctx, n, 2)) })
			running.Wait()
			r.settle(want, r.boot("a", n.data))
		})
	}
}

func TestMoveCutAppliedLate(t *testing.T) {
	t.Parallel()
	r := newRoom(t, 3, "")
	n := r.boot("a", t.TempDir(), "aaa", "...aaa")
	var proposed state.Command
	r.onMove = func(c state.Command) error {
		proposed = c
		return state.ErrUnknownOutcome
	}
	if err := r.move(t.Context(), n, 2); !errors.Is(err, state.ErrUnknownOutcome) {
		t.Fatalf("got %v, want ErrUnknownOutcome", err)
	}
	assert.NoError(r.t, n.replicas.Lifecycle.Sweep(t.Context()))
	r.settle("012 345", n)
	r.apply(proposed)
	n.replicas.Lifecycle.Rescan() // as happens once a minute
	r.settle("01 2345", n)
}
