//go:build linux

//shoal:test delivery

package acceptance

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	neturl "net/url"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/internal/sys/proc"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

var (
	radioListeners = flag.Int("listeners", 2000, "listeners in TestRadioCost")
	radioDuration  = flag.Duration("radio", 20*time.Second, "how long TestRadioCost measures each server")
)

// TestRadioCost serves the same MP3 stream of 128 kbit/s, with titles, from Shoal and from Icecast.
func TestRadioCost(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	var ours, theirs float64
	t.Run("Shoal", func(t *testing.T) {
		o := radioOptions("--radio.max-per-address", fmt.Sprint(2**radioListeners))
		o.Replay, o.Env = false, []string{"GOGC=100"} // Go's default, whatever the test was built with
		n := node.Start(t, o)
		sendTone(t, n, n.Key("stage"), 400, "-b:a 128k -f mp3")
		var memory float64
		if ours, memory = measureListeners(t, n.PID(), n.URL("/listen/"+n.ID("stage"))); memory > 32_000 {
			t.Error("want at most 32 KB per listener")
		}
	})
	t.Run("Icecast", func(t *testing.T) {
		address, pid := startIcecast(t)
		runProgram(t, "ffmpeg", "-v error -re -f lavfi -i sine=400:r=44100 -ac 2 -b:a 128k -f mp3 icecast://source:"+foreign.IcecastPassword+"@"+address+"/radio")
		theirs, _ = measureListeners(t, pid, "http://"+address+"/radio")
	})
	if ours > theirs {
		t.Errorf("Shoal uses %.1f %% of a core, Icecast %.1f %%", ours, theirs)
	}
}

func startIcecast(t *testing.T) (address string, pid int) {
	address = foreign.FreeAddress(t)
	// Setting the limit makes child processes inherit the one that Go has raised.
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil || syscall.Setrlimit(syscall.RLIMIT_NOFILE, &files) != nil {
		t.Fatal("cannot raise the limit on open files")
	}
	cmd := foreign.IcecastCommand(t, address, 2**radioListeners)
	foreign.Start(t, cmd, foreign.ListeningProbe(address), waitTimeout)
	return address, cmd.Process.Pid
}

type byteCounter struct{ atomic.Int64 }

// connect waits for the first byte of a response, and counts the rest until ctx ends.
func (c *byteCounter) connect(ctx context.Context, url string) error {
	u, _ := neturl.Parse(url)
	conn, err := net.DialTimeout("tcp", u.Host, 500*time.Millisecond)
	if err != nil {
		return err
	}
	fmt.Fprintf(conn, "GET %s HTTP/1.0\r\nIcy-MetaData: 1\r\n\r\n", u.Path)
	_ = conn.SetReadDeadline(time.Now().Add(2 * time.Second))
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		_ = conn.Close()
		return err
	}
	_ = conn.SetReadDeadline(time.Time{})
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	go c.drain(conn)
	return nil
}

func (c *byteCounter) drain(r io.Reader) {
	for buf := make([]byte, 32<<10); ; {
		n, err := r.Read(buf)
		if c.Add(int64(n)); err != nil {
			return
		}
	}
}

// measureListeners returns the percentage of a core and the bytes of memory per listener.
func measureListeners(t *testing.T, pid int, url string) (cpu, memory float64) {
	err := assert.Await(waitContext(t), "the stream is live", func() error {
		if _, conn := dialListen(t, url, ""); conn != nil {
			return conn.Close()
		}
		return io.EOF
	})
	assert.NoError(t, err)
	time.Sleep(6 * time.Second) // fills the burst
	before := anonMemory(t, pid)
	received := make([]byteCounter, *radioListeners)
	ctx := waitContext(t)
	var connecting errgroup.Group
	connecting.SetLimit(400)
	for i := range received {
		// Icecast's accept queue is short, and it drops attempts when that is full.
		connecting.Go(func() error {
			return assert.Await(ctx, "a listener connects", func() error { return received[i].connect(t.Context(), url) })
		})
		time.Sleep(2 * time.Millisecond)
	}
	assert.NoError(t, connecting.Wait())
	time.Sleep(5 * time.Second)
	for i := range received {
		received[i].Store(0)
	}
	sampler := proc.Start(pid)
	time.Sleep(*radioDuration)
	usage := sampler.Stop()
	slowest := received[0].Load()
	for i := range received {
		slowest = min(slowest, received[i].Load())
	}
	cpu, memory = 100*usage.Cores(), (float64(usage.AnonPeak)-before)/float64(len(received))
	kbps := float64(slowest) * 8 / 1000 / usage.Wall.Seconds()
	t.Logf("%d listeners: %.1f %% of a core, %.1f KB each at the peak, %.0f kbit/s to the slowest", len(received), cpu, memory/1000, kbps)
	if kbps < 115 {
		t.Error("a listener did not receive the whole stream")
	}
	return cpu, memory
}
