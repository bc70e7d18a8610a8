package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strconv"

	"shoal/firmware/board/watchdog"
	"shoal/internal/app"
	"shoal/internal/sys/obs"
	"shoal/relay/volunteer"
)

var relayCommand = command{
	name: "shoal relay", args: "INVITATION", run: relay,
	summary: "Lend this machine's upload to another instance's public streams",
	details: "The instance's administrator creates the invitation under Admin > Reach people at home. With -, it is\n" +
		"read from standard input. A relay stores nothing. It serves a status page and the streams to its\n" +
		"local network at --http (default :8080). Many phones can reach it only if the router\n" +
		"forwards its port.",
	example: "shoal relay INVITATION --upload-limit 20 --map-port",
	flags: []option{
		{"upload-limit", "MBIT", "the most that the relay sends to the Internet, in Mbit/s (default 10)"},
		{"port", "PORT", "the UDP port for viewers on the Internet (default: 8190 with --map-port, otherwise random)"},
		{"map-port", "", "ask the router to forward that port, with NAT-PMP or UPnP"},
	},
}

// relay runs this machine as a volunteer's relay, which forwards another instance's public streams.
func relay(ctx context.Context, c *invocation) error {
	if len(c.args) != 1 {
		return fmt.Errorf("%w: expected one invitation", errUsage)
	}
	settings := volunteer.RelaySettings{Invitation: c.args[0], UploadLimit: volunteer.DefaultUploadLimit}
	if settings.Invitation == "-" {
		text, err := io.ReadAll(io.LimitReader(os.Stdin, 64<<10))
		if err != nil {
			return fmt.Errorf("read the invitation: %w", err)
		}
		settings.Invitation = string(text)
	}
	if text, ok := c.opts["upload-limit"]; ok {
		invalid := fmt.Errorf("%w: --upload-limit must be a number of Mbit/s, such as 20", errUsage)
		mbit, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return invalid
		}
		if !(mbit >= 0) { // also rejects NaN
			return invalid
		}
		// Convert to bit/s. The cap keeps a huge number from overflowing an int64.
		settings.UploadLimit = int64(min(mbit, 1e9) * 1e6)
	}
	if c.opts["map-port"] == "true" {
		settings.MapPort, settings.Port = true, volunteer.DefaultPort
	}
	if text, ok := c.opts["port"]; ok {
		invalid := fmt.Errorf("%w: --port must be a number from 1024 to 65535", errUsage)
		var err error
		settings.Port, err = strconv.Atoi(text)
		if err != nil {
			return invalid
		}
		// Parse checks the range below, but it would accept 0 as "no port given".
		if settings.Port == 0 {
			return invalid
		}
	}
	if _, err := settings.Parse(); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	log, err := obs.NewLogger(c.errOut, c.cfg.Log)
	if err != nil {
		return err
	}
	wd := watchdog.Start(log)
	defer wd.Stop()
	return runRelay(ctx, c, app.RelayOptions{Settings: settings, Log: log}, wd)
}

// relayGCPercent is used instead of gcPercent on a relay. A relay has a small heap, and pion (the
// WebRTC library) copies each packet several times. Collecting garbage as often as a node does
// would therefore take a quarter of its CPU time.
const relayGCPercent = 100

// runRelay builds a relay and runs it until ctx ends or it must restart.
func runRelay(ctx context.Context, c *invocation, o app.RelayOptions, wd *watchdog.Watchdog) error {
	tuneRuntime(c.cfg)
	debug.SetGCPercent(relayGCPercent)
	o.Version = version
	r, err := app.NewRelay(ctx, c.cfg, o)
	if err != nil {
		return err
	}
	limitMbit := float64(o.Settings.UploadLimit) / 1e6
	fmt.Fprintf(c.out, "Relaying at up to %g Mbit/s. Status page: http://%s/\n", limitMbit, displayAddress(r.Addr("http")))
	// Tell systemd that the relay has started. Its liveness check always passes.
	wd.Ready(func(context.Context) error { return nil })
	return r.Run(ctx)
}
