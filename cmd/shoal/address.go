package main

import (
	"context"
	"os"

	"shoal/cluster/floating"
)

var addressHelperCommand = command{
	name: "shoal cluster address-helper", run: addressHelper, config: noConfig,
	summary: "Hold the floating IP for an unprivileged node",
	details: "systemd runs this command with the node's connection as standard input and output.",
	example: "shoal cluster address-helper",
}

func addressHelper(ctx context.Context, c *invocation) error {
	done := make(chan error, 1)
	go func() { done <- floating.ServeHelper(os.Stdin, c.out) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		// A read from standard input cannot be interrupted, so return without waiting for
		// ServeHelper. The floating IP needs no cleanup, because it expires unless it is renewed.
		return nil
	}
}
