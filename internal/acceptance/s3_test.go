//go:build linux

package acceptance

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/s3"
)

// TestBucket removes a node's recordings after they are archived. The replay must play and download
// from the bucket, and then be restored. Deleting it must also empty the bucket.
func TestBucket(t *testing.T) {
	parallel(t, 10*time.Second)
	clip(t, "25")
	server := s3.Start(t)
	data := t.TempDir()
	o := node.Options{Data: data, Args: []string{
		"--s3.endpoint", server.URL(), "--s3.bucket", s3.Bucket, "--s3.region", s3.Region, "--s3.prefix", "shoal/",
		"--s3.access-key", s3.AccessKey, "--s3.secret-key", s3.SecretKey,
	}}
	h := newSite(t, o)
	v, in := h.createLive("Kept elsewhere", nil)
	h.awaitEncoderExit(h.startEncoder(v, in, "25", 4))
	before, _ := h.awaitVideo(v.UUID, "a replay", isReplay)
	r := h.replay(before)
	movie := h.mustGet(waitContext(t), r.file)
	zipped := h.archived(v.UUID, "Kept elsewhere.mp4")
	h.awaitMetricValue("shoal_copies_bucket_put_recordings_total", 1)
	if _, err := os.Stat(filepath.Join(server.Folder(), "shoal", "recordings")); err != nil {
		t.Error(err)
	}
	h.node.Stop()

	folder := filepath.Join(data, "recordings")
	runs, err := filepath.Glob(filepath.Join(folder, "*", "main-*.mp4"))
	if err != nil || len(runs) != 1 {
		t.Fatalf("the recording is %v, %v", runs, err)
	}
	run, err := os.ReadFile(runs[0])
	assert.NoError(t, err)
	assert.NoError(t, os.RemoveAll(folder))
	slow := o
	slow.Args = append(slices.Clone(o.Args), "--recordings.copy-rate", "16384") // delays the restore
	h = logInAsRoot(t, node.Start(t, slow))
	again := h.replay(h.video(v.UUID))
	if again.listed != r.listed {
		t.Errorf("the replay lists %v; it was %v", again.listed, r.listed)
	}
	if _, err := os.Stat(runs[0]); err == nil {
		t.Error("the recording was restored too early to test playback from the bucket")
	}
	prefix := "/static/streaming-playlists/hls/" + v.UUID + "/"
	listed := replayFileURI.FindSubmatch(h.mustGet(waitContext(t), h.node.URL(prefix+v.UUID+"-main.m3u8")))
	if listed == nil {
		t.Fatal("the replay's playlist lists no file")
	}
	place := prefix + string(listed[1])
	from, to := len(run)/3, len(run)/2
	if got := h.getRange(place, from, to); !bytes.Equal(got, run[from:to]) {
		t.Errorf("%d bytes at offset %d differ from the recording", len(got), from)
	}
	if got := h.mustGet(waitContext(t), h.node.URL("/download/streaming-playlists/hls/videos/"+filepath.Base(r.file))); !bytes.Equal(got, movie) {
		t.Errorf("the download has %d bytes; it had %d", len(got), len(movie))
	}
	if got := h.archived(v.UUID, "Kept elsewhere.mp4"); !bytes.Equal(got, zipped) {
		t.Errorf("the video in the ZIP file has %d bytes; it had %d", len(got), len(zipped))
	}
	h.node.Stop()
	h = logInAsRoot(t, node.Start(t, o))
	h.waitFor("the recording is restored", func() bool {
		got, err := os.ReadFile(runs[0])
		return err == nil && bytes.Equal(got, run)
	})
	h.mustCall(http.MethodDelete, "/api/v1/videos/"+v.UUID, nil, nil)
	h.waitFor("the bucket is empty", func() bool {
		left, err := filepath.Glob(filepath.Join(server.Folder(), "shoal", "*", "*", "*.*"))
		return err == nil && len(left) == 0
	})
	if strings.Contains(h.node.Log(), s3.SecretKey) {
		t.Error("the secret key is in the log")
	}
}

// replayFileURI matches a media file in a replay's playlist.
var replayFileURI = regexp.MustCompile(`URI="([^"?]+)`)

// awaitMetricValue waits until a metric has a value.
func (h *site) awaitMetricValue(name string, want float64) {
	h.Helper()
	h.waitFor(fmt.Sprintf("%s is %v", name, want), func() bool {
		got, err := h.node.Metric(h.Context(), name)
		return err == nil && got == want
	})
}

// getRange fetches a byte range of a file.
func (h *site) getRange(path string, from, to int) []byte {
	h.Helper()
	q, err := http.NewRequestWithContext(waitContext(h.T), http.MethodGet, h.node.URL(path), nil)
	assert.NoError(h, err)
	q.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", from, to-1))
	res, err := http.DefaultClient.Do(q)
	assert.NoError(h, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusPartialContent {
		h.Fatalf("status %d, %v\n%s", res.StatusCode, err, h.node.Log())
	}
	return body
}
