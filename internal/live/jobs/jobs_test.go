package jobs

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
)

// testCluster is three supervisors on one database. Node "a" is the leader.
type testCluster struct {
	*testing.T
	store *streamconfig.Store
	nodes map[string]*Supervisor

	mu       sync.Mutex
	isolated string
	ingest   string
	gateway  string
	removed  string
	running  map[string]bool // "node:value"
	starts   int
}

type testNode struct {
	*testCluster
	id string
}

func (n testNode) Self() string            { return n.id }
func (n testNode) Leads() bool             { return n.id == "a" }
func (n testNode) Quorum() bool            { return slices.Contains(n.Available(), n.id) }
func (testNode) NodeName(id string) string { return id }

func (n testNode) Available() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.DeleteFunc([]string{"a", "b", "c"}, func(id string) bool { return id == n.isolated })
}

func (n testNode) IngestNode(media.LiveID) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.ingest
}

func (n testNode) Open(_ context.Context, node, _ string) (net.Conn, error) {
	if !slices.Contains(n.Available(), node) {
		return nil, errors.New("unreachable")
	}
	client, server := net.Pipe()
	go n.nodes[node].Serve(n.id, server)
	return client, nil
}

// replica hides changes from a node while it is isolated.
type replica struct {
	state.Reader
	node  testNode
	index atomic.Uint64
}

func (r *replica) Index() uint64 {
	if r.node.Quorum() {
		r.index.Store(r.Reader.Index())
	}
	return r.index.Load()
}

func (c *testCluster) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *testCluster) set(value string) {
	c.Helper()
	assert.NoError(c, c.store.Set(c.Context(), "stream", "job", value, false))
}

// expect checks which jobs run after a delay, and their state as the leader reports it.
func (c *testCluster) expect(after time.Duration, state State, want ...string) []Status {
	c.Helper()
	time.Sleep(after)
	var got []string
	c.change(func() { got = slices.Sorted(maps.Keys(c.running)) })
	status := c.nodes["a"].Status(c.Context(), "stream", "job")
	if !slices.Equal(got, want) || (state == "") != (len(status) == 0) || state != "" && status[0].State != state {
		c.Fatalf("running %q with status %+v, want %q and %q", got, status, want, state)
	}
	return status
}

func withCluster(t *testing.T, spec Spec[string], test func(*testCluster)) {
	db := fsmtest.New(t, func(reg *state.Registry) { catalogtest.Register(reg); streamconfig.Register(reg) })
	for _, rows := range []catalogtest.SQLCommand{catalogtest.User(1, "alice"), catalogtest.Video(1, "stream", 1), {
		SQL: `INSERT INTO live (video_id, key, permanent, save_replay, replay_privacy, latency, takeover, declared) VALUES (1, 'key', 1, 1, 0, 1, 0, '')`,
	}} {
		_, err := db.Propose(t.Context(), rows)
		assert.NoError(t, err)
	}
	synctest.Test(t, func(t *testing.T) {
		c := &testCluster{T: t, store: streamconfig.New(db, db), nodes: map[string]*Supervisor{}, running: map[string]bool{}}
		for _, id := range []string{"a", "b", "c"} {
			spec.Name, spec.Run = "job", func(ctx context.Context, j *Job, value string) error {
				c.change(func() { c.starts++ })
				if value == "fail" {
					return NewError("unauthorized", errors.New("wrong password"))
				}
				c.change(func() {
					for other := range c.running {
						if spec.Local != nil && strings.HasSuffix(other, ":"+value) {
							t.Errorf("node %s started beside %s", id, other)
						}
					}
					c.running[id+":"+value] = true
				})
				defer c.change(func() { delete(c.running, id+":"+value) })
				j.Running()
				<-ctx.Done()
				return nil
			}
			s := New(Options{
				Store:   streamconfig.New(db, &replica{Reader: db, node: testNode{c, id}}),
				Cluster: testNode{c, id}, Topology: testNode{c, id}, Log: slog.New(slog.DiscardHandler),
				Checks: health.NewMonitor(nil, nil, nil),
			})
			spec.Promise = &Promise{Check: "job", Failed: NewReason("failed", false)}
			Register(s, spec)
			c.nodes[id] = s
			go func() { _ = s.Run(t.Context()) }()
		}
		test(c)
	})
}

func TestFailover(t *testing.T) {
	withCluster(t, Spec[string]{}, func(c *testCluster) {
		c.change(func() { c.ingest = "b" })
		c.set("x")
		c.expect(time.Second, Running, "b:x")

		c.change(func() { c.isolated, c.ingest = "b", "c" })
		c.expect(time.Second, Offline, "b:x")
		c.expect(failoverDelay, Running, "b:x", "c:x")
		c.expect(quorumTimeout-failoverDelay, Running, "c:x")

		c.change(func() { c.isolated, c.ingest = "", "b" })
		c.expect(time.Minute, Running, "c:x")
		c.set("y")
		c.expect(time.Second, Running, "c:y")
		assert.NoError(c, c.store.Delete(c.Context(), "stream", "job"))
		c.expect(time.Second, "")
	})
}

func TestBackoffOnNamedNode(t *testing.T) {
	withCluster(t, Spec[string]{Node: func(string) string { return "b" }}, func(c *testCluster) {
		c.set("fail")
		if s := c.expect(55*time.Second, Retrying)[0]; s.Node != "b" || s.Reason != "unauthorized" || s.Error != "wrong password" {
			c.Errorf("status: %+v", s)
		}
		c.change(func() {
			if c.starts != 7 { // after 0, 1, 3, 7, 15, 30 and 45 s
				c.Errorf("%d attempts in 55 s, want 7", c.starts)
			}
		})
		c.set("x")
		c.expect(time.Second, Running, "b:x")
		c.change(func() { c.isolated = "b" })
		c.expect(time.Minute, Offline, "b:x")
	})
}

func TestPartsFollowIngestNode(t *testing.T) {
	split := func(value string) map[string]string {
		parts := map[string]string{}
		for part := range strings.FieldsSeq(value) {
			parts[part] = part
		}
		return parts
	}
	withCluster(t, Spec[string]{OnIngestNode: true, Split: split}, func(c *testCluster) {
		c.set("x y")
		c.expect(time.Second, Waiting)
		c.change(func() { c.ingest = "b" })
		c.expect(time.Second, Running, "b:x", "b:y")
		c.set("x z")
		c.expect(time.Second, Running, "b:x", "b:z")
		c.change(func() {
			if c.ingest = "c"; c.starts != 3 {
				c.Errorf("%d starts, want 3: an unchanged part must keep running", c.starts)
			}
		})
		c.expect(time.Second, Running, "c:x", "c:z")
		c.change(func() { c.ingest = "" })
		c.expect(time.Second, Waiting)
	})
}
