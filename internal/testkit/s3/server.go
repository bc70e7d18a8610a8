// Package s3 runs a real S3 server for tests: the Versity gateway, backed by a directory. The
// process ends with the test. Tests imitate other providers with Server.Proxy.
package s3

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
)

// program is the server's name among the installed tools.
const program = "versitygw@v1.8.0"

// startTimeout is the start-up timeout, sized for a busy machine.
const startTimeout = time.Minute

// Credentials, bucket and region of every test server.
const (
	AccessKey = "test-access-key"
	SecretKey = "test-secret-key-that-nobody-may-see"
	Bucket    = "recordings"
	Region    = "us-east-1"
)

// Server is an S3 server with one bucket.
type Server struct {
	tb      testing.TB
	program string
	folder  string
	address string

	process *foreign.Program // nil while stopped
}

// Start runs a server with an empty bucket until the test ends.
func Start(tb testing.TB) *Server {
	tb.Helper()
	s := &Server{tb: tb, program: foreign.Tool(tb, program), folder: tb.TempDir(), address: foreign.FreeAddress(tb)}
	for _, dir := range []string{s.Folder(), filepath.Join(s.folder, "notes"), filepath.Join(s.folder, "versions")} {
		assert.NoError(tb, os.MkdirAll(dir, 0o750))
	}
	s.Restart()
	return s
}

// URL returns the server's endpoint.
func (s *Server) URL() string { return "http://" + s.address }

// Proxy starts a proxy in front of the server and returns its URL. The proxy calls the given
// function for each request. That function can answer the request itself, or forward it through the
// handler that it receives.
func (s *Server) Proxy(handle func(w http.ResponseWriter, r *http.Request, server http.Handler)) string {
	forward := &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", s.address },
		Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true},
	}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handle(w, r, forward) }))
	s.tb.Cleanup(proxy.Close)
	return proxy.URL
}

// Folder returns the directory that holds the bucket's objects as files.
func (s *Server) Folder() string { return filepath.Join(s.folder, "buckets", Bucket) }

// Kill kills the server if it is running.
func (s *Server) Kill() {
	if s.process != nil {
		s.process.Kill()
		s.process = nil
	}
}

// Restart restarts the server with the same address and data.
func (s *Server) Restart() {
	s.tb.Helper()
	s.Kill()
	// Store metadata in sidecar files, because not all file systems have extended attributes.
	c := exec.Command(s.program, "--port", s.address, "--quiet", "--region", Region, "posix",
		"--versioning-dir", filepath.Join(s.folder, "versions"),
		"--sidecar", filepath.Join(s.folder, "notes"), filepath.Join(s.folder, "buckets"))
	c.Env = append(os.Environ(), "ROOT_ACCESS_KEY="+AccessKey, "ROOT_SECRET_KEY="+SecretKey)
	s.process = foreign.Start(s.tb, c, foreign.ListeningProbe(s.address), startTimeout)
}
