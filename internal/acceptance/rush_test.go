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
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/testenv"
)

var arrivalRounds = flag.Int("arrival-rounds", 3, "how often TestPhoneRush measures the CPU time of an arrival")

const (
	// floorArrivalRate sets the CPU allowance over HTTP: the floor server would use all of it for
	// this many arrivals a second.
	floorArrivalRate = 180
	rushByteRate     = 1_000_000 / 8
	rushDuration     = 10 * time.Second
	rushPhones       = 300
	rushViewers      = 10 // who watch before the rush
)

// TestPhoneRush compares the CPU time of an arrival with that of the floor, a server that only
// sends the same bytes. Then 300 phones arrive within 10 s at each server, while its CPU is limited
// in proportion to the floor. Each phone repeats the requests of a Chromium with an empty cache.
func TestPhoneRush(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	clip := paddedClip(t, 8*time.Second, 900) // 1 Mbit/s with audio
	var httpAllowance float64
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
			ratio := nodeCost.arrival.Seconds() / floorCost.arrival.Seconds()
			t.Logf("CPU per arrival: node %v, floor %v, ratio %.2f", nodeCost.arrival, floorCost.arrival, ratio)
			t.Logf("CPU at the peak of a rush: node %.1f%%, floor %.1f%%", 100*nodeCost.atPeak(), 100*floorCost.atPeak())
			if ratio > c.maxRatio {
				t.Errorf("want a ratio of at most %v", c.maxRatio)
			}
			allowance := c.maxRatio * floorCost.atPeak()
			if c.scheme == "http" {
				httpAllowance = floorArrivalRate * floorCost.arrival.Seconds()
				allowance = httpAllowance
			}
			t.Logf("floor: %v", rush(t, floor, allowance))
			node.visit = newPageVisit(t, origin, whole)
			result := rush(t, node, allowance)
			t.Logf("node: %v", result)
			if len(result.starts) < rushPhones || result.earlierPauses > 0 {
				t.Error("want every phone to play, and no pause for the earlier viewers")
			}
			testenv.Within(t, "the slowest start", paint.Percentile(result.starts, 100), c.maxStart)
		})
	}
	if httpAllowance > 0 {
		t.Run("Go live", func(t *testing.T) { goLiveWithGuests(t, rushPhones, httpAllowance) })
	}
}

// rushServer is a process that phones visit.
type rushServer struct {
	pid   int
	visit pageVisit
}

// phoneCost is the CPU that a server needs for one phone.
type phoneCost struct {
	arrival  time.Duration
	delivery time.Duration // for each second of playback
}

// atPeak returns the share of a core that a server needs at the end of a rush, when phones are still
// arriving and all the others play.
func (c phoneCost) atPeak() float64 {
	return rushPhones*c.arrival.Seconds()/rushDuration.Seconds() + (rushViewers+rushPhones)*c.delivery.Seconds()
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
	assert.NoError(t, err)
	var address []byte
	for ctx := waitContext(t); len(address) == 0; time.Sleep(20 * time.Millisecond) {
		assert.NoError(t, ctx.Err())
		address, err = os.ReadFile(p.logFile.Name())
		assert.NoError(t, err)
	}
	page, script := like.page, like.first[0]
	page.uri, script.uri = "/page", "/script"
	visit := pageVisit{origin: scheme + "://" + string(address), page: page, first: pageRequests{script}, socket: "/socket"}
	return rushServer{pid: p.cmd.Process.Pid, visit: visit}
}

// compareArrivals returns the median cost of a phone at each server.
func compareArrivals(t *testing.T, node, floor rushServer) (nodeCost, floorCost phoneCost) {
	var nodeCosts, floorCosts []phoneCost
	for range *arrivalRounds {
		costs := arrivalCosts(t, node, floor)
		nodeCosts = append(nodeCosts, costs[0])
		floorCosts = append(floorCosts, costs[1])
	}
	return medianCost(nodeCosts), medianCost(floorCosts)
}

func medianCost(costs []phoneCost) phoneCost {
	var arrivals, deliveries []time.Duration
	for _, c := range costs {
		arrivals = append(arrivals, c.arrival)
		deliveries = append(deliveries, c.delivery)
	}
	slices.Sort(arrivals)
	slices.Sort(deliveries)
	return phoneCost{arrival: paint.Percentile(arrivals, 50), delivery: paint.Percentile(deliveries, 50)}
}

// arrivalCosts returns the cost of a phone at each server, without the cost of ingest. The arrivals
// alternate between the servers, so that the machine's load affects all alike.
func arrivalCosts(t *testing.T, servers ...rushServer) (costs []phoneCost) {
	const (
		phones         = 200
		earlierViewers = 20 // enough for a node to send in batches from the start
		arriving       = 6 * time.Second
		quiet          = 4 * time.Second // a whole number of segments
	)
	var crowds []*phoneCrowd
	var pids []int
	for _, s := range servers {
		pids = append(pids, s.pid)
		crowd := newPhoneCrowd(t, s.visit)
		defer crowd.leave()
		spreadOver(time.Second, earlierViewers, func(int) { crowd.add() })
		crowds = append(crowds, crowd)
	}
	before, _ := coresDuring(t, pids, func() { time.Sleep(quiet) })
	during, elapsed := coresDuring(t, pids, func() {
		spreadOver(arriving, phones*len(crowds), func(i int) { crowds[i%len(crowds)].add() })
		time.Sleep(2 * time.Second)
	})
	after, _ := coresDuring(t, pids, func() { time.Sleep(quiet) })
	for i, crowd := range crowds {
		if playing := len(crowd.startTimes()); playing < earlierViewers+phones {
			t.Fatalf("only %d phones play", playing)
		}
		watched := elapsed - arriving/2 // by the average phone
		total := (during[i]-before[i])*float64(elapsed) - (after[i]-before[i])*float64(watched)
		costs = append(costs, phoneCost{
			arrival:  time.Duration(total / phones).Round(time.Microsecond),
			delivery: time.Duration((after[i] - before[i]) / phones * float64(time.Second)),
		})
		t.Logf("%s: %v per arrival; %.1f%% of a core before and %.1f%% after; %d MB of media",
			crowd.visit.origin, costs[i].arrival, 100*before[i], 100*after[i], crowd.mediaBytes()/1e6)
	}
	return costs
}

// coresDuring returns the share of a core that each process uses while f runs.
func coresDuring(t *testing.T, pids []int, f func()) (cores []float64, elapsed time.Duration) {
	cpu := func(pid int) time.Duration {
		used, err := proc.ReadCPU(pid)
		assert.NoError(t, err)
		return used
	}
	var before []time.Duration
	for _, pid := range pids {
		before = append(before, cpu(pid))
	}
	began := time.Now()
	f()
	elapsed = time.Since(began)
	for i, pid := range pids {
		cores = append(cores, (cpu(pid)-before[i]).Seconds()/elapsed.Seconds())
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

// rushResult is how a server coped with a rush.
type rushResult struct {
	allowance, used            float64         // shares of a core
	starts                     []time.Duration // of the phones that play, sorted
	earlierPauses, phonePauses int64
}

func (r rushResult) String() string {
	return fmt.Sprintf("allowance %.1f%% of a core, used %.1f%%; %d phones play, the median after %v and the slowest after %v; "+
		"pauses over 0.4 s: %d for earlier viewers, %d for the phones",
		100*r.allowance, 100*r.used, len(r.starts), ms(paint.Percentile(r.starts, 50)), ms(paint.Percentile(r.starts, 100)),
		r.earlierPauses, r.phonePauses)
}

// rush sends the phones to a server that has a share of a core.
func rush(t *testing.T, server rushServer, share float64) rushResult {
	earlier, crowd := newPhoneCrowd(t, server.visit), newPhoneCrowd(t, server.visit)
	defer earlier.leave()
	defer crowd.leave()
	spreadOver(2*time.Second, rushViewers, func(int) { earlier.add() })
	crowd.running.Go(func() { limitCPU(crowd.ctx, t, server.pid, share) })
	used, _ := coresDuring(t, []int{server.pid}, func() {
		spreadOver(rushDuration, rushPhones, func(int) { crowd.add() })
	})
	time.Sleep(rushDuration)
	return rushResult{allowance: share, used: used[0], starts: crowd.startTimes(), earlierPauses: earlier.pauses(), phonePauses: crowd.pauses()}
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
	interval := min(5*time.Millisecond, time.Duration(share*period/4*float64(time.Second)))
	for credit, before, at := 0.0, used(), time.Now(); ctx.Err() == nil; time.Sleep(interval) {
		after, now, signal := used(), time.Now(), unix.SIGCONT
		if credit = min(credit+share*now.Sub(at).Seconds()-(after-before), share*period); credit < 0 {
			signal = unix.SIGSTOP
		}
		_, before, at = unix.Kill(pid, signal), after, now
	}
}
