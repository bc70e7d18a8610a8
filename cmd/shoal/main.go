// Command shoal runs and administers a Shoal node. It holds only the command line: the node itself
// is built by package app.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	// Remove the handler after the first signal, so that a second one kills the process.
	context.AfterFunc(ctx, stop)
	os.Exit(run(ctx, os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
}

// run executes a command line and returns the exit status: 0, 1 for a failure, 2 for a usage error.
func run(ctx context.Context, args, environ []string, stdout, stderr io.Writer) int {
	switch {
	case len(args) > 0 && args[0] == "help":
		args = append(slices.Clone(args[1:]), "--help")
	case len(args) > 0 && args[0] == "--version":
		args = []string{"version"}
	}
	// Descend through the groups of subcommands, which have no run function, to the named command.
	c := &root
	for c.run == nil {
		if len(args) == 0 {
			c.printHelp(stderr)
			return 2
		}
		if isHelp(args[0]) || args[0] == "help" {
			c.printHelp(stdout)
			return 0
		}
		name := c.name + " " + args[0]
		i := slices.IndexFunc(c.subcommands, func(sub command) bool { return sub.name == name })
		if i < 0 {
			fmt.Fprintf(stderr, "%s: unknown command %q\nRun \"%[1]s --help\" for usage.\n", c.name, args[0])
			return 2
		}
		c, args = &c.subcommands[i], args[1:]
	}
	return c.execute(ctx, args, environ, stdout, stderr)
}
