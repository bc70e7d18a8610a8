// Package demo runs "shoal demo": a small event on one temporary node, or on a cluster of nodes in
// one process.
//
// The nodes are ordinary ones. The demo sets the event up through their API, and sends its media,
// captions and track titles as an encoder, a typist and radio software would.
package demo

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"

	"github.com/google/uuid"

	"shoal/federation/rest"
	"shoal/internal/app"
	"shoal/internal/catalog"
	"shoal/internal/config"
	"shoal/internal/media"
)

// Options configures a demo. All fields are required.
type Options struct {
	// Config configures the first node. The others use the same settings with free ports.
	Config *config.Config
	// Nodes is 1, 3 or 5: the sizes of a cluster in which every node votes.
	Nodes int
	Log   *slog.Logger
	// NewNode builds a node, like app.New.
	NewNode func(context.Context, *config.Config, app.Options) (*app.Node, error)
	// OnReady is called once, when the event is live.
	OnReady func(Access)
}

// Access holds what a visitor needs to use the demo.
type Access struct {
	HTTP, RTMP net.Addr // of the first node
	// Secret logs a browser in as root if it opens /demo/start#SECRET or /demo/studio#SECRET.
	Secret string
	// Password is that of root, or "" if the configuration sets it.
	Password string
	// StreamKey publishes to /w/yours.
	StreamKey string
	// Directory holds the data until the demo ends.
	Directory string
}

// demo is a running demo.
type demo struct {
	opts     Options
	secret   string
	password string

	stage, yours, radio catalog.Declared
	stageSource         atomic.Pointer[source] // nil until the main stage is live

	nodes   []*node
	ready   atomic.Bool // the event is live
	stopMu  sync.Mutex  // makes checking the other nodes and stopping one a single step
	workers sync.WaitGroup
	fail    context.CancelCauseFunc
}

// Run runs a demo until ctx ends, and then deletes its data.
func Run(ctx context.Context, o Options) error {
	dir, err := createDirectory(o.Config)
	if err != nil {
		return fmt.Errorf("create demo directory: %w", err)
	}
	defer os.RemoveAll(dir)

	running, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	d := &demo{
		opts:     o,
		secret:   rand.Text(),
		password: cmp.Or(string(o.Config.RootPassword), rand.Text()),
		stage:    newStream("demo", "Main stage"),
		yours:    newStream("yours", "Your stream"),
		radio:    newStream("radio", "Shoal Radio"),
		fail:     fail,
	}
	d.radio.SaveReplay = false
	if err := d.start(running, dir); err != nil {
		fail(err)
	}
	d.workers.Wait()
	if ctx.Err() != nil {
		return nil // the user has stopped the demo
	}
	return context.Cause(running)
}

// createDirectory creates a temporary directory, inside the data directory if one is configured.
// Whatever else that directory holds is neither read nor deleted.
func createDirectory(cfg *config.Config) (string, error) {
	parent := os.TempDir()
	if cfg.IsSet("data") {
		parent = cfg.Data
	}
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return "", err
	}
	return os.MkdirTemp(parent, "shoal-demo-")
}

func newStream(name, title string) catalog.Declared {
	return catalog.Declared{
		UUID:       uuid.NewString(),
		Name:       name,
		Title:      title,
		Key:        rand.Text(),
		Permanent:  true,
		SaveReplay: true,
	}
}

// start starts the nodes and the event. They run until ctx ends.
func (d *demo) start(ctx context.Context, dir string) error {
	for i := range d.opts.Nodes {
		cfg, err := d.nodeConfig(dir, i)
		if err != nil {
			return fmt.Errorf("configure the demo: %w", err)
		}
		d.nodes = append(d.nodes, &node{cfg: cfg, resume: make(chan struct{}, 1)})
	}
	// The printed links lead to the first node, so another node answers there while it is stopped.
	d.nodes[0].takeOver = d.takeOver
	handler := d.handler()
	for i, n := range d.nodes {
		hooks := &app.Demo{
			Encoder:    rest.Encoder{Live: media.LiveID(d.yours.UUID), Key: d.yours.Key},
			Handler:    handler,
			Loops:      []media.LiveID{media.LiveID(d.stage.UUID), media.LiveID(d.radio.UUID)},
			SkipDoctor: i > 0, // the nodes share one machine, so only the first reports its faults
		}
		build := func(cfg *config.Config) (*app.Node, error) {
			return d.opts.NewNode(ctx, cfg, app.Options{Log: d.opts.Log, Demo: hooks})
		}
		// If any node fails, end the whole demo with that node's error.
		d.workers.Go(func() { d.fail(n.run(ctx, build)) })
	}
	first, err := d.openEvent(ctx)
	if err != nil {
		return fmt.Errorf("set up the demo: %w", err)
	}
	access := Access{
		HTTP:      first.Addr("http"),
		RTMP:      first.Addr("rtmp"),
		Secret:    d.secret,
		StreamKey: d.yours.Key,
		Directory: dir,
	}
	if d.opts.Config.RootPassword == "" {
		access.Password = d.password
	}
	d.ready.Store(true)
	d.opts.OnReady(access)
	return nil
}
