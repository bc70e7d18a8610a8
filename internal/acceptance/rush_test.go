//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/proc"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/testenv"
)

var arrivalRounds = flag.Int("arrival-rounds", 3, "how often TestPhoneRush measures the CPU time of an arrival")

const (
	// floorArrivalRate sets the node's CPU allowance: the floor server would use all of it for this
	// many HTTP arrivals a second.
	floorArrivalRate = 180
	rushByteRate     = 1_000_000 / 8
	rushDuration     = 10 * time.Second
)

// TestPhoneRush compares the CPU time of an arrival with that of the floor, a server that only
// sends the same bytes. Then 300 phones arrive within 10 s, while the node's CPU is limited in
// proportion to the floor. Each phone repeats the requests of a Chromium with an empty cache.
func TestPhoneRush(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	clip := paddedClip(t, 8*time.Second, 900) // 1 Mbit/s with audio
	var allowance float64
	for _, c := range []struct {
		scheme   string
		env      []string
		maxRatio float64
		maxStart time.Duration
	}{
		{scheme: "http", env: []string{"GOMAXPROCS=1"}, maxRatio: 3, maxStart: 2 * time.Second},
		{scheme: "https", env: []string{"GOMAXPROCS=1", "GODEBUG=cpu.aes=off"}, maxRatio: 1.8, maxStart: 3 * time.Second},
	} {
		t.Run(c.scheme, func(t *testing.T) {
			o := moqOptions("--moq.max-connections", "1000", "--https", "127.0.0.1:0", "--tls.local-ca", "--tls.hosts", "127.0.0.1")
			o.Env = c.env
			h := newSite(t, o)
			id := h.node.ID("stage")
			runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip.Loop()})
			h.awaitPlayable(id)
			origin := c.scheme + "://" + listenerAddress(t, h.node, c.scheme)
			guest := openRecorded(t, recordingBrowser(t), origin, h.addShortLink(id)+"?transport=websocket")
			guest.Wait(waitTimeout, playsAnything)
			time.Sleep(arrivalPeriod)
			arrival := guest.requests()
			time.Sleep(2*rushDuration - arrivalPeriod)
			whole := guest.requests()
			guest.Goto("about:blank")
			t.Log(whole)

			node := rushServer{pid: h.node.PID(), visit: newPageVisit(t, origin, arrival.withoutDelays())}
			floor := startFloor(t, c.scheme, c.env, node.visit)
			nodeCost, floorCost := compareArrivals(t, node, floor)
			ratio := nodeCost.Seconds() / floorCost.Seconds()
			t.Logf("CPU per arrival: node %v, floor %v, ratio %.2f", nodeCost, floorCost, ratio)
			if ratio > c.maxRatio {
				t.Errorf("want a ratio of at most %v", c.maxRatio)
			}
			if c.scheme == "http" {
				allowance = floorArrivalRate * floorCost.Seconds()
			}
			if allowance <= 0 {
				t.Fatal("the allowance is unknown; run the http case too")
			}
			node.visit = newPageVisit(t, origin, whole)
			testenv.Within(t, "the slowest start", rush(t, node, allowance), c.maxStart)
		})
	}
	if allowance > 0 {
		t.Run("Go live", func(t *testing.T) { goLiveWithGuests(t, 300, allowance) })
	}
}

// rushServer is a process that phones visit.
type rushServer struct {
	pid   int
	visit pageVisit
}

func (s rushServer) cpu(t *testing.T) time.Duration {
	used, err := proc.ReadCPU(s.pid)
	fatalIf(t, err)
	return used
}

// startFloor runs internal/bench/pagefloor with the bytes that a visit needs in order to play.
func startFloor(t *testing.T, scheme string, env []string, like pageVisit) rushServer {
	binary := filepath.Join(t.TempDir(), "pagefloor")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", binary, "shoal/internal/bench/pagefloor").CombinedOutput(); err != nil {
		t.Fatalf("build the floor: %v: %s", err, out)
	}
	pageSize, scriptSize := like.page.size, 0
	for _, r := range like.first {
		if strings.HasSuffix(r.uri, ".js") {
			scriptSize += r.size
		} else {
			pageSize += r.size
		}
	}
	p, err := startProcess(t, env, binary, fmt.Sprint("-tls=", scheme == "https"),
		fmt.Sprint("-page=", pageSize), fmt.Sprint("-script=", scriptSize), fmt.Sprint("-rate=", rushByteRate))
	fatalIf(t, err)
	var address []byte
	for ctx := waitContext(t); len(address) == 0; time.Sleep(20 * time.Millisecond) {
		fatalIf(t, ctx.Err())
		address, err = os.ReadFile(p.logFile.Name())
		fatalIf(t, err)
	}
	page, script := like.page, like.first[0]
	page.uri, script.uri = "/page", "/script"
	visit := pageVisit{origin: scheme + "://" + string(address), page: page, first: pageRequests{script}, socket: "/socket"}
	return rushServer{pid: p.cmd.Process.Pid, visit: visit}
}

// compareArrivals returns the median CPU time of an arrival at each server.
func compareArrivals(t *testing.T, node, floor rushServer) (nodeCost, floorCost time.Duration) {
	var nodeCosts, floorCosts []time.Duration
	for range *arrivalRounds {
		costs := arrivalCosts(t, node, floor)
		nodeCosts = append(nodeCosts, costs[0])
		floorCosts = append(floorCosts, costs[1])
	}
	slices.Sort(nodeCosts)
	slices.Sort(floorCosts)
	return paint.Percentile(nodeCosts, 50), paint.Percentile(floorCosts, 50)
}

// arrivalCosts returns each server's CPU time per arrival, without the cost of ingest and of steady
// playback. The arrivals alternate between the servers, so that the machine's load affects all alike.
func arrivalCosts(t *testing.T, servers ...rushServer) (costs []time.Duration) {
	const (
		phones         = 200
		earlierViewers = 20 // enough for a node to send in batches from the start
		arriving       = 6 * time.Second
		quiet          = 4 * time.Second // a whole number of segments
	)
	var crowds []*phoneCrowd
	for _, s := range servers {
		crowd := newPhoneCrowd(t, s.visit)
		defer crowd.leave()
		spreadOver(time.Second, earlierViewers, func(int) { crowd.add() })
		crowds = append(crowds, crowd)
	}
	before, _ := coresDuring(t, servers, func() { time.Sleep(quiet) })
	during, elapsed := coresDuring(t, servers, func() {
		spreadOver(arriving, phones*len(crowds), func(i int) { crowds[i%len(crowds)].add() })
		time.Sleep(2 * time.Second)
	})
	after, _ := coresDuring(t, servers, func() { time.Sleep(quiet) })
	for i, crowd := range crowds {
		if playing := len(crowd.startTimes()); playing < earlierViewers+phones {
			t.Fatalf("only %d phones play", playing)
		}
		watched := elapsed - arriving/2 // by the average phone
		total := (during[i]-before[i])*float64(elapsed) - (after[i]-before[i])*float64(watched)
		costs = append(costs, time.Duration(total/phones).Round(time.Microsecond))
		t.Logf("%s: %v per arrival; %.1f%% of a core before and %.1f%% after; %d MB of media",
			crowd.visit.origin, costs[i], 100*before[i], 100*after[i], crowd.mediaBytes()/1e6)
	}
	return costs
}

// coresDuring returns the share of a core that each server uses while f runs.
func coresDuring(t *testing.T, servers []rushServer, f func()) (cores []float64, elapsed time.Duration) {
	var before []time.Duration
	for _, s := range servers {
		before = append(before, s.cpu(t))
	}
	began := time.Now()
	f()
	elapsed = time.Since(began)
	for i, s := range servers {
		cores = append(cores, (s.cpu(t)-before[i]).Seconds()/elapsed.Seconds())
	}
	return cores, elapsed
}

// spreadOver calls f n times, at equal intervals.
func spreadOver(d time.Duration, n int, f func(i int)) {
	began := time.Now()
	for i := range n {
		f(i)
		time.Sleep(time.Until(began.Add(d * time.Duration(i+1) / time.Duration(n))))
	}
}

// rush returns the slowest start of 300 phones, while the node has a share of a core.
func rush(t *testing.T, node rushServer, share float64) time.Duration {
	const earlierViewers, phones = 10, 300
	earlier, crowd := newPhoneCrowd(t, node.visit), newPhoneCrowd(t, node.visit)
	defer earlier.leave()
	defer crowd.leave()
	spreadOver(2*time.Second, earlierViewers, func(int) { earlier.add() })
	crowd.running.Go(func() { limitCPU(crowd.ctx, t, node.pid, share) })
	used, _ := coresDuring(t, []rushServer{node}, func() {
		spreadOver(rushDuration, phones, func(int) { crowd.add() })
	})
	time.Sleep(rushDuration)
	times := crowd.startTimes()
	slowest := paint.Percentile(times, 100)
	t.Logf("allowance %.1f%% of a core, used %.1f%%; %d phones play, the median after %v and the slowest after %v",
		100*share, 100*used[0], len(times), ms(paint.Percentile(times, 50)), ms(slowest))
	t.Logf("pauses over 0.4 s: %d for earlier viewers, %d for the phones", earlier.pauses(), crowd.pauses())
	if len(times) < phones || earlier.pauses() > 0 {
		t.Error("want every phone to play, and no pause for the earlier viewers")
	}
	return slowest
}

// limitCPU stops a process whenever it has used more than its share of a core, until ctx ends.
func limitCPU(ctx context.Context, t *testing.T, pid int, share float64) {
	defer func() { _ = unix.Kill(pid, unix.SIGCONT) }()
	used := func() float64 {
		var ts unix.Timespec
		if err := unix.ClockGettime(int32(^pid<<3|2), &ts); err != nil { // as clock_getcpuclockid(3) does
			t.Error(err)
		}
		return time.Duration(ts.Nano()).Seconds()
	}
	const period = 0.1 // s, for which unused time is kept, as in a cgroup
	for credit, before, at := 0.0, used(), time.Now(); ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		after, now, signal := used(), time.Now(), unix.SIGCONT
		if credit = min(credit+share*now.Sub(at).Seconds()-(after-before), share*period); credit < 0 {
			signal = unix.SIGSTOP
		}
		_, before, at = unix.Kill(pid, signal), after, now
	}
}
