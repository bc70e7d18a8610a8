package main

import (
	"os"
	"strings"
	"testing"

	"shoal/internal/testkit/testenv"
)

func TestUnwatched(t *testing.T) {
	testenv.SoakOnly(t)
	if _, err := os.Stat(nginxRTMPModule); err != nil {
		testenv.Missing(t, "libnginx-mod-rtmp is not installed; run make deps")
	}
	var out strings.Builder
	status := run(t.Context(), realNodeArgs(t, "-sections", "unwatched", "-window", "3s", "-settle", "5s"), &out, t.Output())
	if status != 0 || !strings.Contains(out.String(), "ratio of node to nginx-rtmp") {
		t.Errorf("exit status %d:\n%s", status, out.String())
	}
}
