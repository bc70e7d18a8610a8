package main

import (
	"context"
	"os"
	"time"

	"shoal/internal/admin/doctor"
	"shoal/internal/admin/netconfig"
)

var doctorCommand = command{
	name: "shoal doctor", run: runDoctor, config: wholeConfig, useInstalledConfig: true,
	summary: "Check this machine and suggest fixes",
	details: "Checks ports, clock, DNS, certificates, disk, UDP buffers, BBR, ffmpeg, the sandbox and power.\n" +
		"Without --config or --data, it reads " + installedConfig + " if that exists.",
	example: "shoal doctor --capacity",
	flags:   []option{{"capacity", "", "instead, load the CPU for two minutes to see how many viewers it can serve"}},
}

// runDoctor checks this machine, or with --capacity measures how many viewers it can serve.
func runDoctor(ctx context.Context, c *invocation) error {
	// Network settings that were confirmed in the admin pages are stored apart from the
	// configuration. Add them, so that the checks see what the node uses.
	cfg := netconfig.ConfirmedConfig(c.cfg)
	if c.opts["capacity"] != "true" {
		return doctor.Run(ctx, c.out, cfg)
	}
	executable, err := os.Executable()
	if err != nil {
		return err
	}
	// The test doubles its audience up to MaxViewers, and measures each audience for one Step.
	test := doctor.CapacityTest{Program: executable, MaxViewers: 800, Step: 10 * time.Second, HTTPS: cfg.HTTPS != ""}
	return test.Run(ctx, c.out)
}
