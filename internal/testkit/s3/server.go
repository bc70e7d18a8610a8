// Package s3 owns the S3 server of tests: Versity's gateway over a folder, a real one, started and killed as a test needs it.
//
// It starts the server's process, which ends with the test, and never fakes an answer. Tests imitate other
// providers with Server.Proxy.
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

	"shoal/internal/testkit/foreign"
)

// program is the server's.
const program = "versitygw@v1.8.0"

// startsWithin bounds a start on a busy machine.
const startsWithin = time.Minute

// Keys and names of every server that is started here.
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

	runs *foreign.Program // nil while it does not
}

// Start starts one, with an empty bucket. It ends with the test.
func Start(tb testing.TB) *Server {
	tb.Helper()
	s := &Server{tb: tb, program: foreign.Tool(tb, program), folder: tb.TempDir(), address: foreign.Free(tb)}
	for _, dir := range []string{s.Folder(), filepath.Join(s.folder, "notes"), filepath.Join(s.folder, "versions")} {
		if err := os.MkdirAll(dir, 0o750); err != nil {
			tb.Fatal(err)
		}
	}
	s.Restart()
	return s
}

// URL is its endpoint.
func (s *Server) URL() string { return "http://" + s.address }

// Proxy returns the URL of a proxy that passes each request to handle, with a handler that forwards
// it to the server.
func (s *Server) Proxy(handle func(w http.ResponseWriter, r *http.Request, server http.Handler)) string {
	forward := &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", s.address },
		Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true},
	}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handle(w, r, forward) }))
	s.tb.Cleanup(proxy.Close)
	return proxy.URL
}

// Folder has the bucket's objects as files.
func (s *Server) Folder() string { return filepath.Join(s.folder, "buckets", Bucket) }

// Kill ends the server as a lost machine does. It is no mistake if it does not run.
func (s *Server) Kill() {
	if s.runs != nil {
		s.runs.Kill()
		s.runs = nil
	}
}

// Restart starts the server again at its address, with what it has.
func (s *Server) Restart() {
	s.tb.Helper()
	s.Kill()
	// Its notes about objects go into files of their own: not every file system has room for them beside a file.
	c := exec.Command(s.program, "--port", s.address, "--quiet", "--region", Region, "posix",
		"--versioning-dir", filepath.Join(s.folder, "versions"),
		"--sidecar", filepath.Join(s.folder, "notes"), filepath.Join(s.folder, "buckets"))
	c.Env = append(os.Environ(), "ROOT_ACCESS_KEY="+AccessKey, "ROOT_SECRET_KEY="+SecretKey)
	s.runs = foreign.Start(s.tb, c, foreign.Listens(s.address), startsWithin)
}
