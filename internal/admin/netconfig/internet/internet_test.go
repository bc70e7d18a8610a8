package internet

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/api"
	"shoal/internal/network/dyndns"
	"shoal/internal/testkit/assert"
)

func TestClassifyLine(t *testing.T) {
	for _, tt := range []struct{ router, observed, want string }{
		{"11.0.0.1", "", linePublic},
		{"11.0.0.1", "11.0.0.1", linePublic},
		{"11.0.0.1", "11.0.0.2", lineNested},
		{"100.64.0.9", "11.0.0.2", lineCarrier},
		{"192.0.0.2", "", lineCarrier},
		{"192.168.1.5", "", lineNested},
		{"", "", lineNested},
	} {
		router, _ := netip.ParseAddr(tt.router)
		observed, _ := netip.ParseAddr(tt.observed)
		if got := classifyLine(router, observed, nil); *got != (Line{Kind: tt.want, Address: tt.router}) {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}

// No case has a well-formed token, so none can reach deSEC.
func TestInvalidAccounts(t *testing.T) {
	const url = "https://dns.example/?ip={ip}"
	for _, tt := range []struct{ name, token, url, want string }{
		{name: " https://Mill.Example/ ", url: url},
		{name: "shoal.local", url: url, want: codeInvalidName},
		{name: "203.0.113.1", url: url, want: codeInvalidName},
		{name: "a.example,b.example", url: url, want: codeInvalidName},
		{name: "*.mill.example", url: url, want: codeInvalidName},
		{name: "mill.example", url: "http://dns.example/", want: codeInvalidUpdateURL},
		{name: "mill.example", url: "https://127.0.0.1/", want: codeInvalidUpdateURL},
		{name: "mill.example", want: codeTokenRejected},
		{name: "mill.example", token: "two\nlines", want: codeTokenRejected},
	} {
		c := Change{Name: &tt.name, Token: tt.token, UpdateURL: tt.url}
		account, err := c.verifiedAccount(t.Context())
		code := ""
		if e, ok := errors.AsType[*api.Error](err); ok {
			code = e.Code
		}
		if code != tt.want || err == nil && account.Name != "mill.example" {
			t.Errorf("%+v: name %q, error %v", tt, account.Name, err)
		}
	}
}

func TestOnlyAnotherNameCloses(t *testing.T) {
	s := settings{Account: dyndns.Account{Name: "mill.example", Token: "old"}, Access: accessOpen, Hall: true, WebRTC: true, seen: seen{Reached: time.Now()}}
	s.setAccount(dyndns.Account{Name: "mill.example", Token: "new"})
	if s.Access != accessOpen || !s.Hall {
		t.Errorf("after a new token: %+v", s)
	}
	s.setAccount(dyndns.Account{})
	if s != (settings{Access: accessClosed}) {
		t.Errorf("after forgetting the name: %+v", s)
	}
}

func TestUnreadableSettingsClose(t *testing.T) {
	dir := t.TempDir()
	assert.NoError(t, os.WriteFile(filepath.Join(dir, fileName), []byte(`{"access":"open","hall":1}`), 0o600))
	if s, err := readSettings(dir); err == nil || s.Access != accessClosed {
		t.Errorf("settings %+v, error %v", s, err)
	}
}
