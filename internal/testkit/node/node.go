package node

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/internal/config"
	"shoal/internal/network/listen"
	"shoal/internal/testkit/assert"
)

const (
	// startTimeout is the start-up timeout. It is generous, because the 300 ms start-up target is
	// checked by a benchmark instead.
	startTimeout = 30 * time.Second
	// stopTimeout is the shutdown timeout. It allows for three components that stop one after
	// another and may take 5 s each.
	stopTimeout = 20 * time.Second
)

// Options configures a node. The zero value is a node without streams.
type Options struct {
	Lives  []string // names of configured streams; see Key and ID
	Replay bool     // save their broadcasts as replays
	Args   []string // more flags of "shoal serve"
	Env    []string // more environment variables, as NAME=value
	Data   string   // existing data directory; empty for a temporary one
	Binary string   // program to run; empty for the result of Binary
	// HTTP is the client for reaching a node on another network; nil means a default client.
	HTTP *http.Client

	invitation string // see StartRelay
}

// Node is one running "shoal serve".
type Node struct {
	HTTP, RTMP  string        // host:port
	Cluster     string        // host:port, UDP
	Data        string        // data directory
	StartupTime time.Duration // time from process start until the addresses file appeared

	tb          testing.TB
	cmd         *exec.Cmd
	log         *log
	http        *http.Client
	lives       map[string]config.Live
	startedAt   time.Time     // when the process was started
	ended       chan struct{} // closed when the process has ended
	err         error         // result of Wait; valid once ended is closed
	exitHandled bool          // the exit has been handled

	mayDropRequests bool
}

// Start runs a node until the test ends, and waits until it listens.
func Start(tb testing.TB, o Options) *Node {
	tb.Helper()
	n := launch(tb, o)
	addrs := n.awaitAddresses(n.startedAt)
	n.HTTP, n.RTMP, n.Cluster = addrs["http"], addrs["rtmp"], addrs["cluster"]
	return n
}

// StartExpectingFailure starts a node that is expected to fail, waits for it to exit and returns
// its output. It fails the test if the node keeps running or exits successfully.
func StartExpectingFailure(tb testing.TB, o Options) (output string) {
	tb.Helper()
	n := launch(tb, o)
	select {
	case <-n.ended:
	case <-time.After(startTimeout):
		tb.Fatalf("the node is still running\n%s", n.log)
	}
	n.exitHandled = true
	if n.err == nil {
		tb.Errorf("the node exited successfully\n%s", n.log)
	}
	n.checkNoPanics()
	return n.Log()
}

// launch starts the process.
func launch(tb testing.TB, o Options) *Node {
	tb.Helper()
	n := &Node{tb: tb, Data: o.Data, log: newLog(), lives: map[string]config.Live{}, ended: make(chan struct{}), http: o.HTTP}
	if n.http == nil {
		n.http = &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 4}}
	}
	if n.Data == "" {
		n.Data = tb.TempDir()
	}
	if o.Binary == "" {
		o.Binary = Binary(tb)
		// Pages play HLS unless a test turns on another transport.
		o.Args = append([]string{"--moq.max-connections", "0"}, o.Args...)
	}
	args := []string{
		"serve", "--data", n.Data, "--http", "127.0.0.1:0", "--rtmp", "127.0.0.1:0",
		"--cluster.listen", "127.0.0.1:0", "--config", n.configure(o.Lives, o.Replay),
	}
	if o.invitation != "" {
		args = []string{"relay", o.invitation, "--data", n.Data, "--http", "127.0.0.1:0"}
	}
	n.cmd = exec.Command(o.Binary, append(args, o.Args...)...)
	// Keep the caller's SHOAL_ variables from configuring the node.
	n.cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "SHOAL_") })
	n.cmd.Env = append(n.cmd.Env, "SHOAL_ROOT_PASSWORD="+RootPassword)
	n.cmd.Env = append(n.cmd.Env, o.Env...)
	n.cmd.Stdout, n.cmd.Stderr = n.log, n.log
	// Remove any stale addresses file of a killed node.
	assert.NoError(tb, listen.RemoveAddresses(n.Data))
	n.startedAt = time.Now()
	if err := n.startProcess(); err != nil {
		tb.Fatalf("start a node: %v", err)
	}
	tb.Cleanup(n.finish)
	return n
}

// configure writes a configuration file with the named streams and returns its path.
func (n *Node) configure(names []string, replay bool) string {
	n.tb.Helper()
	var text strings.Builder
	if len(names) > 0 {
		text.WriteString("lives:\n")
	}
	var c config.Config
	for _, name := range names {
		c.Lives = append(c.Lives, config.Live{Name: name, Key: config.Secret("the-secret-of-" + name)})
	}
	c.AssignStreamIDs(uuid.Nil)
	for _, l := range c.Lives {
		n.lives[l.Name] = l
		fmt.Fprintf(&text, "  - {name: %s, key: %s, uuid: %s, replay: %v}\n", l.Name, string(l.Key), l.UUID, replay)
	}
	path := filepath.Join(n.tb.TempDir(), "shoal.yaml")
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		n.tb.Fatalf("write the node's configuration: %v", err)
	}
	return path
}

// awaitAddresses waits for the node's addresses file and returns its addresses by listener name.
func (n *Node) awaitAddresses(began time.Time) map[string]string {
	n.tb.Helper()
	ticker := time.NewTicker(2 * time.Millisecond)
	defer ticker.Stop()
	deadline := time.After(startTimeout)
	for {
		if text, err := os.ReadFile(filepath.Join(n.Data, listen.AddressesFile)); err == nil {
			n.StartupTime = time.Since(began)
			var addrs map[string]string
			if err := json.Unmarshal(text, &addrs); err != nil {
				n.tb.Fatalf("%s: %v", listen.AddressesFile, err)
			}
			return addrs
		}
		select {
		case <-ticker.C:
		case <-n.ended:
			n.tb.Fatalf("the node exited during start-up: %v\n%s", n.err, n.log)
		case <-deadline:
			n.tb.Fatalf("the node did not listen within %v\n%s", startTimeout, n.log)
		}
	}
}

// Signal sends a signal to the node's process.
func (n *Node) Signal(s os.Signal) {
	n.tb.Helper()
	if err := n.cmd.Process.Signal(s); err != nil {
		n.tb.Fatalf("signal the node: %v", err)
	}
}

// AllowDroppedRequests makes Stop accept a failure to finish HTTP requests in time. Tests of
// earlier releases need it. In those releases, a write that coincides with a change of leader can
// wait ten seconds for its outcome. They exit with status 1 if a request is still running five
// seconds after SIGTERM.
func (n *Node) AllowDroppedRequests() { n.mayDropRequests = true }

// Stop sends SIGTERM and checks that the node exits within stopTimeout, with status 0, and removes
// its addresses file. It returns how long that took.
func (n *Node) Stop() time.Duration {
	n.tb.Helper()
	n.exitHandled = true
	began := time.Now()
	_ = n.cmd.Process.Signal(syscall.SIGTERM) // an earlier exit is checked below
	select {
	case <-n.ended:
	case <-time.After(stopTimeout):
		_ = n.cmd.Process.Signal(syscall.SIGQUIT) // dump the goroutine stacks
		<-n.ended
		n.tb.Fatalf("the node did not end within %v of SIGTERM\n%s", stopTimeout, n.log)
	}
	took := time.Since(began)
	isExcused := n.mayDropRequests && strings.Contains(n.Log(), "shoal: stop http: wait for HTTP requests")
	if n.err != nil && !isExcused {
		n.tb.Errorf("the node ended with %v\n%s", n.err, n.log)
	}
	if _, err := os.Stat(filepath.Join(n.Data, listen.AddressesFile)); !os.IsNotExist(err) {
		n.tb.Errorf("%s is still there after the node has ended", listen.AddressesFile)
	}
	n.checkNoPanics()
	return took
}

// Kill ends the node with SIGKILL.
func (n *Node) Kill() {
	n.exitHandled = true
	_ = n.cmd.Process.Kill()
	<-n.ended
	n.checkNoPanics()
}

// finish stops the node if the test has not already stopped it.
func (n *Node) finish() {
	n.tb.Helper()
	defer n.http.CloseIdleConnections()
	if n.tb.Failed() {
		n.logWarnings()
	}
	if n.exitHandled {
		return
	}
	_ = n.cmd.Process.Signal(syscall.SIGCONT) // a suspended process would not handle SIGTERM
	n.Stop()
}

// checkNoPanics checks the log for panics (including recovered panics), data races and fatal
// errors.
func (n *Node) checkNoPanics() {
	n.tb.Helper()
	text := n.log.String()
	for _, marker := range []string{"panic", "DATA RACE", "fatal error"} {
		if strings.Contains(text, marker) {
			n.tb.Errorf("the node's log contains a %s\n%s", marker, text)
			return
		}
	}
}

// URL returns the URL of a path on the node.
func (n *Node) URL(path string) string { return "http://" + n.HTTP + path }

// PublishURL returns a stream's RTMP URL, including its key.
func (n *Node) PublishURL(name string) string { return n.Server() + "/" + n.Key(name) }

// Server returns the RTMP URL without a key.
func (n *Node) Server() string { return "rtmp://" + n.RTMP + "/live" }

// Key returns a stream's key.
func (n *Node) Key(name string) string { return string(n.live(name).Key) }

// ID returns a stream's UUID.
func (n *Node) ID(name string) string { return string(n.live(name).ID()) }

func (n *Node) live(name string) config.Live {
	n.tb.Helper()
	l, ok := n.lives[name]
	if !ok {
		n.tb.Fatalf("the node has no live %q", name)
	}
	return l
}

// HLS returns the URL of a stream's file, such as "master.m3u8" or "main.m3u8".
func (n *Node) HLS(name, file string) string {
	return n.URL("/static/streaming-playlists/hls/" + n.ID(name) + "/" + file)
}

// AwaitFile waits until a stream's file is available, and returns it.
func (n *Node) AwaitFile(ctx context.Context, name, file string) ([]byte, error) {
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for {
		status, body, err := n.Get(ctx, n.HLS(name, file))
		if err == nil && status == http.StatusOK {
			return body, nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for %s of %s (status %d): %w", file, name, status, ctx.Err())
		case <-n.ended:
			return nil, fmt.Errorf("wait for %s of %s: the node has ended: %w", file, name, n.err)
		}
	}
}
