//go:build linux

package acceptance

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/testkit/testenv"
)

// A testPool runs a limited number of top-level tests at once, longest first. The -parallel flag
// can neither order tests nor keep the CPU-bound ones apart, so TestMain lifts that limit.
type testPool struct {
	mu    sync.Mutex
	free  int
	queue []queuedTest
	left  int       // tests that are queued or running
	heir  *testPool // gets another slot when this pool's last test has ended

	floor   int32 // tests that run however busy the machine is
	running atomic.Int32
	gate    chan struct{} // held by the one test that is waiting for CPU time
}

type queuedTest struct {
	estimate time.Duration
	start    chan struct{}
}

// The pools are sized for two cores.
var (
	lightTests = &testPool{free: 8, floor: 2, heir: heavyTests, gate: make(chan struct{}, 1)}
	heavyTests = &testPool{free: 2, floor: 1, gate: make(chan struct{}, 1)}
)

// pooledTests counts the tests that are queued or running in any pool.
var pooledTests sync.WaitGroup

// parallel replaces t.Parallel in a top-level test that mostly waits. The estimate of its duration
// only decides the order. In the bench suite every test runs alone.
func parallel(t *testing.T, estimate time.Duration) {
	t.Helper()
	if !testenv.Bench() {
		lightTests.acquire(t, estimate)
	}
}

// parallelHeavy is parallel for a test that runs a browser, transcodes or generates load. In the
// soak suite such a test runs alone.
func parallelHeavy(t *testing.T, estimate time.Duration) {
	t.Helper()
	if !testenv.Bench() && !testenv.Soak() {
		heavyTests.acquire(t, estimate)
	}
}

// runLast delays a top-level test until the pooled tests have ended. It is for a test that needs
// more than one core to keep up with real time.
func runLast(t *testing.T) {
	t.Parallel() // returns once every top-level test is queued
	pooledTests.Wait()
}

func (p *testPool) acquire(t *testing.T, estimate time.Duration) {
	t.Helper()
	if strings.Contains(t.Name(), "/") {
		// The slots would go to top-level tests, which cannot start until this test's parent ends.
		t.Fatal("only top-level tests can join a pool")
	}
	pooledTests.Add(1)
	t.Cleanup(pooledTests.Done)
	start := make(chan struct{})
	p.mu.Lock()
	p.left++
	p.queue = append(p.queue, queuedTest{estimate, start})
	slices.SortStableFunc(p.queue, func(a, b queuedTest) int { return cmp.Compare(b.estimate, a.estimate) })
	p.mu.Unlock()

	t.Parallel() // returns once every top-level test is queued
	p.dispatch(0)
	<-start
	p.awaitCPU()
	began := time.Now()
	t.Cleanup(func() {
		t.Logf("%s ran for %v after leaving the queue", t.Name(), time.Since(began).Round(time.Second))
		p.release()
	})
}

// release returns the slot of a test that has ended.
func (p *testPool) release() {
	p.running.Add(-1)
	p.dispatch(1)
	p.mu.Lock()
	p.left--
	drained := p.left == 0
	p.mu.Unlock()
	if drained && p.heir != nil {
		p.heir.dispatch(1)
	}
}

// dispatch returns released slots to the pool and starts as many tests as fit.
func (p *testPool) dispatch(released int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.free += released; p.free > 0 && len(p.queue) > 0; p.free-- {
		close(p.queue[0].start)
		p.queue = p.queue[1:]
	}
}

// awaitCPU delays a test while the machine is saturated. Starting it would gain no time, and would
// starve the nodes' low-priority ffmpeg processes until they time out.
func (p *testPool) awaitCPU() {
	p.gate <- struct{}{}
	defer func() { <-p.gate }()
	for p.running.Load() >= p.floor {
		if meanRunnable() <= 2*float64(runtime.NumCPU()) {
			break
		}
	}
	p.running.Add(1)
}

// meanRunnable samples the number of other runnable threads on the machine for half a second. It
// returns 0 if /proc does not provide it.
func meanRunnable() (mean float64) {
	const samples = 10
	for range samples {
		time.Sleep(50 * time.Millisecond)
		text, _ := os.ReadFile("/proc/loadavg")
		var load, runnable float64
		if _, err := fmt.Sscanf(string(text), "%f %f %f %f/", &load, &load, &load, &runnable); err != nil {
			return 0
		}
		mean += (runnable - 1) / samples
	}
	return mean
}
