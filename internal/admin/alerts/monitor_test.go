package alerts

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/rpctest"
	"shoal/internal/web"
)

// cluster runs the monitors of nodes a, b and c in virtual time.
type cluster struct {
	t       *testing.T
	dir     string
	setting *Setting

	mu       sync.Mutex
	nodes    map[string]*Monitor // the running ones
	stops    map[string]func()
	problems map[string][]Problem
	results  map[string][]health.Result // about broadcasts
	isolated string                     // a node that reaches no other
	offline  string                     // the nodes that cannot reach the mail server
	attempts int
	sent     []string // "node: subject"
}

var ids = []string{"a", "b", "c"}

func withCluster(t *testing.T, test func(*cluster)) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{
			t: t, dir: dir, setting: &Setting{EmailSettings: EmailSettings{To: []string{"ada@example.org"}, RepeatMinutes: 10}},
			nodes: map[string]*Monitor{}, stops: map[string]func(){}, problems: map[string][]Problem{},
			results: map[string][]health.Result{},
		}
		for _, id := range ids {
			c.start(id)
			time.Sleep(time.Second)
		}
		defer func() {
			for _, id := range ids {
				c.stop(id)
			}
		}()
		test(c)
	})
}

func (c *cluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *cluster) peers(id string) (peers []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Keys(c.nodes)), func(p string) bool { return p == id || p == c.isolated || id == c.isolated })
}

func (c *cluster) detect(id string) (found []Problem) {
	peers := c.peers(id)
	c.locked(func() { found = slices.Clone(c.problems[id]) })
	for _, other := range ids {
		if other != id && !slices.Contains(peers, other) {
			found = append(found, Problem{Kind: "node_lost", Subject: other, Name: other})
		}
	}
	if len(peers) == 0 {
		found = append(found, Problem{Kind: "no_quorum", Name: id})
	}
	return found
}

func (c *cluster) open(_ context.Context, node, _ string) (net.Conn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes[node] == nil {
		return nil, net.ErrClosed
	}
	near, far := net.Pipe()
	go c.nodes[node].Handle("", far)
	return near, nil
}

func (c *cluster) start(id string) {
	checks := newChecks(id, func() []Problem { return c.detect(id) })
	m := New(Options{
		Self: id, NodeName: func() string { return id }, Peers: func() []string { return c.peers(id) }, Open: c.open,
		Checks: checks,
		Doctor: func(_ context.Context, thorough bool) []Problem {
			time.Sleep(time.Second)
			return []Problem{{Kind: DoctorCheck, Check: map[bool]string{false: "clock", true: "disk"}[thorough], Warning: true}}
		},
		Setting: func(context.Context) (*Setting, error) { return c.setting, nil },
		Texts:   web.ProblemTexts, SiteName: func(context.Context) string { return "Radio" },
		HistoryFile: filepath.Join(c.dir, id), DismissedFile: filepath.Join(c.dir, id+"-dismissed"), Log: slog.New(slog.DiscardHandler),
	})
	m.send = func(_ context.Context, _ *Setting, msg message) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.attempts++; strings.Contains(c.offline, id) {
			return errors.New("no route to host")
		}
		c.sent = append(c.sent, id+": "+strings.TrimPrefix(msg.subject, "[Radio] "))
		return nil
	}
	ctx, cancel := context.WithCancel(c.t.Context())
	var wg sync.WaitGroup
	c.locked(func() { c.nodes[id] = m })
	observe := func(context.Context) (results []health.Result, _ error) {
		c.locked(func() { results = c.results[id] })
		return results, nil
	}
	checks.Add(m.Check())
	checks.Add(health.Check{Name: "stream", Scope: health.OfBroadcast, Reasons: []*health.Reason{interpreterLost}, Observe: observe})
	wg.Go(func() { _ = checks.Run(ctx) })
	wg.Go(func() { _ = m.Run(ctx) })
	c.stops[id] = func() { cancel(); wg.Wait() }
}

func (c *cluster) stop(id string) {
	c.locked(func() { delete(c.nodes, id) })
	c.stops[id]()
}

func (c *cluster) set(id string, problems ...Problem) { c.locked(func() { c.problems[id] = problems }) }

func (c *cluster) observe(id string, results ...health.Result) {
	c.locked(func() { c.results[id] = results })
}

// expect checks the emails of the next period.
func (c *cluster) expect(period time.Duration, want ...string) {
	c.t.Helper()
	time.Sleep(period)
	var got []string
	c.locked(func() { got, c.sent = c.sent, nil })
	if slices.Sort(got); !slices.Equal(got, want) {
		c.t.Fatalf("sent %q, want %q", got, want)
	}
}

var (
	silence = Problem{Kind: "dead_air", Subject: "1", Name: "Night"}
	lost    = Problem{Kind: "source_lost", Subject: "1", Name: "Night"}
)

func TestClusterSendsOneEmail(t *testing.T) {
	withCluster(t, func(c *cluster) {
		for _, id := range ids {
			c.set(id, Problem{Kind: "disk_low"}, Problem{Kind: "node_full"})
		}
		c.expect(2*time.Minute, "a: The disk of a is nearly full (+2)")
		c.stop("a") // b takes over, and knows what a has sent
		c.expect(2*time.Minute, "b: Server a is unreachable")
		c.start("a")
		c.expect(2 * time.Minute)
	})
}

func TestNodeWithoutQuorumSends(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.locked(func() { c.isolated = "c" })
		c.expect(2*time.Minute, "a: Server c is unreachable", "c: c cannot reach enough servers to save changes (+2)")
	})
}

func TestBriefProblems(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.set("b", lost)
		c.stop("c")
		c.expect(12 * time.Second)
		c.set("b")
		c.expect(30 * time.Second)
		c.start("c")
		c.expect(2 * time.Minute)
		c.set("c", Problem{Kind: "undervoltage"})
		c.expect(2500 * time.Millisecond)
		c.set("c")
		c.expect(time.Minute, "a: The supply voltage of c is too low")
	})
}

func TestRepeats(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.set("b", silence)
		c.expect(time.Minute, "a: “Night” is silent")
		for range 4 { // the whole cluster loses power again and again
			for _, id := range ids {
				c.stop(id)
			}
			for _, id := range ids {
				c.start(id)
			}
			c.expect(2 * time.Minute)
		}
		c.expect(2*time.Minute, "a: “Night” is silent")
		c.expect(11 * time.Minute)
	})
}

func TestReminder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, p := New(Options{Checks: newChecks("a", nil), HistoryFile: filepath.Join(t.TempDir(), "history")}), silence
		assert.NoError(t, m.history.record([]Problem{p}))
		for _, want := range []int{0, 1} {
			time.Sleep(13 * time.Hour)
			p.Seconds += 13 * 3600
			if due := m.dueProblems([]Problem{p}, &Setting{}, -1); len(due) != want {
				t.Errorf("after %v, %d problems are due, want %d", p.age(), len(due), want)
			}
		}
	})
}

func TestFailedEmail(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.locked(func() { c.offline = "a" })
		c.set("c", silence)
		c.expect(2*time.Minute, "b: “Night” is silent")
		c.locked(func() { c.offline, c.attempts = "abc", 0 })
		c.set("c", lost)
		c.expect(10 * time.Minute)
		c.locked(func() {
			if c.offline = ""; c.attempts > 12 {
				c.t.Errorf("%d attempts in 10 minutes", c.attempts)
			}
		})
		time.Sleep(maxRetryDelay)
		c.locked(func() {
			if len(c.sent) != 1 {
				c.t.Errorf("sent %q after the mail server returned, want one email", c.sent)
			}
		})
	})
}

func TestList(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.set("a", lost)
		c.set("b", lost)
		c.stop("c")
		for _, step := range []struct {
			query    query
			checking bool
			want     string
		}{
			{query{Findings: true}, true, "node_lost/c/ source_lost/1/"},
			{query{Findings: true}, false, "node_lost/c/ source_lost/1/ check/a/clock check/b/clock"},
			{query{Findings: true, Recheck: true}, true, "node_lost/c/ source_lost/1/ check/a/clock check/b/clock"},
			{query{Findings: true}, false, "node_lost/c/ source_lost/1/ check/a/disk check/b/disk"},
		} {
			time.Sleep(3 * time.Second)
			r := c.nodes["b"].collect(c.t.Context(), step.query)
			var keys []string
			for _, p := range r.Problems {
				keys = append(keys, p.key())
			}
			if got := strings.Join(keys, " "); got != step.want || r.Checking != step.checking {
				c.t.Errorf("%+v: got %s, checking %t; want %s, %t", step.query, got, r.Checking, step.want, step.checking)
			}
		}
	})
}

func TestWireFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New(Options{Checks: runChecks(t, silence)})
		m.history.mergeAges(map[string]int64{silence.key(): 7})
		rpctest.CheckHandler(t, m.Handle, `{"findings":true}`+"\n",
			`{"problems":[{"kind":"dead_air","warning":false,"subject":"1","name":"Night","page":"/studio/1","seconds":0}],`+
				`"sent":{"dead_air/1/":7}}`+"\n")
	})
}
