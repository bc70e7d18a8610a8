package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"syscall"
	"time"

	"shoal/internal/app"
	"shoal/internal/config"
	"shoal/internal/network/listen"
	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/obs"
	"shoal/internal/sys/retry"
)

// These are the names of the demo's streams. The first plays the embedded clip, and the second
// waits for the user's encoder.
const (
	demoStream = "demo"
	userStream = "yours"
)

// demo runs a temporary node with a sample stream until ctx ends, and then deletes its data.
func demo(ctx context.Context, c *invocation) error {
	cfg, stdout, stderr := c.cfg, c.out, c.errOut
	// Log only problems, so that the demo's instructions stand out.
	if cfg.Log == obs.DefaultLogConfig() {
		cfg.Log.Level = "warn"
	}
	log, err := obs.NewLogger(stderr, cfg.Log)
	if err != nil {
		return err
	}
	tempDir, err := os.MkdirTemp("", "shoal-demo-")
	if err != nil {
		return fmt.Errorf("create demo directory: %w", err)
	}
	defer os.RemoveAll(tempDir)
	cfg.Data = tempDir
	host, _, _ := net.SplitHostPort(cfg.HTTP)
	// Use free ports for the optional listeners, unless the user has configured them.
	listeners := map[string]*string{
		"rtsp": &cfg.RTSP, "webtransport": &cfg.WebTransport, "icecast": &cfg.Icecast, "srt": &cfg.SRT, "webrtc": &cfg.WebRTC,
	}
	for key, address := range listeners {
		if !cfg.IsSet(key) {
			*address = net.JoinHostPort(host, "0")
		}
	}
	keys := map[string]string{}
	for _, name := range []string{demoStream, userStream} {
		keys[name] = rand.Text()
		cfg.Lives = append(cfg.Lives, config.Live{Name: name, Key: config.Secret(keys[name])})
	}
	if err := cfg.Validate(); err != nil {
		return fmt.Errorf("set up the demo: %w", err)
	}
	password := ""
	node, err := demoNode(ctx, cfg, app.Options{Log: log, DemoStream: userStream, OnRootCreated: func(_ net.Addr, generated string) { password = generated }})
	if err != nil {
		return err
	}
	if err := node.EnableSharing(ctx); err != nil {
		node.Close()
		return err
	}
	clip, err := encoder.Demo()
	if err != nil {
		node.Close()
		return fmt.Errorf("load the demo clip: %w", err)
	}
	server := "rtmp://" + listen.Dialable(node.Addr("rtmp")) + "/live"
	publisher := &encoder.Publisher{URL: server + "/" + keys[demoStream], Source: clip.Loop()}
	publisher.Accepted = func() { printURLs(stdout, node, server, keys[userStream], password) }

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	published := make(chan error, 1)
	go func() { published <- keepPublishing(ctx, publisher, log) }()
	err = node.Run(ctx)
	cancel()
	return errors.Join(err, <-published)
}

// demoNode creates the node. If a default port is in use, it falls back to a free port, so that the
// demo always starts.
func demoNode(ctx context.Context, cfg *config.Config, o app.Options) (*app.Node, error) {
	defaults := config.Default()
	for {
		n, err := newNode(ctx, cfg, o)
		if !errors.Is(err, syscall.EADDRINUSE) {
			return n, err
		}
		switch {
		case cfg.HTTP == defaults.HTTP && addressInUse(cfg.HTTP):
			cfg.HTTP = ":0"
		case cfg.RTMP == defaults.RTMP && addressInUse(cfg.RTMP):
			cfg.RTMP = ":0"
		case cfg.Cluster.Listen == defaults.Cluster.Listen:
			cfg.Cluster.Listen = "" // a demo needs no cluster
		default:
			return nil, err
		}
	}
}

func addressInUse(address string) bool {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return true
	}
	_ = l.Close()
	return false
}

// keepPublishing publishes the clip until ctx ends, reconnecting a second after each failure.
func keepPublishing(ctx context.Context, p *encoder.Publisher, log *slog.Logger) error {
	for {
		err := p.Run(ctx)
		if ctx.Err() != nil {
			return nil
		}
		log.Warn("demo encoder disconnected; reconnecting", "error", err)
		if retry.Sleep(ctx, time.Second) != nil {
			return nil
		}
	}
}

// printURLs prints the URLs for watching and publishing.
func printURLs(w io.Writer, n *app.Node, server, key, password string) {
	httpAddr := n.Addr("http")
	fmt.Fprintf(w, "\nDemo stream:   http://%s/w/%s\n", listen.Dialable(httpAddr), demoStream)
	if lanAddress := displayAddress(httpAddr); lanAddress != listen.Dialable(httpAddr) {
		fmt.Fprintf(w, "From a phone:  http://%s/w/%s\n", lanAddress, demoStream)
	}
	fmt.Fprintf(w, "\nYour own encoder (OBS: Settings > Stream > Service \"Custom\"):\n  Server      %s\n  Stream key  %s\n  Watch at    http://%s/w/%s\n",
		server, key, listen.Dialable(httpAddr), userStream)
	fmt.Fprintf(w, "\nStudio:        http://%s/login\n  User        root\n  Password    %s\n\nPress Ctrl-C to stop the demo.\n", listen.Dialable(httpAddr), password)
}
