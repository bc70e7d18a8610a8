package app_test

import (
	"encoding/json"
	"net/http"
	"testing"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
)

func TestDefaultPortInPublicURL(t *testing.T) {
	const url = "https://live.example.test:443"
	data := t.TempDir()
	for _, step := range []struct {
		name, want string
		verbatim   bool
	}{
		{"new instance", "live.example.test", false},
		{"earlier release", "live.example.test:443", true},
		{"upgraded instance", "live.example.test:443", false},
	} {
		cfg := apptest.Config(t, "--data", data, "--public-url", url)
		if step.verbatim {
			cfg.PublicURL = url
		}
		n := apptest.Start(t, cfg)
		res, err := http.Get(n.URL + "/api/v1/accounts/root")
		assert.NoError(t, err)
		var account struct{ Host string }
		if err := json.NewDecoder(res.Body).Decode(&account); err != nil || account.Host != step.want {
			t.Errorf("%s: host is %q, want %q: %v", step.name, account.Host, step.want, err)
		}
		_ = res.Body.Close()
		n.Stop()
	}
}
