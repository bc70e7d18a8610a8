package webdav

import (
	"bytes"
	"crypto/rand"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/webdav"

	"shoal/internal/storage/publishing/remote"
	"shoal/internal/testkit/assert"
)

// nextcloud adds Nextcloud's assembly of chunks to a WebDAV server, and cuts the second chunk.
type nextcloud struct {
	t       *testing.T
	root    string
	usesS3  bool // chunks are listed without leading zeros
	chunks  atomic.Int32
	expired atomic.Bool // the current upload is forgotten
}

func startNextcloud(t *testing.T, usesS3 bool) (*nextcloud, *Client) {
	n := &nextcloud{t: t, root: t.TempDir(), usesS3: usesS3}
	assert.NoError(t, os.MkdirAll(n.root+"/remote.php/dav/files/user", 0o700))
	assert.NoError(t, os.MkdirAll(n.root+"/remote.php/dav/uploads/user", 0o700))
	server := httptest.NewServer(n)
	t.Cleanup(server.Close)
	c := &Client{HTTP: remote.NewClient(&net.Dialer{}), URL: server.URL + "/remote.php/dav/files/user/Talks/"}
	assert.NoError(t, c.Check(t.Context()))
	return n, c
}

func (n *nextcloud) write(name string, data []byte) {
	if err := os.WriteFile(n.root+name, data, 0o600); err != nil {
		n.t.Error(err)
	}
}

func (n *nextcloud) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	folder, name := path.Split(r.URL.Path)
	isChunk := r.Method == "PUT" && r.Header.Get("Destination") != ""
	if isChunk && n.usesS3 {
		r.URL.Path = folder + strings.TrimLeft(name, "0")
	}
	switch {
	case isChunk && n.expired.Load():
		w.WriteHeader(http.StatusPreconditionFailed)
		return
	case isChunk && n.chunks.Add(1) == 2:
		n.write(r.URL.Path, []byte("partial"))
		panic(http.ErrAbortHandler)
	case r.Method == "MOVE" && name == ".file":
		var whole []byte
		names, _ := filepath.Glob(n.root + folder + "*")
		for _, name := range names {
			data, _ := os.ReadFile(name)
			whole = append(whole, data...)
		}
		n.write(r.URL.Path, whole)
	}
	dav := webdav.Handler{FileSystem: webdav.Dir(n.root), LockSystem: webdav.NewMemLS()}
	dav.ServeHTTP(w, r)
}

func TestNextcloudResumes(t *testing.T) {
	data := make([]byte, 2*minChunkBytes+1)
	rand.Read(data)
	file := countedFile(data, new(atomic.Int64))
	for name, usesS3 := range map[string]bool{"disk": false, "S3": true} {
		t.Run(name, func(t *testing.T) {
			n, c := startNextcloud(t, usesS3)
			upload, err := c.Begin(t.Context(), talk, file)
			assert.NoError(t, err)
			if _, err := c.Send(t.Context(), upload, file); remote.ReasonOf(err) != remote.Unreachable {
				t.Fatalf("the cut upload returned %v", err)
			}
			for range 2 {
				_, err = c.Send(t.Context(), upload, file)
				assert.NoError(t, err)
			}
			stored, err := os.ReadFile(n.root + "/remote.php/dav/files/user/Talks" + talkFile)
			if !bytes.Equal(stored, data) || n.chunks.Load() != 4 {
				t.Errorf("%d of %d bytes in %d requests, want 4: %v", len(stored), len(data), n.chunks.Load(), err)
			}
		})
	}
}

func TestNextcloudForgetsUpload(t *testing.T) {
	n, c := startNextcloud(t, true)
	file := countedFile([]byte("media"), new(atomic.Int64))
	upload, err := c.Begin(t.Context(), talk, file)
	assert.NoError(t, err)
	n.expired.Store(true)
	if _, err := c.Send(t.Context(), upload, file); !errors.Is(err, remote.ErrGone) {
		t.Fatalf("got %v, want ErrGone", err)
	}
	if left, _ := filepath.Glob(n.root + "/remote.php/dav/uploads/user/*"); len(left) > 0 {
		t.Errorf("the upload has left %q", left)
	}
}

func TestNextcloudHidesOutsideFolder(t *testing.T) {
	n, c := startNextcloud(t, false)
	ctx, file := t.Context(), countedFile([]byte("media"), new(atomic.Int64))
	upload, err := c.Begin(ctx, talk, file)
	assert.NoError(t, err)
	ref, err := c.Send(ctx, upload, file)
	assert.NoError(t, err)
	hidden := c.HidingPlace(ref)
	assert.NoError(t, c.Move(ctx, ref, hidden))
	account := n.root + "/remote.php/dav/files/user"
	shared, _ := os.ReadDir(account + "/Talks")
	if kept, _ := filepath.Glob(account + "/.*/*.mp4"); len(kept) != 1 || len(shared) != 0 {
		t.Fatalf("the account has %q, and the folder has %v", kept, shared)
	}
	assert.NoError(t, c.Delete(ctx, hidden))
	if left, _ := os.ReadDir(account); len(left) != 1 {
		t.Errorf("the account has %v, want only the folder", left)
	}
}
