//go:build linux

package acceptance

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/hlscheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// faultRun runs writers and a stream on a cluster while a test injects faults, and checks the
// invariants afterwards.
type faultRun struct {
	*cluster
	live        string
	at          []*atomic.Pointer[node.Node] // nil for a stopped node
	writers     []*writer
	writeGate   sync.RWMutex // locked to pause the writers
	viewers     []*viewer
	before      []usage     // baseline of the nodes that have not restarted
	stopWriters func()      // stops the writers
	start       func(i int) // starts a node that was killed
}

// usage is a node's resource usage.
type usage struct {
	goroutines int   // excluding those that Raft runs only on the leader
	memory     int64 // RssAnon, bytes
}

const (
	// maxExtraGoroutines allows for connections that stay open after a run.
	maxExtraGoroutines = 24
	// maxExtraMemory is the allowed growth in bytes. A stream stays in memory for two minutes, and
	// the garbage collector retains some more.
	maxExtraMemory = 40 << 20
)

// startFaultRun starts one writer for each node.
func (c *cluster) startFaultRun(live string) *faultRun {
	c.t.Helper()
	r := &faultRun{cluster: c, live: live, start: func(i int) { c.restart(i) }}
	ctx := c.within(30 * time.Second)
	root := c.nodes[0].Root(ctx)
	for i, n := range c.nodes {
		r.at = append(r.at, new(atomic.Pointer[node.Node]))
		r.at[i].Store(n)
		w := &writer{name: fmt.Sprint("writer", i), at: r.at[i], writeGate: &r.writeGate}
		assert.NoError(c.t, root.Call(ctx, http.MethodPost, "/api/v1/users", map[string]any{
			"username": w.name, "email": w.name + "@example.org", "password": "a-password-of-" + w.name, "role": 2, "videoQuota": -1, "videoQuotaDaily": -1,
		}, nil))
		var err error
		w.account, err = c.nodes[0].LogIn(ctx, w.name, "a-password-of-"+w.name)
		assert.NoError(c.t, err)
		r.writers = append(r.writers, w)
	}
	c.awaitConverged()
	for i := range c.nodes {
		r.before = append(r.before, r.usage(i))
	}
	ctx, cancel := context.WithCancel(c.t.Context())
	var wg sync.WaitGroup
	for _, w := range r.writers {
		wg.Go(func() { w.run(ctx) })
	}
	r.stopWriters = func() { cancel(); wg.Wait() }
	c.t.Cleanup(r.stopWriters)
	return r
}

func (r *faultRun) usage(i int) (u usage) {
	r.t.Helper()
	var err error
	u.goroutines, err = r.nodes[i].Goroutines(r.within(10 * time.Second))
	assert.NoError(r.t, err)
	// Leadership can move during a run. The leader runs one more goroutine, and five for each
	// follower to which it replicates.
	if s := r.status(i); s.Node == s.Leader {
		u.goroutines -= 1 + 5*(len(s.Nodes)-1)
	}
	u.memory = memoryUsage(r.t, r.nodes[i])
	return u
}

// awaitConverged pauses the writers and waits until all nodes have the same state.
func (r *faultRun) awaitConverged() {
	r.t.Helper()
	r.writeGate.Lock()
	defer r.writeGate.Unlock()
	r.cluster.awaitConverged()
}

// kill sends SIGKILL to node i.
func (r *faultRun) kill(i int) {
	r.at[i].Store(nil)
	r.cluster.kill(i)
	r.before[i] = usage{}
}

// restart restarts a killed node.
func (r *faultRun) restart(i int) {
	r.start(i)
	r.at[i].Store(r.nodes[i])
}

// watch runs a viewer on node i that survives the node's restarts.
func (r *faultRun) watch(i int) *viewer {
	v := r.watchAt(i, r.live, r.at[i].Load)
	r.viewers = append(r.viewers, v)
	return v
}

// startHLSCheck runs hlscheck against node i until the stream ends. The returned function waits for
// the result.
func (r *faultRun) startHLSCheck(i int) (report func()) {
	r.t.Helper()
	ctx, cancel := context.WithCancel(r.t.Context())
	var found *hlscheck.Report
	var err error
	done := make(chan struct{})
	at := r.nodes[i].URL("/static/streaming-playlists/hls/" + r.id(r.live) + "/master.m3u8")
	go func() {
		defer close(done)
		found, err = hlscheck.Follow(ctx, at, hlscheck.Options{Duration: 10 * time.Minute, Tolerance: 2 * *tolerance, AllowStalls: true, AllowTrackChanges: true})
	}()
	r.t.Cleanup(func() { cancel(); <-done })
	return func() {
		r.t.Helper()
		select {
		case <-done:
		case <-time.After(waitTimeout):
			cancel()
			<-done
		}
		if err == nil && found.Ended && len(found.Violations) == 0 {
			return
		}
		// A stream that was accepted without a leader is settled in an epoch above all sequence
		// numbers that may have been used, and its playlist restarts there.
		for j := range r.nodes {
			if strings.Contains(r.nodes[j].Log(), "accepting stream provisionally") && err == nil && found.Ended {
				r.t.Logf("HLS report for n%d, after the stream was accepted without a quorum: %v", i, found)
				return
			}
		}
		r.t.Errorf("HLS report for n%d: %v\n%v", i, err, found)
	}
}

// startEncoder retries node i until it accepts the encoder, as OBS does. The channel is closed when
// the accepted encoder is disconnected. stop ends it cleanly.
func (r *faultRun) startEncoder(i int) (disconnected <-chan struct{}, stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	done, at := make(chan struct{}), r.nodes[i].RTMP
	source := clip(r.t, "25")
	go func() {
		defer close(done)
		in := false
		for !in && ctx.Err() == nil {
			p := &encoder.Publisher{URL: "rtmp://" + at + "/live/" + r.keys[r.live], Source: source.Loop(), Accepted: func() { in = true }}
			if p.Run(ctx) != nil && !in {
				pause(ctx, 500*time.Millisecond)
			}
		}
	}()
	stop = func() { cancel(); <-done }
	r.t.Cleanup(stop)
	return done, stop
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// timeToNextWrite returns the time from after until one of the nodes acknowledged a write that
// started later.
func (r *faultRun) timeToNextWrite(after time.Time, limit time.Duration, nodes ...int) (took time.Duration) {
	r.t.Helper()
	r.await(r.within(waitTimeout), "writes succeed again", func() error {
		for _, i := range nodes {
			if at := r.writers[i].firstAckAfter(after); !at.IsZero() && (took == 0 || at.Sub(after) < took) {
				took = at.Sub(after)
			}
		}
		if took == 0 {
			return fmt.Errorf("none of the nodes %v has accepted a write", nodes)
		}
		return nil
	})
	testenv.Within(r.t, "the next write", took, limit)
	return took.Round(10 * time.Millisecond)
}

// resetStalls clears the viewers' longest stalls.
func resetStalls(all ...*viewer) {
	for _, v := range all {
		v.mu.Lock()
		v.stall, v.last = 0, time.Now()
		v.mu.Unlock()
	}
}

// checkStalls checks the viewers' longest stalls since resetStalls.
func (r *faultRun) checkStalls(what string, limit time.Duration, all ...*viewer) {
	r.t.Helper()
	for _, v := range all {
		v.mu.Lock()
		longest := max(v.stall, time.Since(v.last)).Round(10 * time.Millisecond)
		v.mu.Unlock()
		testenv.Within(r.t, fmt.Sprintf("%s: the longest stall on n%d", what, v.node), longest, limit)
	}
}

// awaitProgress waits until every viewer has reached a segment that none of them has seen yet.
func (c *cluster) awaitProgress(what string, all ...*viewer) {
	c.t.Helper()
	var newest uint64
	for _, v := range all {
		top, _, _ := v.progress()
		newest = max(newest, top)
	}
	c.awaitSequence(what, 20*time.Second, func(top uint64, _ string) bool { return top > newest }, all...)
}

// finish stops the writers and checks the invariants after the stream has ended: the nodes have
// converged, no acknowledged write is lost, no viewer saw media twice, there is one broadcast with
// one replay, and no node has leaked resources.
func (r *faultRun) finish() {
	r.t.Helper()
	r.stopWriters()
	r.awaitConverged()
	for _, w := range r.writers {
		for _, i := range r.running() {
			if err := w.checkLastWrite(r.within(10*time.Second), r.nodes[i]); err != nil {
				r.t.Errorf("n%d: %v", i, err)
			}
		}
		r.t.Logf("%s: %d of %d writes were acknowledged", w.name, w.count(), w.tried)
	}
	if r.live != "" {
		r.awaitSingleReplay(r.live)
	}
	for _, v := range r.viewers {
		if _, _, problem := v.progress(); problem != "" {
			r.t.Errorf("viewer on n%d: %s", v.node, problem)
		}
	}
	for _, i := range r.running() {
		if baseline := r.before[i]; baseline.goroutines > 0 {
			r.awaitBaselineUsage(i, baseline)
		}
	}
}

// awaitBaselineUsage waits until node i's resource usage is back at its baseline. Viewers expire
// after 30 s.
func (r *faultRun) awaitBaselineUsage(i int, baseline usage) {
	r.t.Helper()
	var now usage
	began := time.Now()
	if err := assert.Await(r.within(45*time.Second), "resource usage returns to its baseline", func() error {
		if now = r.usage(i); now.goroutines > baseline.goroutines+maxExtraGoroutines || now.memory > baseline.memory+maxExtraMemory {
			return errors.New("not yet")
		}
		return nil
	}); err != nil {
		r.t.Errorf("n%d: %v", i, err)
	}
	r.t.Logf("n%d: %d goroutines before, %d after; %.1f MB before, %.1f MB after %v", i, baseline.goroutines, now.goroutines,
		mb(baseline.memory), mb(now.memory), time.Since(began).Round(time.Second))
}
