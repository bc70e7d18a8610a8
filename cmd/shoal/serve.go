package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"syscall"

	"shoal/firmware/board/watchdog"
	"shoal/internal/admin/doctor"
	"shoal/internal/app"
	"shoal/internal/config"
	"shoal/internal/network/listen"
	"shoal/internal/sys/damage"
	"shoal/internal/sys/obs"
	"shoal/relay/volunteer"
)

// gcPercent is half of Go's default, so garbage is collected more often. That is cheap, because
// most of the heap is media without pointers, and a board is shorter of memory than of CPU time.
const gcPercent = 50

// tuneRuntime prepares the process for running a node or a relay.
func tuneRuntime(cfg *config.Config) {
	debug.SetGCPercent(gcPercent)
	cfg.Limits.LimitRuntime()
	relaxTimers()
}

// newNode tunes the Go runtime and builds this process's node.
func newNode(ctx context.Context, cfg *config.Config, o app.Options) (*app.Node, error) {
	tuneRuntime(cfg)
	o.Version, o.SourceURL, o.Doctor = version, sourceURL, doctor.Findings
	o.MeasureCost = doctor.MeasureCost
	cfg.Appliance.UpdateURL = cmp.Or(cfg.Appliance.UpdateURL, updateURL)
	o.UpdateKeyring = updateKeyring(cfg)
	return app.New(ctx, cfg, o)
}

// displayAddress returns the address to show to users. It prefers an address that other machines
// can reach, because the board itself has no browser.
func displayAddress(addr net.Addr) string {
	tcp := addr.(*net.TCPAddr)
	if all := listen.ReachableAddrs(tcp.IP, tcp.Port); len(all) > 0 {
		return all[0]
	}
	return listen.Dialable(addr)
}

// serve runs a node until ctx ends. It runs a volunteer's relay instead if the data directory holds
// relay settings, and a single page if the node's state is damaged beyond repair or it was removed.
func serve(ctx context.Context, c *invocation) error {
	cfg, stdout, stderr := c.cfg, c.out, c.errOut
	log, err := obs.NewLogger(stderr, cfg.Log)
	if err != nil {
		return err
	}
	for _, w := range cfg.Warnings() {
		log.Warn(w)
	}
	wd := watchdog.Start(log)
	defer wd.Stop()
	if settings, err := (&volunteer.Store{Dir: cfg.Data}).Load(); err != nil {
		// Start as a node instead of failing, so that the owner can replace the damaged settings in
		// the admin pages.
		log.Error("ignoring damaged relay settings; starting as a node", "error", err)
	} else if settings != nil {
		return restartIfRequested(log, runRelay(ctx, c, app.RelayOptions{Settings: *settings, UseDataDir: true, Log: log}, wd))
	}
	n, err := newNode(ctx, cfg, app.Options{Log: log, OnProgress: wd.Progress, OnRootCreated: func(http net.Addr, password string) {
		// Keep the password out of the log, which is stored and may be read by others.
		fmt.Fprintf(stdout, "\nCreated the admin account. Log in at http://%s/login\n"+
			"  user      root\n  password  %s\nThe password is shown only once.\n\n",
			displayAddress(http), password)
	}})
	if err != nil && ctx.Err() != nil {
		return nil // stopped during start-up
	}
	if cause, ok := errors.AsType[*damage.Error](err); ok {
		log.Error("cannot repair the node's state; serving the recovery page", "error", err)
		return restartIfRequested(log, runRecovery(ctx, c, cause, log, wd))
	}
	if err == nil {
		wd.Ready(n.CheckLiveness)
		err = n.Run(ctx)
	}
	if errors.Is(err, app.ErrRemoved) {
		err = runRemoved(ctx, cfg, log, wd)
	}
	return restartIfRequested(log, err)
}

// runRemoved serves the page of a removed node until ctx ends or the node has joined again.
func runRemoved(ctx context.Context, cfg *config.Config, log *slog.Logger, wd *watchdog.Watchdog) error {
	wd.Ready(func(context.Context) error { return nil }) // a restart would change nothing
	// Finish starting even if ctx has just ended. Run then stops in order.
	r, err := app.NewRemoved(context.WithoutCancel(ctx), cfg, app.Options{Version: version, Log: log})
	if err != nil {
		return err
	}
	return r.Run(ctx)
}

// runRecovery serves the recovery page until ctx ends or the owner has replaced the damaged state.
func runRecovery(ctx context.Context, c *invocation, cause *damage.Error, log *slog.Logger, wd *watchdog.Watchdog) error {
	r, err := app.NewRecovery(ctx, c.cfg, app.Options{Version: version, Log: log}, cause)
	if err != nil {
		return errors.Join(cause, err)
	}
	// Print the recovery code instead of logging it, because others may read the log.
	fmt.Fprintf(c.out, "\nThis node's data is damaged. Recover it at http://%s/\n  recovery code  %s\n\n",
		displayAddress(r.Addr("http")), r.Code)
	// Always pass the liveness check, because a restart by systemd would not repair the state.
	wd.Ready(func(context.Context) error { return nil })
	return r.Run(ctx)
}

// restartIfRequested starts the program again if err is app.ErrRestart, and otherwise returns err.
func restartIfRequested(log *slog.Logger, err error) error {
	if !errors.Is(err, app.ErrRestart) {
		return err
	}
	log.Info("restarting")
	executable, err := os.Executable()
	if err != nil {
		return fmt.Errorf("restart: %w", err)
	}
	// Exec keeps the PID, so a supervisor does not notice the restart. It returns only if it fails.
	return fmt.Errorf("restart: %w", syscall.Exec(executable, os.Args, os.Environ()))
}
