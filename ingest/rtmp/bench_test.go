package rtmp

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"testing"
	"time"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/assert"
)

// The benchmark's publisher is this binary, run with these variables as a separate process so that
// its CPU time is not counted.
const (
	envPublish = "SHOAL_TEST_PUBLISH" // address
	envChunk   = "SHOAL_TEST_CHUNK"   // bytes
	envCount   = "SHOAL_TEST_COUNT"   // of publishers in real time; 0 is one at full speed
)

// publishForBenchmark publishes until it is killed.
func publishForBenchmark() {
	count, _ := strconv.Atoi(os.Getenv(envCount))
	for range count - 1 {
		go publishOne(true)
		time.Sleep(time.Second / 30 / time.Duration(count)) // stagger the publishers' frames
	}
	publishOne(count > 0)
}

// publishOne publishes 2.5 Mbit/s, with 30 video and 45 audio frames per second.
func publishOne(live bool) {
	conn, err := net.Dial("tcp", os.Getenv(envPublish))
	if err != nil {
		os.Exit(1)
	}
	t := &benchmarkHelper{}
	c := &client{t: t, conn: conn, chunk: 128, peerChunk: 128, streams: map[int]*incoming{}}
	c.publish(goodKey)
	size, _ := strconv.Atoi(os.Getenv(envChunk))
	c.setChunk(size)
	c.send(4, 0, 8, 1, aacParameters)
	c.send(6, 0, 9, 1, avcParameters)
	go func() { _, _ = io.Copy(io.Discard, conn) }()
	for n := 0; ; n++ {
		stamp := uint32(n * 1000 / 30)
		frameSize := 8000
		if n%60 == 0 {
			frameSize = 100_000
		}
		b := inChunks(size, 6, stamp, 9, 1, avcFrame(frameSize), true)
		b = append(b, inChunks(size, 4, stamp, 8, 1, aacFrame(340), true)...)
		if n%2 == 0 {
			b = append(b, inChunks(size, 4, stamp, 8, 1, aacFrame(340), true)...)
		}
		if _, err := conn.Write(b); err != nil {
			os.Exit(0)
		}
		if live {
			time.Sleep(time.Second / 30)
		}
	}
}

// benchmarkHelper is the testing.TB of a client outside of a test.
type benchmarkHelper struct{ testing.TB }

func (*benchmarkHelper) Helper()               {}
func (*benchmarkHelper) Fatal(...any)          { os.Exit(1) }
func (*benchmarkHelper) Fatalf(string, ...any) { os.Exit(1) }

type countingSession struct {
	units  chan int
	closed chan struct{}
}

func (c *countingSession) Announce(ingest.Announcement)     {}
func (c *countingSession) Packet(p ingest.Packet) error     { c.units <- len(p.Data); return nil }
func (c *countingSession) Close(broadcast.DisconnectReason) { c.closed <- struct{}{} }
func (c *countingSession) Done() <-chan struct{}            { return nil }

func cpuTime() time.Duration {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		return 0
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// BenchmarkServer sends a megabit per operation through real sockets, from one publisher at full
// speed or from 20 in real time at 2.5 Mbit/s each. CPU time covers the path from the kernel to the
// session.
func BenchmarkServer(b *testing.B) {
	for _, count := range []int{0, 20} {
		for _, chunk := range []int{128, 4096, 60_000} {
			b.Run(fmt.Sprintf("live=%d/chunk=%d", count, chunk), func(b *testing.B) { benchmarkServer(b, count, chunk) })
		}
	}
}

func benchmarkServer(b *testing.B, count, chunk int) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(b, err)
	cfg := DefaultConfig()
	cfg.MaxBitRate = math.MaxInt32
	c := &countingSession{units: make(chan int, 1024), closed: make(chan struct{}, 64)}
	s := New(cfg, func(context.Context, broadcast.Request) (Session, error) { return c, nil }, slog.New(slog.DiscardHandler), nil)
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), envPublish+"="+l.Addr().String(), envChunk+"="+strconv.Itoa(chunk), envCount+"="+strconv.Itoa(count))
	assert.NoError(b, cmd.Start())
	for range 200 * max(1, count) { // wait until all publishers have started
		<-c.units
	}
	bytes, before := 0, cpuTime()
	b.SetBytes(1e6 / 8)
	b.ReportAllocs()
	for b.Loop() {
		for bytes += 1e6 / 8; bytes > 0; {
			bytes -= <-c.units
		}
	}
	used := cpuTime() - before
	b.ReportMetric(float64(used.Microseconds())/float64(b.N), "cpu-us/Mbit")
	b.ReportMetric(2.5*used.Seconds()/float64(b.N)*100, "%core/2.5Mbit/s")
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	for closed := 0; closed < max(1, count); {
		select {
		case <-c.units:
		case <-c.closed:
			closed++
		}
	}
	assert.NoError(b, s.Shutdown(context.Background()))
	<-served
}
