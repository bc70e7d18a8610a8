package ffmpeg

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/testenv"
)

var box = sandbox.New(slog.New(slog.DiscardHandler))

func TestRunErrors(t *testing.T) {
	testenv.Program(t, "ffmpeg")
	errParse := errors.New("parse error")
	run := func(source string) error {
		return Run(t.Context(), box, Command{
			Args: []string{"-f", "lavfi", "-i", source, "-f", "u8", "pipe:1"}, Limits: sandbox.Limits{Memory: 1 << 30, Time: time.Minute},
			Output: func(r io.Reader) error {
				_, _ = r.Read(make([]byte, 1))
				return errParse
			},
		})
	}
	if err := run("sine"); !errors.Is(err, errParse) {
		t.Errorf("the reader gave up: got %v, want its error", err)
	}
	if err := run("nosuchsource"); err == nil || !strings.Contains(err.Error(), "nosuchsource") || strings.Contains(err.Error(), " @ 0x") {
		t.Errorf("ffmpeg failed: got %v, want its message without addresses", err)
	}
}

func TestFirstWorkingEncoder(t *testing.T) {
	testenv.Program(t, "ffmpeg")
	absent := Encoder{Name: "h264_v4l2m2m", Filter: "format=yuv420p"} // the sandbox allows no device
	ownKeyframes, working := Software(), Software()
	ownKeyframes.options = append(ownKeyframes.options, "-g", "5")
	working.Devices = []string{"/dev/zero"}

	var log strings.Builder
	e := NewEncoders(box, slog.New(slog.NewTextHandler(&log, nil)))
	if got := e.firstWorking(t.Context(), []Encoder{absent, ownKeyframes, working}); !got.Hardware() {
		t.Errorf("got %+v, want the last candidate\n%s", got, &log)
	}
	if !strings.Contains(log.String(), "ffmpeg failed") || !strings.Contains(log.String(), "IPPPPI") {
		t.Errorf("the log lacks the reasons:\n%s", &log)
	}
}
