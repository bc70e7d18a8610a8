//go:build linux

package dnshost

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"shoal/internal/network/listen"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	testnet "shoal/internal/testkit/net"
)

// Directory is Pebble's ACME directory.
const Directory = "https://acme.example:14000/dir"

// Services run until the test ends.
type Services struct {
	Host *testnet.Host
	// RootsFile verifies the services themselves, and Issuer the certificates that Pebble issues.
	RootsFile string
	Issuer    *x509.Certificate

	Throttled atomic.Bool  // address updates get status 429
	Updates   atomic.Int64 // accepted address updates

	records sync.Map // of strings, by recordKey
}

// Start runs the services. Pebble validates every order, and its certificates have the given lifetime.
func Start(tb testing.TB, host *testnet.Host, lifetime time.Duration) *Services {
	tb.Helper()
	dir := tb.TempDir()
	s := &Services{Host: host, RootsFile: filepath.Join(dir, listen.CAFile)}
	authority := ""
	// The callback chooses the certificate authority. Always use the first one that was created.
	keepFirst := func(_, created string) (string, error) {
		if authority == "" {
			authority = created
		}
		return authority, nil
	}
	config, err := listen.TLSConfig{LocalCA: true, Hosts: serviceNames}.ServerTLS(dir, keepFirst, slog.New(slog.DiscardHandler))
	assert.NoError(tb, err)
	https, err := host.Listen(443)
	assert.NoError(tb, err)
	tcp, err := host.Listen(53)
	assert.NoError(tb, err)
	udp, err := host.ListenUDP(53)
	assert.NoError(tb, err)
	api := &http.Server{Handler: s.api(), TLSConfig: config}
	var serving sync.WaitGroup
	serving.Go(func() { _ = api.ServeTLS(https, "", "") })
	serving.Go(func() { _ = dns.ActivateAndServe(tcp, nil, s) })
	serving.Go(func() { _ = dns.ActivateAndServe(nil, udp, s) })
	tb.Cleanup(func() {
		for _, c := range []io.Closer{api, tcp, udp} {
			_ = c.Close()
		}
		serving.Wait()
	})
	s.startPebble(tb, dir, lifetime)
	return s
}

// startPebble starts Pebble, a test ACME server, waits until it responds, and sets s.Issuer.
func (s *Services) startPebble(tb testing.TB, dir string, lifetime time.Duration) {
	config, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress":           ":14000",
		"managementListenAddress": "127.0.0.1:15000",
		"certificate":             filepath.Join(dir, "tls/server.pem"),
		"privateKey":              filepath.Join(dir, "tls/server-key.pem"),
		"httpPort":                80,
		"tlsPort":                 443,
		"profiles":                map[string]any{"default": map[string]any{"validityPeriod": int(lifetime.Seconds())}},
	}})
	assert.NoError(tb, err)
	path := filepath.Join(dir, "pebble.json")
	assert.NoError(tb, os.WriteFile(path, config, 0o600))
	cmd := exec.Command(foreign.Tool(tb, "pebble@v2.10.0"), "-config", path, "-dnsserver", s.Host.Addr.String()+":53")
	// Turn off Pebble's random delays, its random rejection of nonces, and its reuse of
	// authorizations.
	cmd.Env = []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0", "PEBBLE_AUTHZREUSE=0"}
	s.Host.StartDaemon(tb, cmd)

	ctx, cancel := context.WithTimeout(tb.Context(), time.Minute)
	defer cancel()
	transport := &http.Transport{DialContext: s.Host.Dial, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	client := http.Client{Transport: transport, Timeout: time.Minute}
	for range retry.Poll(ctx, 100*time.Millisecond) {
		res, err := client.Get("https://127.0.0.1:15000/intermediates/0")
		if err != nil {
			continue
		}
		text, _ := io.ReadAll(res.Body)
		_ = res.Body.Close()
		if block, _ := pem.Decode(text); block != nil {
			s.Issuer, err = x509.ParseCertificate(block.Bytes)
			assert.NoError(tb, err)
			return
		}
	}
	tb.Fatal("Pebble did not start")
}
