package main

import (
	"context"
	"flag"
	"log/slog"
	"os"
	"path/filepath"

	"shoal/firmware/board"
	"shoal/firmware/helper"
)

// boardService handles the node's calls for sensors, power, logs and the clock. It also starts two
// loops. One saves the current time periodically, so that restoreClock can use it at the next boot.
// The other saves the latest warnings to a file.
func boardService(*flag.FlagSet) func(*server) error {
	return func(s *server) error {
		clock := newClock(s.stateDir, s.run, s.log)
		machine := board.Machine{Root: os.DirFS("/"), Synchronized: board.ClockSynchronized}
		warnings := &board.SavedLog{File: filepath.Join(s.stateDir, "warnings.log"), Run: s.run, Log: s.log}
		board.Service{Machine: machine, Clock: clock, Run: s.run, Log: s.log, SavedLogFile: warnings.File}.Register(s.mux)
		s.start(clock.Keep)
		s.start(warnings.Keep)
		return nil
	}
}

// restoreClock sets the clock to the last known time. It runs early in each boot.
func restoreClock(ctx context.Context, log *slog.Logger, args []string) error {
	flags := flag.NewFlagSet("shoal-helper restore-clock", flag.ExitOnError)
	stateDir := flags.String("state", defaultStateDir, "directory for persistent state")
	_ = flags.Parse(args) // exits on an error
	return newClock(*stateDir, helper.Run, log).Restore(ctx)
}

func newClock(stateDir string, run helper.Runner, log *slog.Logger) *board.Clock {
	return &board.Clock{File: filepath.Join(stateDir, "clock"), Run: run, Synchronized: board.ClockSynchronized, Log: log}
}
