package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"sync"
	"time"

	"shoal/internal/admin/hallcheck"
	"shoal/internal/simulate/viewer"
	"shoal/internal/sys/proc"
	"shoal/internal/sys/retry"
)

// CapacityTest measures how many viewers this machine's CPU can serve over WebSocket, the transport
// that players use when a node is busy. CapacityTest starts a temporary node on loopback and
// doubles the audience until playback suffers or the machine is busy.
type CapacityTest struct {
	Program    string        // path of the shoal binary
	MaxViewers int           // the largest audience to try
	Step       time.Duration // how long each audience is measured
	HTTPS      bool          // encrypt the connections, as a node with HTTPS does
}

const (
	initialViewers = 25
	// cpuBudget is the share of all CPU cores that the estimate allows the node to use. The rest is
	// left for the network driver, which loopback bypasses, and for bursts.
	cpuBudget = 0.5
	// maxStalledShare is the share of playing time that viewers may spend stalled before playback
	// no longer counts as smooth.
	maxStalledShare = 0.005
)

// measurement is the result for one audience size.
type measurement struct {
	viewers       int
	cores         float64 // CPU cores used by the node
	mbitPerSecond float64 // sent to all viewers
	memoryBytes   int64
	smooth        bool
}

// Run prints each measurement, then the conclusion.
func (c CapacityTest) Run(ctx context.Context, w io.Writer) error {
	n, err := startScratchNode(ctx, c.Program, c.HTTPS)
	if err != nil {
		return fmt.Errorf("start a temporary node: %w", err)
	}
	defer n.stop()
	steps, err := c.growAudience(ctx, n, w)
	if err != nil {
		return err
	}
	last := steps[len(steps)-1]
	return printConclusion(w, largestSmooth(steps), last, budgetCores())
}

// MeasureCost runs a short CapacityTest of the running program, and returns the CPU cores that one
// stream and each of its viewers take. It leaves out TLS, because guests at a venue open the stream
// from a poster whose link uses plain HTTP.
func MeasureCost(ctx context.Context) (hallcheck.Cost, error) {
	program, err := os.Executable()
	if err != nil {
		return hallcheck.Cost{}, err
	}
	const https = false
	n, err := startScratchNode(ctx, program, https)
	if err != nil {
		return hallcheck.Cost{}, fmt.Errorf("start a temporary node: %w", err)
	}
	defer n.stop()
	c := CapacityTest{MaxViewers: 200, Step: 3 * time.Second}
	steps, err := c.growAudience(ctx, n, io.Discard)
	if err != nil {
		return hallcheck.Cost{}, err
	}
	// Use the largest audience that played smoothly, or the smallest one if all stalled. Stalled
	// viewers receive less than the whole stream, so derive the number served from the traffic.
	withViewers := cmp.Or(largestSmooth(steps), steps[0])
	served := withViewers.mbitPerSecond * 1e6 / testBitRate
	if served < 1 {
		return hallcheck.Cost{}, errOverloaded
	}
	// Now measure the stream without viewers. This comes last, because a node is busier just after
	// it has started.
	_ = retry.Sleep(ctx, c.Step/3) // for the viewers to leave
	const noViewers = 0
	idle := c.measure(ctx, n.pid, noViewers, new(viewer.Counters))
	// A garbage collection can inflate the idle sample, which would make the viewers seem free. So
	// attribute at most half of the load to the stream.
	streamCores := min(idle.cores, withViewers.cores/2)
	return hallcheck.Cost{Stream: streamCores, Viewer: (withViewers.cores - streamCores) / served}, ctx.Err()
}

func budgetCores() float64 { return cpuBudget * float64(runtime.GOMAXPROCS(0)) }

// largestSmooth returns the zero value if no audience played smoothly.
func largestSmooth(steps []measurement) (best measurement) {
	for _, m := range steps {
		if m.smooth {
			best = m
		}
	}
	return best
}

// growAudience prints and returns a measurement for each audience size. The viewers then leave.
func (c CapacityTest) growAudience(ctx context.Context, n *scratchNode, w io.Writer) ([]measurement, error) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()

	encryption := "without TLS, because https is off"
	if c.HTTPS {
		encryption = "with TLS, because https is on"
	}
	fmt.Fprintf(w, "Serving a %d Mbit/s stream on loopback, over WebSocket %s.\n\n", testBitRate/1_000_000, encryption)
	fmt.Fprintln(w, "Viewers  Mbit/s  CPU cores  Memory  Playback")
	var counters viewer.Counters
	var last measurement
	var steps []measurement
	_ = retry.Sleep(ctx, c.Step) // for the node to finish starting
	// The simulated viewers use more CPU than the node does. Stop once the node uses a third of the
	// budget, because the next doubling would no longer fit on the machine.
	hasCPULeft := func() bool { return last.cores < budgetCores()/3 }
	for viewerCount := min(initialViewers, c.MaxViewers); viewerCount <= c.MaxViewers && hasCPULeft(); viewerCount *= 2 {
		joining := viewerCount - last.viewers
		for range joining {
			v := &viewer.Push{URL: n.streamURL, TLS: n.tls, Counts: &counters}
			wg.Go(func() {
				if v.Run(ctx) != nil {
					counters.Errors.Add(1)
				}
			})
			// Spread the arrivals over half a step.
			_ = retry.Sleep(ctx, c.Step/2/time.Duration(joining))
		}
		_ = retry.Sleep(ctx, c.Step/4) // for the last viewers to start playing
		last = c.measure(ctx, n.pid, viewerCount, &counters)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		steps = append(steps, last)
		last.print(w)
		if !last.smooth {
			break
		}
	}
	return steps, nil
}

// measure samples the node's CPU and memory use and the viewers' playback for c.Step.
func (c CapacityTest) measure(ctx context.Context, pid, viewers int, counters *viewer.Counters) measurement {
	sampler := proc.Start(pid)
	counters.On()
	_ = retry.Sleep(ctx, c.Step)
	counters.Off()
	usage := sampler.Stop()
	m := measurement{viewers: viewers, cores: usage.Cores(), memoryBytes: usage.AnonPeak}
	m.mbitPerSecond = float64(counters.Bytes.Swap(0)) * 8 / 1e6 / usage.Wall.Seconds()
	errorCount := counters.Errors.Swap(0)
	stalledShare := float64(counters.StallTime.Swap(0)) / float64(usage.Wall) / float64(viewers)
	// A stall is counted only when it ends, so viewers who receive nothing add no stall time. To
	// detect them, also require 80% of the expected traffic.
	receivedEnough := m.mbitPerSecond*1e6 >= 0.8*testBitRate*float64(viewers)
	m.smooth = errorCount == 0 && stalledShare <= maxStalledShare && receivedEnough
	return m
}

func (m measurement) print(w io.Writer) {
	playback := "stalls"
	if m.smooth {
		playback = "smooth"
	}
	fmt.Fprintf(w, "%7d  %6.0f  %9.2f  %3d MB  %s\n", m.viewers, m.mbitPerSecond, m.cores, m.memoryBytes/1e6, playback)
	// A weak power supply or poor cooling may show only under load.
	for _, r := range []result{checkPower(os.DirFS("/")), checkTemperature(os.DirFS("/"))} {
		if r.advice != "" {
			printResult(w, "under load", r)
		}
	}
}

var errOverloaded = errors.New("playback stalled with the smallest audience; stop other programs and try again")

// printConclusion reports the largest audience that played smoothly. Unless a larger audience
// stalled, it also estimates the audience that the CPU budget would allow.
func printConclusion(w io.Writer, best, last measurement, budgetCores float64) error {
	if best.viewers == 0 {
		return errOverloaded
	}
	fmt.Fprintf(w, "\nMeasured: %d viewers played smoothly, with the viewers simulated on the same CPU.\n", best.viewers)
	if last.smooth && best.cores > 0 && best.cores < budgetCores {
		// Extrapolate to the budget, and round down to a multiple of initialViewers.
		estimate := int(float64(best.viewers)*budgetCores/best.cores) / initialViewers * initialViewers
		fmt.Fprintf(w, "Estimated: %d viewers at %.0f%% CPU load.\n", estimate, 100*cpuBudget)
	}
	_, err := fmt.Fprintln(w, "The network may be the limit: 1 Gbit/s carries about 400 viewers.")
	return err
}
