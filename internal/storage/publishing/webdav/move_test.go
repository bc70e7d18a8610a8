package webdav

import (
	"bytes"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/webdav"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
)

// countedFile adds the bytes that are opened for sending to sent.
func countedFile(data []byte, sent *atomic.Int64) remote.File {
	return remote.File{Size: int64(len(data)), Open: func(offset, length int64) (io.ReadCloser, error) {
		sent.Add(length)
		return io.NopCloser(bytes.NewReader(data[offset:][:length])), nil
	}}
}

var talk = &remote.Video{Video: catalog.Video{Name: "../Été: 100%?"}, Key: "abc"}

const talkFile = "/0001-01-01 Été 100 abc/Été 100.mp4"

// trust makes the certificate that all test servers share a system root. The roots are read only once.
func trust(t *testing.T, server *httptest.Server) {
	name := filepath.Join(t.TempDir(), "root.pem")
	assert.NoError(t, os.WriteFile(name, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	t.Setenv("SSL_CERT_FILE", name)
}

func TestRealServers(t *testing.T) {
	type starter = func(testing.TB, string, string, string, string) *foreign.Program
	for name, start := range map[string]starter{"Apache": foreign.ApacheWebDAV, "nginx": foreign.NginxWebDAV} {
		t.Run(name, func(t *testing.T) {
			address, dir := foreign.FreeAddress(t), t.TempDir()
			start(t, address, dir, "user", "secret")
			backend := &url.URL{Scheme: "http", Host: address}
			keepsHost := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(backend))
			defer keepsHost.Close()
			setsHost := httptest.NewTLSServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
				r.SetURL(backend)
				r.Out.Host = "backend.test"
			}})
			defer setsHost.Close()
			client := remote.NewClient(&net.Dialer{})
			defer client.Close()
			trust(t, keepsHost)
			for folder, origin := range map[string]string{"direct": backend.String(), "proxy": keepsHost.URL, "other-host": setsHost.URL} {
				t.Run(folder, func(t *testing.T) {
					c := &Client{HTTP: client, URL: origin + "/" + folder + "/", Username: "user", Password: "secret"}
					sendHideAndDelete(t, c, filepath.Join(dir, folder))
				})
			}
		})
	}
}

func sendHideAndDelete(t *testing.T, c *Client, dir string) {
	ctx, data := t.Context(), bytes.Repeat([]byte("media"), 1000)
	expectFiles := func(pattern string, want int) {
		t.Helper()
		if found, _ := filepath.Glob(dir + pattern); len(found) != want {
			t.Fatalf("%s matches %q, want %d", pattern, found, want)
		}
	}
	assert.NoError(t, c.Check(ctx))
	expectFiles("/*", 0)
	file := countedFile(data, new(atomic.Int64))
	upload, err := c.Begin(ctx, talk, file)
	assert.NoError(t, err)
	ref, err := c.Send(ctx, upload, file)
	assert.NoError(t, err)
	assert.NoError(t, c.Describe(ctx, ref, talk))

	hidden := c.HidingPlace(ref)
	for range 2 { // as after a lost reply
		assert.NoError(t, c.Move(ctx, ref, hidden))
	}
	expectFiles("/*", 1)
	expectFiles("/.*/*", 2)
	size, err := c.Size(ctx, hidden)
	assert.NoError(t, err)
	assert.NoError(t, c.Download(ctx, hidden, func(content io.Reader) error {
		got, err := io.ReadAll(content)
		if !bytes.Equal(got, data) || size != file.Size {
			t.Errorf("downloaded %d of %d bytes, want %d", len(got), size, file.Size)
		}
		return err
	}))
	assert.NoError(t, c.Move(ctx, hidden, ref))
	if stored, err := os.ReadFile(dir + talkFile); !bytes.Equal(stored, data) {
		t.Errorf("%d of %d bytes are stored: %v", len(stored), len(data), err)
	}
	assert.NoError(t, c.Delete(ctx, ref))
	expectFiles("/*", 0)
}

func TestRefusedMove(t *testing.T) {
	for _, status := range []int{400, 403, 405, 500, 501, 502} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			ctx, dir := t.Context(), t.TempDir()
			dav := &webdav.Handler{FileSystem: webdav.Dir(dir), LockSystem: webdav.NewMemLS()}
			var allowsMove atomic.Bool
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == "MOVE" && !allowsMove.Load() {
					w.WriteHeader(status)
					return
				}
				dav.ServeHTTP(w, r)
			}))
			defer server.Close()
			c := &Client{HTTP: remote.NewClient(&net.Dialer{}), URL: server.URL + "/"}
			if err := c.Check(ctx); err == nil || !strings.Contains(err.Error(), "MOVE") {
				t.Errorf("connecting returned %v", err)
			}
			if left, _ := os.ReadDir(dir); len(left) > 0 {
				t.Errorf("connecting left %v", left)
			}

			var sent atomic.Int64
			file := countedFile(make([]byte, 1000), &sent)
			upload, err := c.Begin(ctx, talk, file)
			assert.NoError(t, err)
			for range 3 {
				if _, err := c.Send(ctx, upload, file); remote.StatusOf(err) != status {
					t.Fatalf("sending returned %v", err)
				}
			}
			allowsMove.Store(true)
			_, err = c.Send(ctx, upload, file)
			assert.NoError(t, err)
			if sent.Load() != file.Size {
				t.Errorf("%d bytes were sent for a file of %d", sent.Load(), file.Size)
			}
		})
	}
}
