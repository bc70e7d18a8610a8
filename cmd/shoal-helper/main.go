// Command shoal-helper performs the appliance's root operations, so that the node itself can run
// without privileges. It is part of the appliance image only.
package main

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
)

// commands are the subcommands by name. Each parses its own flags.
var commands = map[string]func(ctx context.Context, log *slog.Logger, args []string) error{
	"mount-disk":    mountDisk,
	"provision":     provisionBoot,
	"restore-clock": restoreClock,
	"serve":         serve,
}

func main() {
	if len(os.Args) < 2 || commands[os.Args[1]] == nil {
		fmt.Fprintf(os.Stderr, "usage: shoal-helper %s [flags]\n", strings.Join(slices.Sorted(maps.Keys(commands)), "|"))
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := commands[os.Args[1]](ctx, slog.New(slog.NewTextHandler(os.Stderr, nil)), os.Args[2:])
	stop()
	if err != nil {
		fmt.Fprintf(os.Stderr, "shoal-helper %s: %v\n", os.Args[1], err)
		os.Exit(1)
	}
}
