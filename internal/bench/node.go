package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/google/uuid"

	"shoal/internal/network/listen"
	"shoal/internal/sys/proc"
)

// build builds the node with release settings and returns the binary's path.
func build(ctx context.Context, dir string) (string, error) {
	bin := filepath.Join(dir, "shoal")
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-ldflags", "-s -w", "-o", bin, "./cmd/shoal")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build ./cmd/shoal (run the benchmark in the root of the repository): %w\n%s", err, out)
	}
	return bin, nil
}

// node is a running node.
type node struct {
	pid          int
	http         string        // host:port
	https        string        // host:port, if enabled
	rtmp         string        // host:port
	cluster      string        // host:port, UDP
	webtransport string        // host:port, UDP, if enabled
	startup      time.Duration // from exec to listening
	lives        []live

	dir    string
	data   string   // data directory
	log    string   // path of the log file
	args   []string // more flags of "shoal serve"
	env    []string // more environment variables
	pinned bool     // runs only on the CPU that -server-cpu names
	cancel context.CancelFunc
	done   chan struct{} // closed when the process has ended
	err    error         // the process's exit error; valid once done is closed
	killed bool          // the last process was killed
}

// live is a stream declared in a node's configuration.
type live struct{ name, id string }

func (n *node) publishURL(l live) string { return "rtmp://" + n.rtmp + "/live/" + streamKey(l) }

func (l live) playlist() string { return "/static/streaming-playlists/hls/" + l.id + "/master.m3u8" }

func streamKey(l live) string { return "bench-stream-key-" + l.name }

// nodeTimeout is the timeout for a node to start or stop.
const nodeTimeout = 20 * time.Second

// nodeSpec describes a node to start.
type nodeSpec struct {
	streamCount int
	replay      bool                    // save the streams as replays
	prepare     func(data string) error // fills the data directory; nil for an empty one
	args        []string                // more flags of "shoal serve"
	env         []string                // more environment variables
	unpinned    bool                    // do not confine it to the servers' CPU
}

// launch starts a node in a new directory, and waits until it listens.
func (b *bench) launch(ctx context.Context, s nodeSpec) (*node, error) {
	dir, err := os.MkdirTemp(b.dir, "node-")
	if err != nil {
		return nil, fmt.Errorf("create node directory: %w", err)
	}
	n := &node{dir: dir, data: filepath.Join(dir, "data"), log: filepath.Join(dir, "log"), args: s.args, env: s.env, pinned: !s.unpinned}
	var config strings.Builder
	config.WriteString("lives:\n")
	for i := range s.streamCount {
		l := live{fmt.Sprintf("bench-%d", i), uuid.NewString()}
		n.lives = append(n.lives, l)
		fmt.Fprintf(&config, "  - {name: %s, key: %s, uuid: %s, replay: %v}\n", l.name, streamKey(l), l.id, s.replay)
	}
	if err := os.WriteFile(n.config(), []byte(config.String()), 0o600); err != nil {
		return nil, fmt.Errorf("write a node's configuration: %w", err)
	}
	if err := os.Mkdir(n.data, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	if s.prepare != nil {
		if err := s.prepare(n.data); err != nil {
			return nil, fmt.Errorf("prepare a node: %w", err)
		}
	}
	return n, b.boot(ctx, n)
}

func (n *node) config() string { return filepath.Join(n.dir, "shoal.yaml") }

// boot starts a stopped node on its existing data, and waits until it listens.
func (b *bench) boot(ctx context.Context, n *node) error {
	// Remove any stale addresses file of a killed node.
	if err := listen.RemoveAddresses(n.data); err != nil {
		return err
	}
	args := []string{
		"serve", "--data", n.data, "--http", "127.0.0.1:0", "--rtmp", "127.0.0.1:0",
		"--cluster.listen", "127.0.0.1:0", "--config", n.config(),
	}
	args = append(args, n.args...)
	ctx, n.cancel = context.WithCancel(ctx)
	cmd := b.unpinnedCommand(ctx, b.bin, args...)
	if n.pinned {
		cmd = b.pinnedCommand(ctx, b.bin, args...)
	}
	cmd.Env = append(append(os.Environ(), "SHOAL_ROOT_PASSWORD="+rootPassword), n.env...)
	if err := n.exec(cmd, b); err != nil {
		n.cancel()
		return err
	}
	start := time.Now()
	// The addresses file was removed above, so its earlier content is "".
	if err := n.awaitListening(ctx, "", nodeTimeout); err != nil {
		return errors.Join(err, n.stop(), n.logTail())
	}
	n.startup = time.Since(start)
	return nil
}

// exec starts the process, and a goroutine that waits for the process to exit.
func (n *node) exec(cmd *exec.Cmd, b *bench) error {
	log, err := os.OpenFile(n.log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("write a node's log: %w", err)
	}
	defer log.Close() //nolint:errcheck // the process has its own descriptor
	cmd.Stdout, cmd.Stderr = log, log
	if b.opt.logs {
		cmd.Stdout, cmd.Stderr = b.errOut, b.errOut
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = nodeTimeout
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", cmd.Path, err)
	}
	n.pid, n.killed, n.done = cmd.Process.Pid, false, make(chan struct{})
	go func() {
		defer close(n.done)
		n.err = cmd.Wait()
	}()
	return nil
}

// awaitListening waits until the node's addresses file differs from the given earlier content and
// the node's ports accept connections.
func (n *node) awaitListening(ctx context.Context, before string, limit time.Duration) error {
	start := time.Now()
	var addrs struct{ HTTP, HTTPS, RTMP, Cluster, WebTransport string }
	for {
		text := n.addresses()
		isNew := text != before && json.Unmarshal([]byte(text), &addrs) == nil
		if isNew && acceptsTCP(addrs.HTTP) && acceptsTCP(addrs.RTMP) {
			n.http, n.https, n.rtmp, n.cluster, n.webtransport = addrs.HTTP, addrs.HTTPS, addrs.RTMP, addrs.Cluster, addrs.WebTransport
			return nil
		}
		select {
		case <-n.done:
			return fmt.Errorf("node exited: %w", n.err)
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Millisecond):
		}
		if time.Since(start) > limit {
			return fmt.Errorf("node is not listening after %v", limit)
		}
	}
}

// addresses returns the contents of the node's addresses file, or "" if there is none.
func (n *node) addresses() string {
	b, err := os.ReadFile(filepath.Join(n.data, listen.AddressesFile))
	if err != nil {
		return ""
	}
	return string(b)
}

// acceptsTCP reports whether addr accepts TCP connections.
func acceptsTCP(addr string) bool {
	c, err := net.DialTimeout("tcp", addr, time.Second)
	if err == nil {
		_ = c.Close()
	}
	return err == nil
}

// stop stops the node, killing it after nodeTimeout, and removes its data directory. It is
// idempotent.
func (n *node) stop() error {
	n.cancel()
	<-n.done
	_ = os.RemoveAll(n.data)
	var exit *exec.ExitError
	// A failing exit status is expected, and is no error, if kill ended the process.
	if errors.As(n.err, &exit) && exit.ExitCode() != 0 && !n.killed {
		return fmt.Errorf("node did not shut down cleanly: %w", n.err)
	}
	return nil
}

// kill ends the node with SIGKILL. boot restarts it.
func (n *node) kill() error {
	n.killed = true
	if err := syscall.Kill(n.pid, syscall.SIGKILL); err != nil {
		return fmt.Errorf("kill a node: %w", err)
	}
	<-n.done
	n.cancel()
	return nil
}

// logTail returns the end of the node's log as an error, for joining to another error.
func (n *node) logTail() error {
	const limit = 4 << 10
	b, err := os.ReadFile(n.log)
	if err != nil {
		return fmt.Errorf("read the node's log: %w", err)
	}
	return fmt.Errorf("the node's log ends with:\n%s", b[max(0, len(b)-limit):])
}

// memoryMB returns the node's anonymous memory and its total resident memory, in MB.
func (n *node) memoryMB() (anon, rss float64, err error) {
	m, err := proc.ReadMemory(n.pid)
	return mb(m.Anon), mb(m.RSS), err
}

func mb(bytes int64) float64 { return float64(bytes) / 1e6 }

// withStreams is like withNode, for a node with default settings and the given number of streams.
func (b *bench) withStreams(ctx context.Context, streamCount int, f func(*node) error) error {
	return b.withNode(ctx, nodeSpec{streamCount: streamCount}, f)
}

// withNode starts a new node, runs f, and then stops the node.
func (b *bench) withNode(ctx context.Context, s nodeSpec, f func(*node) error) (err error) {
	n, err := b.launch(ctx, s)
	if err != nil {
		return err
	}
	defer func() {
		// An error from f takes precedence over one from stopping. It gets the node's log attached,
		// unless the benchmark was interrupted.
		stopErr := n.stop()
		if err == nil {
			err = stopErr
		} else if ctx.Err() == nil {
			err = errors.Join(err, n.logTail())
		}
	}()
	return f(n)
}
