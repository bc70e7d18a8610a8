//go:build linux

//shoal:test delivery

package acceptance

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
	"shoal/internal/testkit/whepclient"
)

// maxCostRatio is the most CPU time that this tree may take, relative to the last release. It allows
// for noise.
const maxCostRatio = 1.05

// startBesideBaseline starts a node of this tree and one of the last release. They run at the same
// time, so that the machine's load affects both alike.
func startBesideBaseline(t *testing.T, o node.Options) (sites [2]*site) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	for i, binary := range []string{node.Binary(t), buildRevision(t, lastRelease.revision)} {
		o.Binary = binary
		sites[i] = newSite(t, o)
	}
	return sites
}

// TestWHEPViewerCost serves 2 Mbit/s with audio.
func TestWHEPViewerCost(t *testing.T) {
	sites, clip := startBesideBaseline(t, whepOptions()), whepCostClip(t)
	var urls [2]string
	for i, h := range sites {
		runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip.Loop()})
		h.awaitPlayable(h.node.ID("stage"))
		urls[i] = h.node.URL("/whep/" + h.node.ID("stage"))
	}
	const byteRate = 2_000_000 / 8
	compareClientCost(t, sites, urls, whepLoad{clients: 25, byteRate: byteRate})
}

// TestListenerCost serves an interpreter's voice to a crowd.
func TestListenerCost(t *testing.T) {
	sites := startBesideBaseline(t, whepOptions())
	var urls [2]string
	for i, h := range sites {
		uuid, key := h.publishInterpreted()
		runPublisher(t, &encoder.Publisher{URL: h.node.Server() + "/" + key, Source: speechSource(t, new(atomic.Int64))})
		channel := h.awaitInterpreter(uuid, "")
		h.listenTo(channel).Close()
		urls[i] = h.node.URL(channel.WHEPURL)
	}
	const byteRate = 50 * speechPacketSize
	compareClientCost(t, sites, urls, whepLoad{clients: 150, noVideo: true, byteRate: byteRate})
}

// whepLoad describes the audience of each node.
type whepLoad struct {
	clients  int
	noVideo  bool
	byteRate float64 // what each client must receive
}

// compareClientCost measures the CPU time that each node needs for one more client. Subtracting its
// cost with a single client leaves out ingest, and the work that is done once for all clients.
func compareClientCost(t *testing.T, sites [2]*site, urls [2]string, load whepLoad) {
	var clients []*whepclient.Client
	received := func(c *whepclient.Client) int64 { return c.Video.Bytes.Load() + c.Audio.Bytes.Load() }
	coresWith := func(added int, duration time.Duration) []float64 {
		for _, url := range urls {
			clients = append(clients, dialCrowd(sites[0], url, added, whepclient.Options{NoVideo: load.noVideo, Discard: true})...)
		}
		time.Sleep(3 * time.Second) // new viewers catch up
		for _, c := range clients {
			c.Video.Bytes.Store(0)
			c.Audio.Bytes.Store(0)
		}
		cores, elapsed := coresDuring(t, []int{sites[0].node.PID(), sites[1].node.PID()}, func() { time.Sleep(duration) })
		for _, c := range clients {
			if share := float64(received(c)) / elapsed.Seconds() / load.byteRate; share < 0.9 {
				t.Fatalf("a client received only %.0f %% of the stream", 100*share)
			}
		}
		return cores
	}
	alone := coresWith(1, *whepDuration/2)
	crowded := coresWith(load.clients, *whepDuration)
	ours := 100 * (crowded[0] - alone[0]) / float64(load.clients)
	theirs := 100 * (crowded[1] - alone[1]) / float64(load.clients)
	t.Logf("each of %d clients takes %.3f %% of a core, and %.3f %% in the release; ratio %.2f", load.clients, ours, theirs, ours/theirs)
	if ours/theirs > maxCostRatio {
		t.Errorf("want a ratio of at most %v", maxCostRatio)
	}
}

// dialCrowd returns clients that are receiving audio. They stay until the test ends.
func dialCrowd(h *site, url string, count int, o whepclient.Options) []*whepclient.Client {
	clients := make([]*whepclient.Client, count)
	var group errgroup.Group
	group.SetLimit(4)
	for i := range clients {
		group.Go(func() (err error) {
			if clients[i], err = whepclient.Dial(h.Context(), url, o); err == nil {
				h.Cleanup(clients[i].Close)
			}
			return err
		})
	}
	assert.NoError(h.T, group.Wait())
	for _, c := range clients {
		h.waitFor("audio arrives", func() bool { return c.Audio.Bytes.Load() > 0 })
	}
	return clients
}

// TestIdleWakeUps counts how often the threads of a node without broadcasts go to sleep.
func TestIdleWakeUps(t *testing.T) {
	const settle, duration, maxRate = 10 * time.Second, 30 * time.Second, 30
	sites := startBesideBaseline(t, whepOptions())
	time.Sleep(settle)
	pids := []int{sites[0].node.PID(), sites[1].node.PID()}
	before := []int{countWakeUps(t, pids[0]), countWakeUps(t, pids[1])}
	cores, elapsed := coresDuring(t, pids, func() { time.Sleep(duration) })
	for i, name := range []string{"this tree", lastRelease.revision} {
		rate := float64(countWakeUps(t, pids[i])-before[i]) / elapsed.Seconds()
		t.Logf("%s: %.1f wake-ups a second, %.3f %% of a core", name, rate, 100*cores[i])
		if i == 0 && rate > maxRate {
			t.Errorf("want at most %d wake-ups a second", maxRate)
		}
	}
}

// TestUnwatchedCost ingests and records 2 Mbit/s that nobody watches.
func TestUnwatchedCost(t *testing.T) {
	const settle, duration = 20 * time.Second, 90 * time.Second
	sites, clip := startBesideBaseline(t, whepOptions()), whepCostClip(t)
	for _, h := range sites {
		runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip.Loop()})
	}
	time.Sleep(settle)
	cores, _ := coresDuring(t, []int{sites[0].node.PID(), sites[1].node.PID()}, func() { time.Sleep(duration) })
	ratio := cores[0] / cores[1]
	t.Logf("%.3f %% of a core, and %.3f %% with %s; ratio %.2f", 100*cores[0], 100*cores[1], lastRelease.revision, ratio)
	if ratio > maxCostRatio {
		t.Errorf("want a ratio of at most %v", maxCostRatio)
	}
}

// countWakeUps returns the voluntary context switches of all threads of a process.
func countWakeUps(t *testing.T, pid int) (sum int) {
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	assert.NoError(t, err)
	for _, file := range files {
		status, err := os.ReadFile(file)
		assert.NoError(t, err)
		_, rest, _ := strings.Cut(string(status), "\nvoluntary_ctxt_switches:\t")
		count, _, _ := strings.Cut(rest, "\n")
		n, err := strconv.Atoi(count)
		assert.NoError(t, err)
		sum += n
	}
	return sum
}
