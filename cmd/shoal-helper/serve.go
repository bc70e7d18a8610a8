package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"golang.org/x/sync/errgroup"

	"shoal/firmware/helper"
)

const defaultStateDir = "/data/system"

// A service is one part of "shoal-helper serve". It defines its flags, and returns a function that
// runs after the flags are parsed. That function registers handlers on s.mux and background loops
// with s.start.
type service func(flags *flag.FlagSet) (attach func(s *server) error)

// services are the parts of "shoal-helper serve".
var services = []service{
	boardService,
	networkService,
	updateService,
}

// server holds what the services share.
type server struct {
	mux      *http.ServeMux
	run      helper.Runner
	log      *slog.Logger
	stateDir string // persistent, and readable only by root
	loops    []func(context.Context) error
}

// start registers a loop that runs until its context ends. A loop may return nil early. An error
// ends the process, which systemd then restarts.
func (s *server) start(loop func(context.Context) error) { s.loops = append(s.loops, loop) }

// serve answers the node's calls until ctx ends.
func serve(ctx context.Context, log *slog.Logger, args []string) error {
	s := &server{mux: http.NewServeMux(), run: helper.Run, log: log}
	flags := flag.NewFlagSet("shoal-helper serve", flag.ExitOnError)
	socket := flags.String("socket", helper.DefaultSocket, "Unix socket to listen on")
	group := flags.String("group", "shoal", "group that may connect to the socket")
	flags.StringVar(&s.stateDir, "state", defaultStateDir, "directory for persistent state")
	var attachers []func(*server) error
	for _, define := range services {
		attachers = append(attachers, define(flags))
	}
	_ = flags.Parse(args) // exits on an error
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	if err := createSocketDir(filepath.Dir(*socket), *group); err != nil {
		return fmt.Errorf("create socket directory: %w", err)
	}
	for _, attach := range attachers {
		if err := attach(s); err != nil {
			return err
		}
	}
	s.start(func(ctx context.Context) error { return helper.Serve(ctx, *socket, s.mux) })
	g, ctx := errgroup.WithContext(ctx)
	for _, loop := range s.loops {
		g.Go(func() error { return loop(ctx) })
	}
	err := g.Wait()
	if errors.Is(err, context.Canceled) {
		return nil // a normal shutdown
	}
	return err
}

// createSocketDir creates a directory that the group can enter but not modify.
func createSocketDir(dir, group string) error {
	g, err := user.LookupGroup(group)
	if err != nil {
		return err
	}
	gid, err := strconv.Atoi(g.Gid)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	return os.Chown(dir, -1, gid) // -1 leaves the owner unchanged
}
