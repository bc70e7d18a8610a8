package main

import (
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/viewer"
	"shoal/internal/sys/proc"
	"shoal/internal/testkit/testenv"
)

func TestHTTPSSection(t *testing.T) {
	testenv.SoakOnly(t)
	var out strings.Builder
	status := run(t.Context(), realNodeArgs(t, "-sections", "https", "-window", "8s", "-viewers", "3"), &out, t.Output())
	if status != 0 || !strings.Contains(out.String(), "| https | CPU, node |") || strings.Contains(out.String(), "errors") {
		t.Errorf("exit status %d:\n%s", status, out.String())
	}
}

func TestKeptUp(t *testing.T) {
	for name, tc := range map[string]struct {
		playlistBytes, errors int64
		server, load          time.Duration
		want                  bool
	}{
		"healthy":           {server: time.Second / 2, want: true},
		"media missing":     {playlistBytes: 1e5},
		"failed request":    {errors: 1},
		"server saturated":  {server: time.Second},
		"viewers saturated": {load: time.Second},
	} {
		s := observation{
			counts: &viewer.Counters{},
			server: proc.Usage{CPU: tc.server, Wall: time.Second}, generator: proc.Usage{CPU: tc.load, Wall: time.Second},
		}
		s.counts.Bytes.Store(1e6)
		s.counts.PlaylistBytes.Store(tc.playlistBytes)
		s.counts.Errors.Store(tc.errors)
		if got := s.keptUp(8); got != tc.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
