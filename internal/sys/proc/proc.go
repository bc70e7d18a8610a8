// Package proc reads the resource usage of processes from Linux's /proc; see proc(5).
//
// A Sampler runs one goroutine from Start until Stop.
package proc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// tick is the unit of CPU times in /proc: USER_HZ, which is 100 on every Linux that Go runs on.
const tick = 10 * time.Millisecond

// Memory is a process's memory use in bytes.
type Memory struct {
	RSS  int64 // resident, including shared and file-backed pages
	Anon int64 // RssAnon: heap and stacks
}

// ReadMemory reads the memory of a process alone, without its children. The error wraps
// fs.ErrNotExist if the process has ended.
func ReadMemory(pid int) (Memory, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return Memory{}, fmt.Errorf("read the memory of process %d: %w", pid, err)
	}
	return parseMemory(b), nil
}

func parseMemory(status []byte) (m Memory) {
	for line := range strings.Lines(string(status)) {
		key, value, _ := strings.Cut(line, ":")
		kib, _ := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(value), " kB"), 10, 64)
		switch key {
		case "VmRSS":
			m.RSS = kib << 10
		case "RssAnon":
			m.Anon = kib << 10
		}
	}
	return m
}

// ReadBytesWritten returns the bytes that a process has written to storage. It counts dirtied 4 KiB
// pages and excludes the file system's journal. The error wraps fs.ErrNotExist if the process has
// exited.
func ReadBytesWritten(pid int) (int64, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	if err != nil {
		return 0, fmt.Errorf("read I/O counters of process %d: %w", pid, err)
	}
	return parseWritten(b)
}

func parseWritten(io []byte) (int64, error) {
	for line := range strings.Lines(string(io)) {
		if rest, ok := strings.CutPrefix(line, "write_bytes:"); ok {
			n, err := strconv.ParseInt(strings.TrimSpace(rest), 10, 64)
			if err != nil {
				return 0, fmt.Errorf("parse write_bytes: %w", err)
			}
			return n, nil
		}
	}
	return 0, errors.New("the kernel does not report write_bytes")
}

// ReadCPU returns the user and system time of a process and all its threads.
func ReadCPU(pid int) (time.Duration, error) {
	// Read the process's CPU clock instead of /proc, which counts only whole ticks. The clock's ID
	// is built as in clock_getcpuclockid(3): the inverted PID, and then three bits for its kind.
	const schedClock = 2
	var t unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|schedClock), &t); err != nil {
		return 0, fmt.Errorf("read the CPU time of process %d: %w", pid, err)
	}
	return time.Duration(t.Nano()), nil
}

// cpuOrZero is like ReadCPU, but returns 0 if the process has ended.
func cpuOrZero(pid int) time.Duration {
	d, _ := ReadCPU(pid)
	return d
}

// processTree returns pid and its descendants. It omits the excluded processes and their
// descendants.
func processTree(pid int, except []int) []int {
	out := []int{pid}
	for i := 0; i < len(out); i++ {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", out[i]))
		for _, f := range files {
			b, _ := os.ReadFile(f)
			for w := range strings.FieldsSeq(string(b)) {
				if n, err := strconv.Atoi(w); err == nil && !slices.Contains(except, n) {
					out = append(out, n)
				}
			}
		}
	}
	return out
}

// machineCPU is the CPU time that the whole machine has used. On a virtual machine, it includes
// the time that the host gave to other guests, which delays a benchmark just as much.
func machineCPU() time.Duration {
	b, _ := os.ReadFile("/proc/stat")
	return parseBusy(b)
}

func parseBusy(stat []byte) (sum time.Duration) {
	line, _, _ := strings.Cut(string(stat), "\n")
	for i, w := range strings.Fields(line) {
		switch i {
		case 1, 2, 3, 6, 7, 8: // user, nice, system, irq, softirq, steal; user includes guest
			n, _ := strconv.ParseInt(w, 10, 64)
			sum += time.Duration(n) * tick
		}
	}
	return sum
}

// Usage is the resource usage of a process and its descendants over a period.
type Usage struct {
	Wall     time.Duration // length of the period
	CPU      time.Duration // user and system time
	RSSPeak  int64         // bytes
	AnonPeak int64         // bytes; see Memory.Anon
	AnonMean int64         // bytes
	// OtherCPU is the CPU use, in cores, of everything but the sampled process and this one.
	// Latencies are unreliable when it is high.
	OtherCPU float64
}

// Cores is the share of one core that the process used; 1 is a whole core.
func (u Usage) Cores() float64 { return u.CPU.Seconds() / u.Wall.Seconds() }

// Sampler measures a process and its descendants.
type Sampler struct {
	pid    int
	except []int

	start        time.Time
	machineStart time.Duration // the machine's CPU time at the start
	selfStart    time.Duration // this process's CPU time at the start
	cpuAtStart   map[int]time.Duration

	mu          sync.Mutex
	cpuLatest   map[int]time.Duration
	usage       Usage
	anonSum     int64 // sum over all samples
	sampleCount int64

	quit, done chan struct{}
}

// sampleInterval is the sampling interval. Shorter memory peaks may be missed.
const sampleInterval = 100 * time.Millisecond

// Start starts sampling pid and its descendants. Any further PIDs are excluded, together with their
// descendants.
func Start(pid int, except ...int) *Sampler {
	s := &Sampler{
		pid:          pid,
		except:       except,
		start:        time.Now(),
		machineStart: machineCPU(),
		selfStart:    cpuOrZero(os.Getpid()),
		cpuAtStart:   map[int]time.Duration{},
		cpuLatest:    map[int]time.Duration{},
		quit:         make(chan struct{}),
		done:         make(chan struct{}),
	}
	for _, p := range processTree(pid, except) {
		s.cpuAtStart[p] = cpuOrZero(p)
	}
	s.sample()
	go s.run()
	return s
}

func (s *Sampler) run() {
	defer close(s.done)
	t := time.NewTicker(sampleInterval)
	defer t.Stop()
	for {
		select {
		case <-s.quit:
			return
		case <-t.C:
			s.sample()
		}
	}
}

func (s *Sampler) sample() {
	var m Memory
	times := map[int]time.Duration{}
	for _, p := range processTree(s.pid, s.except) {
		if usage, err := ReadMemory(p); err == nil {
			m.RSS += usage.RSS
			m.Anon += usage.Anon
			times[p] = cpuOrZero(p)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for p, t := range times {
		s.cpuLatest[p] = max(s.cpuLatest[p], t)
	}
	s.usage.RSSPeak = max(s.usage.RSSPeak, m.RSS)
	s.usage.AnonPeak = max(s.usage.AnonPeak, m.Anon)
	s.anonSum += m.Anon
	s.sampleCount++
}

// Stop ends sampling and returns the result. It must be called only once.
func (s *Sampler) Stop() Usage {
	close(s.quit)
	<-s.done
	s.sample()
	u := s.usage
	u.Wall = time.Since(s.start)
	u.AnonMean = s.anonSum / s.sampleCount
	for p, t := range s.cpuLatest {
		u.CPU += t - s.cpuAtStart[p]
	}
	otherCPU := machineCPU() - s.machineStart - u.CPU
	// Subtract this process's own CPU time too, unless it is the sampled one and so already in
	// u.CPU.
	if s.pid != os.Getpid() {
		otherCPU -= cpuOrZero(os.Getpid()) - s.selfStart
	}
	u.OtherCPU = max(0, otherCPU.Seconds()/u.Wall.Seconds())
	return u
}
