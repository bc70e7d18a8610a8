package main

import (
	"context"
	"fmt"
	"os"
)

// installedConfig is the file that the systemd service reads. Tests replace it.
var installedConfig = "/etc/shoal/shoal.yaml"

// configCheck prints any warnings and a success message. It validates nothing itself, because an
// invalid configuration fails before any command runs.
func configCheck(_ context.Context, c *invocation) error {
	for _, w := range c.cfg.Warnings() {
		fmt.Fprintln(c.errOut, "warning:", w)
	}
	report := "No configuration file was read. The defaults, environment variables and flags are valid."
	if file := c.cfg.File(); file != "" {
		report = file + ": configuration is valid"
	} else if _, err := os.Stat(installedConfig); err == nil {
		report += "\nTo check the installed file, run: shoal config check --config " + installedConfig
	}
	_, err := fmt.Fprintln(c.out, report)
	return err
}

func configPrint(_ context.Context, c *invocation) error { return c.cfg.Print(c.out) }
