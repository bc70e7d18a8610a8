package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime/debug"
	"syscall"

	"shoal/firmware/board/watchdog"
	"shoal/internal/app"
	"shoal/internal/config"
	"shoal/internal/network/listen"
	"shoal/internal/sys/obs"
)

// gcPercent makes the collector work at half of Go's default growth: most of the heap is media without pointers, which
// costs it nothing to mark, and a board's memory is scarcer than the little CPU.
const gcPercent = 50

// newNode builds the one node of this process.
func newNode(ctx context.Context, cfg *config.Config, o app.Options) (*app.Node, error) {
	debug.SetGCPercent(gcPercent)
	cfg.Limits.LimitRuntime()
	o.Version, o.SourceURL = version, sourceURL
	cfg.Appliance.UpdateURL = cmp.Or(cfg.Appliance.UpdateURL, updateURL)
	return app.New(ctx, cfg, o)
}

// door is where people reach a listener: a board has no browser of its own, so that the loopback address is the last resort.
func door(at net.Addr) string {
	tcp := at.(*net.TCPAddr)
	if all := listen.Reachable(tcp.IP, tcp.Port); len(all) > 0 {
		return all[0]
	}
	return listen.Usable(at)
}

// serve runs a node until ctx ends.
func serve(ctx context.Context, c *call) error {
	cfg, stdout, stderr := c.cfg, c.out, c.errOut
	log, err := obs.NewLogger(stderr, cfg.Log)
	if err != nil {
		return err
	}
	for _, w := range cfg.Warnings() {
		log.Warn(w)
	}
	dog := watchdog.Start(log)
	defer dog.Stop()
	n, err := newNode(ctx, cfg, app.Options{Log: log, OnProgress: dog.Progress, OnRootCreated: func(http net.Addr, password string) {
		// Not in the log, which others may read and which is kept.
		fmt.Fprintf(stdout, "\nCreated the admin account. Log in at http://%s/login\n  user      root\n  password  %s\nThe password is shown only once.\n\n",
			door(http), password)
	}})
	if err != nil && ctx.Err() != nil {
		return nil // it was stopped while it started
	}
	if err != nil {
		return err
	}
	dog.Ready(n.CheckLiveness)
	if err = n.Run(ctx); !errors.Is(err, app.ErrRestart) {
		return err
	}
	log.Info("restarting")
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("restart: %w", err)
	}
	// The same process, so that whoever watches over it need not know.
	return fmt.Errorf("restart: %w", syscall.Exec(self, os.Args, os.Environ()))
}
