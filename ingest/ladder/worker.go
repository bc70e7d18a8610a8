package ladder

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
)

const (
	// rungsPerCore bounds the memory that users can make a node spend on ffmpeg.
	rungsPerCore = 2
	// requestTimeout is how long a client has to choose among the workers.
	requestTimeout = 10 * time.Second
	// hardwareRetryDelay is how long the software encoder is used after the hardware encoder
	// failed, for example because it has no free session or does not support a size.
	hardwareRetryDelay = 10 * time.Minute
)

var errFull = errors.New("the server is already transcoding as many renditions as it can")

// Worker transcodes rungs (lower qualities of a stream) for any node of the cluster.
type Worker struct {
	sandbox     *sandbox.Sandbox
	encoders    *ffmpeg.Encoders
	loadAverage func() float64

	running          atomic.Int32
	hardwareFailedAt atomic.Pointer[time.Time]

	ctx     context.Context // ends at Close
	cancel  context.CancelFunc
	mu      sync.Mutex // prevents serving.Add from racing with Close
	serving sync.WaitGroup
}

// NewWorker returns a Worker that runs ffmpeg in box.
func NewWorker(box *sandbox.Sandbox, encoders *ffmpeg.Encoders) *Worker {
	w := &Worker{sandbox: box, encoders: encoders, loadAverage: loadAverage}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	return w
}

// Close ends all rungs and waits for their processes.
func (w *Worker) Close() {
	w.mu.Lock()
	w.cancel()
	w.mu.Unlock()
	w.serving.Wait()
}

// Running returns the number of rungs that this node is transcoding.
func (w *Worker) Running() int { return int(w.running.Load()) }

// load returns the runnable threads per core. Each running rung adds one to the load average,
// because the load average takes a minute to reflect a new process.
func (w *Worker) load() float64 {
	return (w.loadAverage() + float64(w.Running())) / float64(runtime.NumCPU())
}

func loadAverage() (average float64) {
	if text, err := os.ReadFile("/proc/loadavg"); err == nil {
		_, _ = fmt.Sscan(string(text), &average)
	}
	return average
}

// Serve handles one stream of Service and closes it.
func (w *Worker) Serve(_ string, c net.Conn) {
	w.mu.Lock()
	closed := w.ctx.Err() != nil
	if !closed {
		w.serving.Add(1)
	}
	w.mu.Unlock()
	if closed {
		_ = c.Close()
		return
	}
	defer w.serving.Done()
	defer func() { _ = c.Close() }()
	defer context.AfterFunc(w.ctx, func() { _ = c.Close() })()
	if err := w.serve(c); err != nil {
		_ = c.SetWriteDeadline(time.Now().Add(time.Second))
		_ = writeMessage(c, msgError, []byte(err.Error())) // the client may be gone
	}
}

// serve sends this node's load to a client, which compares the loads of all nodes. If the client
// then sends a request, serve transcodes that rung.
func (w *Worker) serve(c net.Conn) error {
	limit := rungsPerCore * runtime.GOMAXPROCS(0)
	if err := ffmpeg.Check(); err != nil {
		return err
	}
	if w.Running() >= limit {
		return errFull
	}
	_ = c.SetDeadline(time.Now().Add(requestTimeout))
	if err := writeJSON(c, msgLoad, w.load()); err != nil {
		return err
	}
	var r request
	if err := readJSON(c, msgRequest, &r); err != nil {
		return err
	}
	if err := r.validate(); err != nil {
		return err
	}
	// Check the limit again, because other clients may have started rungs while this one was
	// choosing.
	defer w.running.Add(-1)
	if int(w.running.Add(1)) > limit {
		return errFull
	}
	if err := writeMessage(c, msgAccepted); err != nil {
		return err
	}
	_ = c.SetDeadline(time.Time{})
	return w.transcode(c, r)
}

func (w *Worker) transcode(c net.Conn, r request) error {
	// Best probes the encoders and keeps the result for all later rungs. It gets the Worker's
	// context, so that a client that disconnects cannot cancel the probe.
	enc := w.encoders.Best(w.ctx)
	if failed := w.hardwareFailedAt.Load(); failed != nil && time.Since(*failed) < hardwareRetryDelay {
		enc = ffmpeg.Software()
	}
	ctx, cancel := context.WithCancel(w.ctx)
	input := make(chan []byte)
	var reader sync.WaitGroup
	reader.Go(func() {
		receiveInput(ctx, c, input)
		cancel()
	})
	defer func() {
		cancel()
		_ = c.SetReadDeadline(time.Now()) // interrupts receiveInput's read
		reader.Wait()
	}()
	sendFrame := func(t encoder.Tag) error {
		if t.Type != encoder.Video {
			return nil
		}
		timestamp := binary.BigEndian.AppendUint32(nil, uint32(t.Time))
		if writeMessage(c, msgFrame, timestamp, t.Data) != nil {
			cancel() // the client is gone, which must not count as a failure of the encoder below
		}
		return ctx.Err()
	}
	err := ffmpeg.Run(ctx, w.sandbox, ffmpeg.Command{
		Args: ffmpegArgs(r, enc), Input: input,
		Limits: sandbox.Limits{Memory: 1 << 30, Time: ffmpeg.NoTimeLimit, Nice: niceness(r), Devices: enc.Devices},
		Output: func(out io.Reader) error { return encoder.ReadFLV(out, sendFrame) },
	})
	if enc.Hardware() && err != nil && ctx.Err() == nil {
		w.hardwareFailedAt.Store(new(time.Now()))
	}
	return err
}

// receiveInput forwards input until the client is gone or ffmpeg has stopped reading.
func receiveInput(ctx context.Context, c net.Conn, input chan<- []byte) {
	for {
		data, err := readMessage(c, msgInput)
		if err != nil {
			return
		}
		if len(data) == 0 {
			close(input)
			_, _ = c.Read(make([]byte, 1)) // until the client is gone
			return
		}
		select {
		case input <- data:
		case <-time.After(startTimeout): // not even a cold start of ffmpeg takes this long
			return
		case <-ctx.Done():
			return
		}
	}
}

// niceness gives every rung a lower CPU priority than the node itself, and gives large rungs a
// lower priority than small rungs. When the CPU runs out, the smallest rung is the last to fall
// behind. Viewers with slow connections depend on it.
func niceness(r request) int {
	const pixelsPerStep, maxNiceness = 40, 19
	shortSide := min(r.Width, r.Height)
	return min(shortSide/pixelsPerStep, maxNiceness)
}

func ffmpegArgs(r request, enc ffmpeg.Encoder) []string {
	threads := 1
	if r.Parallel {
		threads = ffmpeg.Threads()
	}
	return slices.Concat(enc.Global, []string{"-threads", strconv.Itoa(threads)},
		strings.Fields("-probesize 32 -analyzeduration 1 -fpsprobesize 0 -f mp4 "+
			"-i pipe:0 -copyts -filter_threads 1 -force_key_frames source"),
		[]string{"-vf", fmt.Sprintf("scale=%d:%d:flags=bilinear:out_range=tv,setsar=1,%s", r.Width, r.Height, enc.Filter)},
		enc.Args(r.BitRate), strings.Fields("-flush_packets 1 -f flv -flvflags no_duration_filesize+no_metadata pipe:1"))
}
