package webdav

import (
	"bytes"
	"crypto/rand"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"sync/atomic"
	"testing"

	"golang.org/x/net/webdav"

	"shoal/internal/catalog"
	"shoal/internal/network/fetch"
	"shoal/internal/storage/publishing/remote"
)

// TestNextcloudResumes adds Nextcloud's assembly of chunks to a WebDAV server, and cuts one chunk.
func TestNextcloudResumes(t *testing.T) {
	must := func(err error) {
		if err != nil {
			t.Error(err)
		}
	}
	root := t.TempDir()
	must(os.MkdirAll(root+"/remote.php/dav/files/user", 0o700))
	must(os.MkdirAll(root+"/remote.php/dav/uploads/user", 0o700))
	dav := &webdav.Handler{FileSystem: webdav.Dir(root), LockSystem: webdav.NewMemLS()}
	var chunks atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == "PUT" && r.Header.Get("Destination") != "" && chunks.Add(1) == 2 {
			must(os.WriteFile(root+r.URL.Path, []byte("partial"), 0o600))
			panic(http.ErrAbortHandler)
		}
		if r.Method == "MOVE" {
			var whole []byte
			names, _ := filepath.Glob(root + path.Dir(r.URL.Path) + "/*")
			for _, name := range names {
				data, _ := os.ReadFile(name)
				whole = append(whole, data...)
			}
			must(os.WriteFile(root+r.URL.Path, whole, 0o600))
		}
		dav.ServeHTTP(w, r)
	}))
	defer server.Close()

	data := make([]byte, 2*minChunkBytes+1)
	rand.Read(data)
	file := remote.File{Size: int64(len(data)), Open: func(offset, length int64) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(data[offset:][:length])), nil
	}}
	c := &Client{HTTP: remote.NewClient(fetch.Dialer(true)), URL: server.URL + "/remote.php/dav/files/user/Talks/"}
	must(c.Check(t.Context()))
	upload, err := c.Begin(t.Context(), &remote.Video{Video: catalog.Video{Name: "../Été: 100%?"}, Key: "abc"}, file)
	must(err)
	if _, err := c.Send(t.Context(), upload, file); remote.ReasonOf(err) != remote.Unreachable {
		t.Fatalf("the cut upload returned %v", err)
	}
	for range 2 {
		_, err = c.Send(t.Context(), upload, file)
		must(err)
	}
	stored, err := os.ReadFile(root + "/remote.php/dav/files/user/Talks/0001-01-01 Été 100 abc/Été 100.mp4")
	if !bytes.Equal(stored, data) || chunks.Load() != 4 {
		t.Errorf("%d of %d bytes in %d requests, want 4: %v", len(stored), len(data), chunks.Load(), err)
	}
}
