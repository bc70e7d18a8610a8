package main

import (
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
)

func TestTrialFlags(t *testing.T) {
	for _, tc := range []struct{ timeout, settle, args, want string }{
		{"", "", "", "10m0s 1m0s <nil>"},
		{"30s", "5s", "", "30s 5s <nil>"},
		{"30s", "5s", "--trial-timeout 2m", "2m0s 5s <nil>"},
		{"30", "", "", `SHOAL_TRIAL_TIMEOUT is "30"`},
		{"30s", "", "", "must be longer than the settle time"},
	} {
		t.Setenv("SHOAL_TRIAL_TIMEOUT", tc.timeout)
		t.Setenv("SHOAL_TRIAL_SETTLE", tc.settle)
		flags := flag.NewFlagSet("serve", flag.PanicOnError)
		attach := updateService(flags)
		_ = flags.Parse(strings.Fields(tc.args))
		err := attach(&server{mux: http.NewServeMux(), stateDir: t.TempDir(), log: slog.New(slog.DiscardHandler)})
		got := fmt.Sprint(flags.Lookup("trial-timeout").Value, flags.Lookup("trial-settle").Value, err)
		if !strings.Contains(got, tc.want) {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}
