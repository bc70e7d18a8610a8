//go:build linux

package acceptance

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/s3"
	"shoal/internal/testkit/testenv"
)

// TestRenditionsInBucket loses a node's recordings, and downloads every quality of a replay again.
func TestRenditionsInBucket(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 20*time.Second)
	server := s3.Start(t)
	o := node.Options{Data: t.TempDir(), Args: []string{
		"--s3.endpoint", server.URL(), "--s3.bucket", s3.Bucket, "--s3.region", s3.Region,
		"--s3.access-key", s3.AccessKey, "--s3.secret-key", s3.SecretKey,
	}}
	h := newSite(t, o)
	v, w := h.createLive("Ladder", map[string]any{"saveReplay": true})
	source := withTrack(clip(t, "25 closed B").Loop(), clip(t, "ladder 90").Loop(), 1, 0)
	runPublisher(t, &encoder.Publisher{URL: w.address(), Source: encoder.Apply(source, encoder.Until(6*time.Second))})
	h.awaitVideo(v.UUID, "a replay", isReplay)
	downloads := func() (all [][]byte) {
		files := h.video(v.UUID).StreamingPlaylists[0].Files
		if len(files) != 2 {
			t.Fatalf("files are %+v, want 180p and 90p", files)
		}
		for _, f := range files {
			all = append(all, h.mustGet(waitContext(t), f.Download))
		}
		return all
	}
	want := downloads()
	h.awaitMetricValue("shoal_copies_bucket_put_recordings_total", 1)
	h.node.Stop()

	assert.NoError(t, os.RemoveAll(filepath.Join(o.Data, "recordings")))
	h = logInAsRoot(t, node.Start(t, o))
	for i, got := range downloads() {
		if !bytes.Equal(got, want[i]) {
			t.Errorf("download %d has %d bytes, want the same %d as before", i, len(got), len(want[i]))
		}
	}
}
