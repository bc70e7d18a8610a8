// Package apptest runs a real node inside a test process.
package apptest

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"syscall"
	"testing"
	"time"

	"shoal/internal/app"
	"shoal/internal/config"
	"shoal/internal/sys/damage"
)

// RootPassword is the password of the user root on nodes configured by Config.
const RootPassword = "correct horse battery"

// Config returns the configuration of a standalone node with a temporary data directory and free
// loopback ports. Its password hashes are weak, which saves a quarter of the tests' CPU time. The
// flags are those of shoal serve, and override these defaults.
func Config(tb testing.TB, flags ...string) *config.Config {
	tb.Helper()
	defaults := []string{"--data", tb.TempDir(), "--http", "127.0.0.1:0", "--rtmp", "127.0.0.1:0", "--cluster.listen="}
	cfg, _, err := config.Load(append(defaults, flags...), []string{"SHOAL_ROOT_PASSWORD=" + RootPassword})
	if err != nil {
		tb.Fatal(err)
	}
	cfg.Auth.WeakHashes = true
	return cfg
}

// Node is a running node. As under shoal serve, it is restarted on request and keeps its ports. The
// embedded *app.Node belongs to the first run, and is not replaced on a restart. It is nil if the
// node had been removed from its cluster by then.
type Node struct {
	*app.Node
	URL string // http://host:port
	// Stop stops the node and waits for it. It also runs when the test ends.
	Stop func()
}

// Start runs a node that logs to the test's output, and returns once it serves requests.
func Start(tb testing.TB, cfg *config.Config) *Node {
	tb.Helper()
	return StartWithClock(tb, cfg, time.Now)
}

// StartWithClock is like Start, but the node calls the given function instead of reading the
// system's wall clock.
func StartWithClock(tb testing.TB, cfg *config.Config, now func() time.Time) *Node {
	tb.Helper()
	return StartWithOptions(tb, cfg, app.Options{Now: now})
}

// StartWithOptions is like Start, but takes the node's options. It overrides o.Log.
func StartWithOptions(tb testing.TB, cfg *config.Config, o app.Options) *Node {
	tb.Helper()
	o.Version, o.Log = cmp.Or(o.Version, "test"), slog.New(slog.NewTextHandler(tb.Output(), nil))
	node, err := newNode(tb.Context(), cfg, o)
	if err != nil {
		tb.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- run(ctx, node, cfg, o) }()
	n := &Node{URL: "http://" + node.Addr("http").String()}
	n.Node, _ = node.(*app.Node)
	n.Stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			tb.Errorf("run node: %v", err)
		}
	})
	tb.Cleanup(n.Stop)
	// The socket already listens, so this request waits until the node accepts it.
	res, err := http.Head(n.URL + "/healthz")
	if err != nil {
		tb.Fatal(err)
	}
	_ = res.Body.Close()
	return n
}

// StartRecovery serves the recovery page of a damaged node until the test ends, and runs the node
// once it is recovered. It returns the page's URL and the recovery code.
func StartRecovery(tb testing.TB, cfg *config.Config, cause *damage.Error) (url, code string) {
	tb.Helper()
	o := app.Options{Version: "test", Log: slog.New(slog.NewTextHandler(tb.Output(), nil))}
	page, err := app.NewRecovery(tb.Context(), cfg, o, cause)
	if err != nil {
		tb.Fatal(err)
	}
	var running sync.WaitGroup
	tb.Cleanup(running.Wait)
	running.Go(func() {
		if err := run(tb.Context(), page, cfg, o); err != nil {
			tb.Errorf("run node: %v", err)
		}
	})
	return "http://" + page.Addr("http").String(), page.Code
}

// runner is an *app.Node, or what runs instead of one.
type runner interface {
	Run(context.Context) error
	Addr(name string) net.Addr
}

// run runs a node until ctx ends, and rebuilds it whenever it requests a restart or is removed.
func run(ctx context.Context, node runner, cfg *config.Config, o app.Options) error {
	for {
		err := node.Run(ctx)
		if !errors.Is(err, app.ErrRestart) && !errors.Is(err, app.ErrRemoved) {
			return err // nil after an orderly stop
		}
		// Finish building the node even if ctx has just ended. Its Run then stops it in order.
		if node, err = newNode(context.WithoutCancel(ctx), cfg, o); err != nil {
			return err
		}
	}
}

// newNode is like app.New, but waits for the ports of a node that has just stopped. While another test
// starts a program, the child process holds copies of all sockets until its exec.
func newNode(ctx context.Context, cfg *config.Config, o app.Options) (node runner, err error) {
	const maxAttempts, retryDelay = 10, 200 * time.Millisecond
	for attempt := 1; ; attempt++ {
		node, err = app.New(ctx, cfg, o)
		if errors.Is(err, app.ErrRemoved) {
			node, err = app.NewRemoved(ctx, cfg, o)
		}
		if !errors.Is(err, syscall.EADDRINUSE) || attempt == maxAttempts {
			return node, err
		}
		o.Log.Warn("waiting for a port", "error", err)
		time.Sleep(retryDelay)
	}
}
