package board

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"regexp"
	"time"

	"shoal/firmware/helper"
)

// Names of the helper calls that Service answers.
const (
	CallReport   = "board/report"   // returns a Report
	CallReboot   = "board/reboot"   // returns once the reboot is queued
	CallShutdown = "board/shutdown" // returns once the shutdown is queued
	CallLogs     = "board/logs"     // streams at most MaxLogBytes of text
	CallSetClock = "board/clock"    // takes Unix milliseconds
)

// CodeSynchronized is the error code of CallSetClock while a time service controls the clock.
const CodeSynchronized = "clock_synchronized"

// MaxLogBytes limits the reply to CallLogs. The newest lines are kept.
const MaxLogBytes = 4 << 20

// Service performs the board's privileged operations in shoal-helper.
type Service struct {
	Machine Machine
	Clock   *Clock
	Run     helper.Runner
	Log     *slog.Logger
	// SavedLogFile is the file of a SavedLog. It is optional.
	SavedLogFile string
}

// Register adds the service's calls to mux.
func (s Service) Register(mux *http.ServeMux) {
	helper.Handle(mux, CallReport, func(context.Context, struct{}) (Report, error) {
		return s.Machine.Report(), nil
	})
	helper.Handle(mux, CallReboot, s.power("reboot"))
	helper.Handle(mux, CallShutdown, s.power("poweroff"))
	helper.Handle(mux, CallSetClock, func(ctx context.Context, unixMilli int64) (struct{}, error) {
		return struct{}{}, s.Clock.Set(ctx, time.UnixMilli(unixMilli))
	})
	helper.HandleStream(mux, CallLogs, s.logs)
}

// power returns a handler that runs the given systemctl verb, such as "reboot".
func (s Service) power(verb string) func(context.Context, struct{}) (struct{}, error) {
	return func(ctx context.Context, _ struct{}) (struct{}, error) {
		s.Log.Info("power action requested", "action", verb)
		// The shutdown stops the node, which cancels ctx, possibly before systemctl has exited.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		_, err := s.Run(ctx, "systemctl", "--no-block", verb)
		return struct{}{}, err
	}
}

// generatedPassword matches the line in which "shoal serve" prints the generated password of the
// admin account.
var generatedPassword = regexp.MustCompile(`(?m)(\]: +password  )\S+$`)

// logs writes the saved warnings and the end of the system journal to w, with the generated admin
// password redacted.
func (s Service) logs(ctx context.Context, _ io.Reader, w io.Writer) error {
	out, err := s.Run(ctx, "journalctl", "--no-pager", "--quiet", "--utc", "--output=short-iso-precise", "--lines=20000")
	if err != nil {
		return fmt.Errorf("read the journal: %w", err)
	}
	out = generatedPassword.ReplaceAll(out, []byte("${1}[redacted]"))
	saved, _ := os.ReadFile(s.SavedLogFile) // the journal is useful without it
	if len(saved) > 0 {
		saved = fmt.Appendf(nil, "-- Last warnings and errors, including earlier boots --\n%s\n-- This boot --\n", saved)
	}
	// Keep the end of the journal, and drop its first line, which the cut has left incomplete.
	if room := max(0, MaxLogBytes-len(saved)); len(out) > room {
		_, out, _ = bytes.Cut(out[len(out)-room:], []byte("\n"))
	}
	_, err = w.Write(append(saved, out...))
	return err
}
