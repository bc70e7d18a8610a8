package acme

import (
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/caddyserver/certmagic"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
)

// run runs a manager until the test ends.
func run(t *testing.T, m *Manager) {
	var running sync.WaitGroup
	running.Go(func() { _ = m.Run(t.Context()) })
	t.Cleanup(running.Wait)
}

var eventually = assert.Poller{Timeout: 50 * time.Second, Interval: 20 * time.Millisecond}

func TestRecovery(t *testing.T) {
	const host = "live.example.org"
	cluster, ctx := &link{State: fsmtest.New(t, Register)}, t.Context()
	server := httptest.NewUnstartedServer(nil)
	defer server.Close()
	port := server.Listener.Addr().(*net.TCPAddr).Port
	directory, roots := startPebble(t, port, port)
	boot := func() *Manager {
		config := Config{Directory: directory, Roots: roots, Hosts: []string{"Live.Example.org"}, HTTPPort: port}
		m, err := New(config, cluster, cluster, slog.New(slog.DiscardHandler))
		assert.NoError(t, err)
		t.Cleanup(m.Close)
		m.issuer.DisableTLSALPNChallenge = true
		// Pebble refuses to replace a certificate whose serial number is padded in DER: one in 256.
		m.certConfig.DisableARI = true
		return m
	}

	m := boot()
	server.Config.Handler = m.HTTPChallengeHandler(http.NotFoundHandler())
	server.Start()
	cluster.down.Store(true)
	run(t, m)
	eventually.True(t, "a failed proposal", func() bool { return cluster.proposals.Load() > 0 })
	if m.Ready(ctx) == nil {
		t.Error("ready without a certificate")
	}
	cluster.down.Store(false)
	eventually.True(t, "a certificate once there is a leader", func() bool { return m.Ready(ctx) == nil })
	first := m.cache.AllMatchingCertificates(host)[0].Hash()

	cluster.down.Store(true)
	m = boot()
	m.certConfig.RenewalWindowRatio = 1 // renewal is always due
	run(t, m)
	eventually.True(t, "the stored certificate without a leader", func() bool { return m.HasCertificate(host) })
	cluster.down.Store(false)
	eventually.True(t, "the renewed certificate to replace it", func() bool {
		certs := m.cache.AllMatchingCertificates(host)
		return len(certs) == 1 && certs[0].Hash() != first
	})

	// A renewal stores the key first. Leave the state as if the node had been killed right then.
	key, err := certmagic.DefaultKeyGenerator.GenerateKey()
	assert.NoError(t, err)
	encoded, err := certmagic.PEMEncodePrivateKey(key)
	assert.NoError(t, err)
	assert.NoError(t, m.storage.Store(ctx, certmagic.StorageKeys.SitePrivateKey(m.issuer.IssuerKey(), host), encoded))
	m = boot()
	m.certConfig.RenewalWindowRatio = 1
	run(t, m)
	eventually.True(t, "a certificate after an interrupted renewal", func() bool { return m.HasCertificate(host) })
}
