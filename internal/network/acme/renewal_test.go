package acme

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/caddyserver/certmagic"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
)

func TestRenewalErrors(t *testing.T) {
	const name = "live.example.org"
	db, server := fsmtest.New(t, Register), httptest.NewUnstartedServer(nil)
	defer server.Close()
	port := server.Listener.Addr().(*net.TCPAddr).Port
	directory, roots := startPebble(t, port, port)
	m, err := New(Config{Directory: directory, Roots: roots, Hosts: []string{name}, HTTPPort: port}, db, db, slog.New(slog.DiscardHandler))
	assert.NoError(t, err)
	t.Cleanup(m.Close)
	m.issuer.DisableTLSALPNChallenge, m.certConfig.DisableARI = true, true
	server.Config.Handler = m.HTTPChallengeHandler(http.NotFoundHandler())
	server.Start()
	assert.NoError(t, m.obtain(t.Context(), name))
	if errs := m.RenewalErrors(); len(errs) > 0 {
		t.Errorf("with a new certificate: %v", errs)
	}

	var offline atomic.Bool
	template := *m.issuer
	template.HTTPProxy = func(*http.Request) (*url.URL, error) {
		if offline.Load() {
			return nil, syscall.ENETUNREACH
		}
		return nil, nil
	}
	m.certConfig.Issuers[0] = certmagic.NewACMEIssuer(m.certConfig, template)
	m.certConfig.RenewalWindowRatio = 1 // renewal is always due
	offline.Store(true)
	ctx, cancel := context.WithCancel(t.Context())
	var renewal sync.WaitGroup
	renewal.Go(func() { _ = m.obtain(ctx, name) })
	eventually.True(t, "a failed renewal", func() bool { return len(m.RenewalErrors()) > 0 })
	cancel()
	renewal.Wait()
	if err := m.RenewalErrors()[name]; !strings.Contains(err.Error(), "unreachable") || !m.HasCertificate(name) {
		t.Errorf("error %q, want the cause while the certificate is still valid", err)
	}

	offline.Store(false)
	assert.NoError(t, m.obtain(t.Context(), name))
	if errs := m.RenewalErrors(); len(errs) > 0 {
		t.Errorf("after the renewal: %v", errs)
	}
}
