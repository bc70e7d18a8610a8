//go:build linux

package acceptance

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

func (c *cluster) id(live string) string { return c.ids[live] }

// encode publishes the clip to node i until stop is called. stop waits for the encoder to exit.
func (c *cluster) encode(i int, live string) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	p := &encoder.Publisher{URL: "rtmp://" + c.nodes[i].RTMP + "/live/" + c.keys[live], Source: clip(c.t, "25").Loop()}
	var wg sync.WaitGroup
	wg.Go(func() { _ = p.Run(ctx) }) // disconnections are expected
	stop = func() { cancel(); wg.Wait() }
	c.t.Cleanup(stop)
	return stop
}

// viewer follows a stream's media playlist on one node and fetches every part.
type viewer struct {
	node    int
	mu      sync.Mutex
	top     uint64        // highest sequence number listed
	problem string        // empty unless a check failed
	stall   time.Duration // longest time between playlist updates
	last    time.Time
	parts   int
	epoch   string      // of the newest segment
	newest  media.Epoch // epoch of the preload hint
}

var (
	firstListed = regexp.MustCompile(`#EXT-X-MEDIA-SEQUENCE:(\d+)`)
	segmentName = regexp.MustCompile(`main-(\d+(?:\.\d+\.[0-9a-f-]{36})?)-(\d+)\.(\d+)\.mp4`)
)

// epochOf parses the epoch in a file name.
func epochOf(text string) (e media.Epoch) {
	n, rest, provisional := strings.Cut(text, ".")
	e.N, _ = strconv.ParseUint(n, 10, 64)
	if provisional {
		claims, node, _ := strings.Cut(rest, ".")
		p, _ := strconv.ParseUint(claims, 10, 32)
		e.P, e.Node = uint32(p), node
	}
	return e
}

// watch runs a viewer on node i until the test ends.
func (c *cluster) watch(i int, live string) *viewer {
	n := c.nodes[i]
	return c.watchAt(i, live, func() *node.Node { return n })
}

// watchAt is like watch for a node that may restart. at returns its current process, or nil.
func (c *cluster) watchAt(i int, live string, at func() *node.Node) *viewer {
	v := &viewer{node: i, last: time.Now()}
	ctx, cancel := context.WithCancel(c.t.Context())
	var wg sync.WaitGroup
	folder := "/static/streaming-playlists/hls/" + c.id(live) + "/"
	get := func(file string) (int, string) {
		n := at()
		if n == nil {
			return 0, ""
		}
		status, body, err := n.Get(ctx, n.URL(folder+file))
		if err != nil {
			return 0, "" // the node is stopped or stopping
		}
		return status, string(body)
	}
	wg.Go(func() {
		query := ""
		for ctx.Err() == nil {
			status, text := get("main.m3u8" + query)
			if status != http.StatusOK {
				query = ""
				select {
				case <-time.After(100 * time.Millisecond):
				case <-ctx.Done():
				}
				continue
			}
			previous := query
			query = v.read(text, func(name string) {
				status := getWithRetry(ctx, get, name)
				if status == http.StatusNotFound && strings.Contains(text, "#EXT-X-ENDLIST") {
					if _, now := get("main.m3u8"); !strings.Contains(now, name) {
						return // the next broadcast has begun, so the ended one is withheld
					}
				}
				if status != http.StatusOK && status != 0 {
					v.recordProblem(fmt.Sprintf("%s: %d", name, status))
				}
			})
			if query == previous { // an ended playlist does not block
				pause(ctx, 200*time.Millisecond)
			}
		}
	})
	c.t.Cleanup(func() { cancel(); wg.Wait() })
	return v
}

// getWithRetry fetches a file as a player does. A node that cannot reach the file's source returns
// 503, which is retried while the playlist lists the file. It returns the last status, or 0 if the
// outcome is acceptable.
func getWithRetry(ctx context.Context, get func(string) (int, string), name string) int {
	for late := time.Now().Add(waitTimeout / 2); ; {
		status, _ := get(name)
		// The parts of a provisional epoch vanish when a quorum settles the stream.
		epoch := epochOf(segmentName.FindStringSubmatch(name)[1])
		superseded := status == http.StatusNotFound && epoch.P > 0
		if status == http.StatusNotFound && !superseded {
			// So do those before a takeover that had to skip segment numbers.
			_, text := get("main.m3u8")
			first := segmentName.FindStringSubmatch(text)
			superseded = first != nil && epochOf(first[1]).Compare(epoch) > 0
		}
		if status != http.StatusServiceUnavailable && !superseded || time.Now().After(late) {
			return status
		}
		if status, text := get("main.m3u8"); status == http.StatusOK && !strings.Contains(text, name) {
			return 0
		}
		if pause(ctx, 250*time.Millisecond); ctx.Err() != nil {
			return 0
		}
	}
}

func (v *viewer) recordProblem(what string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.problem == "" {
		v.problem = what
	}
}

// read checks a playlist and returns the query for the next blocking request.
func (v *viewer) read(text string, fetch func(string)) string {
	m := firstListed.FindStringSubmatch(text)
	all := segmentName.FindAllStringSubmatch(text, -1)
	if m == nil || len(all) == 0 {
		return ""
	}
	last := all[len(all)-1]
	if strings.Contains(text, "#EXT-X-PRELOAD-HINT") && len(all) > 1 {
		last = all[len(all)-2] // the last entry is the preload hint
	}
	number, _ := strconv.ParseUint(last[2], 10, 64)
	part, _ := strconv.Atoi(last[3])
	first, _ := strconv.ParseUint(m[1], 10, 64)
	v.mu.Lock()
	if number < v.top || first > number {
		v.problem = fmt.Sprintf("sequence number fell from %d to %d (first %d)", v.top, number, first)
	}
	// Epochs must never decrease, either within a playlist or from one playlist to the next.
	var newest media.Epoch
	for _, m := range all {
		e := epochOf(m[1])
		if e.Compare(newest) < 0 {
			v.problem = fmt.Sprintf("%s after epoch %v", m[0], newest)
		}
		newest = e
	}
	if newest.Compare(v.newest) < 0 {
		v.problem = fmt.Sprintf("epoch fell from %v to %v", v.newest, newest)
	}
	v.newest = newest
	v.top = max(v.top, number)
	v.stall = max(v.stall, time.Since(v.last))
	v.last, v.epoch = time.Now(), last[1]
	v.parts++
	v.mu.Unlock()
	fetch(last[0])
	return fmt.Sprintf("?_HLS_msn=%d&_HLS_part=%d", number, part+1)
}

// progress returns the highest sequence number, its epoch, and any problem found.
func (v *viewer) progress() (top uint64, epoch string, problem string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.top, v.epoch, v.problem
}

// awaitSequence waits until every viewer's sequence number and epoch satisfy a condition.
func (c *cluster) awaitSequence(what string, d time.Duration, cond func(top uint64, epoch string) bool, all ...*viewer) {
	c.t.Helper()
	c.await(c.within(d), what, func() error {
		for _, v := range all {
			if top, epoch, problem := v.progress(); problem != "" || !cond(top, epoch) {
				return fmt.Errorf("n%d is at %d of epoch %s %s", v.node, top, epoch, problem)
			}
		}
		return nil
	})
}

// checkSegmentHashes checks that every node has a hash for each segment in the playlist for remote
// players.
func (c *cluster) checkSegmentHashes(live string) {
	c.t.Helper()
	var all sync.WaitGroup
	for _, i := range c.running() {
		get := func(file string) func() string {
			return func() string {
				_, text, _ := c.nodes[i].Get(c.t.Context(), c.nodes[i].URL("/static/streaming-playlists/hls/"+c.id(live)+"/"+file))
				return string(text)
			}
		}
		all.Go(func() {
			if err := pollSegmentHashes(c.t.Context(), get("classic-main.m3u8"), get("segments-sha256.json")); err != nil {
				c.t.Errorf("n%d: %v", i, err)
			}
		})
	}
	all.Wait()
}

// awaitSingleReplay waits until every node lists exactly one ended broadcast and serves its replay.
func (c *cluster) awaitSingleReplay(live string) {
	c.t.Helper()
	c.await(c.within(40*time.Second), "every node has one replay", func() error {
		for _, i := range c.running() {
			ctx := c.within(10 * time.Second)
			root, err := c.rootAt(ctx, i)
			if err != nil {
				return err
			}
			var list struct {
				Data []struct {
					Replay *struct{ UUID string } `json:"replayVideo"`
					End    *string                `json:"endDate"`
				} `json:"data"`
			}
			if err := root.Call(ctx, http.MethodGet, "/api/v1/videos/live/"+c.id(live)+"/sessions", nil, &list); err != nil {
				return err
			}
			if len(list.Data) != 1 || list.Data[0].End == nil || list.Data[0].Replay == nil {
				return fmt.Errorf("n%d: %+v", i, list.Data)
			}
			at := c.nodes[i].URL("/static/streaming-playlists/hls/" + list.Data[0].Replay.UUID + "/" + list.Data[0].Replay.UUID + "-master.m3u8")
			if status, text, err := c.nodes[i].Get(ctx, at); err != nil || status != http.StatusOK {
				return fmt.Errorf("n%d: the replay: %d %.200s (%v)\n%s", i, status, text, err, c.nodes[i].Log())
			}
		}
		return nil
	})
}

// TestStreamOnThreeNodes kills the ingest node and reconnects the encoder to another. Viewers on
// the other nodes may stall briefly, but sequence numbers continue, and there is one broadcast with
// one replay.
func TestStreamOnThreeNodes(t *testing.T) {
	parallel(t, 30*time.Second)
	c := startCluster(t, 3, node.Options{Lives: []string{"stage"}, Replay: true, Args: []string{"--broadcast.grace", "10s"}})
	stop := c.encode(1, "stage")
	a, b, d := c.watch(0, "stage"), c.watch(1, "stage"), c.watch(2, "stage")
	c.awaitSequence("all viewers receive the stream", 20*time.Second, func(top uint64, _ string) bool { return top >= 4 }, a, b, d)
	c.checkSegmentHashes("stage")
	began, _, _ := a.progress()
	c.kill(1)
	stop()
	for _, v := range []*viewer{a, d} {
		v.mu.Lock()
		v.stall = 0
		v.mu.Unlock()
	}
	time.Sleep(500 * time.Millisecond) // the encoder's reconnect delay
	stop = c.encode(2, "stage")
	c.awaitSequence("the stream continues", 20*time.Second, func(top uint64, epoch string) bool { return top >= began+3 && epoch != "1" }, a, d)
	for _, v := range []*viewer{a, d} {
		v.mu.Lock()
		testenv.Within(t, fmt.Sprintf("the longest stall on n%d", v.node), v.stall, 8*time.Second)
		v.mu.Unlock()
	}
	c.restart(1)
	c.await(c.within(20*time.Second), "the node has rejoined", func() error { return c.checkVoters(3) })
	stop()
	c.awaitSingleReplay("stage")
	c.awaitConverged()
	if _, _, problem := a.progress(); problem != "" {
		t.Error(problem)
	}
}
