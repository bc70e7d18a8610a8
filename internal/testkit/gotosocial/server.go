// Package gotosocial runs GoToSocial, a Mastodon-like fediverse server, for interoperability tests.
// The process ends with the test.
package gotosocial

import (
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
)

// toolName is the tool directory with the server and its web assets.
const toolName = "gotosocial@v0.18.3"

// startTimeout is the start-up timeout. It allows for creating the database on a busy machine.
const startTimeout = 2 * time.Minute

// Options configures a Server.
type Options struct {
	// Certificate and Key are PEM files for 127.0.0.1. Certificate is also the root that verifies
	// other instances.
	Certificate, Key string
	// Client must trust Certificate.
	Client *http.Client
}

// Server is a GoToSocial instance on a loopback address.
type Server struct {
	tb      testing.TB
	o       Options
	program string
	env     []string

	Host string // host:port
}

// Start runs a server without users until the test ends.
func Start(tb testing.TB, o Options) *Server {
	tb.Helper()
	toolDir := foreign.Tool(tb, toolName)
	s := &Server{tb: tb, o: o, program: filepath.Join(toolDir, "gotosocial"), Host: foreign.FreeAddress(tb)}
	_, port, _ := net.SplitHostPort(s.Host)
	data := tb.TempDir()
	configFile := filepath.Join(data, "config.yaml") // this setting has no environment variable
	assert.NoError(tb, os.WriteFile(configFile, []byte("http-client:\n  allow-ips: [127.0.0.1/32]\n"), 0o600))
	s.env = append(
		os.Environ(), "SSL_CERT_FILE="+o.Certificate, "GTS_CONFIG_PATH="+configFile,
		"GTS_LOG_LEVEL=info", "GTS_HOST="+s.Host, "GTS_BIND_ADDRESS=127.0.0.1",
		"GTS_PORT="+port, "GTS_TLS_CERTIFICATE_CHAIN="+o.Certificate, "GTS_TLS_CERTIFICATE_KEY="+o.Key, "GTS_DB_TYPE=sqlite",
		"GTS_DB_ADDRESS="+filepath.Join(data, "db"), "GTS_STORAGE_LOCAL_BASE_PATH="+filepath.Join(data, "storage"),
		"GTS_WEB_TEMPLATE_BASE_DIR="+filepath.Join(toolDir, "web", "template"),
		"GTS_WEB_ASSET_BASE_DIR="+filepath.Join(toolDir, "web", "assets"),
		"GTS_ADVANCED_RATE_LIMIT_REQUESTS=0",
	)
	c := exec.Command(s.program, "server", "start")
	c.Env = s.env
	foreign.Start(tb, c, func() bool {
		r, err := o.Client.Get("https://" + s.Host + "/readyz")
		if err == nil {
			_ = r.Body.Close()
		}
		return err == nil && r.StatusCode == http.StatusOK
	}, startTimeout)
	return s
}
