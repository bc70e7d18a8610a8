//shoal:test ci

package replica

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// TestProgressiveMP4FromBucket downloads a recording that is only in the bucket, with and without
// the sample cache that earlier releases did not upload. The first download then supplies it.
func TestProgressiveMP4FromBucket(t *testing.T) {
	a := newArchiveCluster(t, "a")
	b := a.begin()
	a.record(a.nodes["a"], b.session, 7, 0, length)
	a.end(b, 2*length*time.Second)
	a.settle(2)
	// download returns the file, and the number of media blocks that were read for its index.
	download := func(n *node) (file []byte, blocks int) {
		rec := must(n.Open(b.session))(t)
		r := must(rec.ProgressiveMP4(media.Main))(t).Open()
		defer r.Close()
		n.archive.blocks.Purge()
		assert.NoError(t, r.Prepare(t.Context()))
		blocks = n.archive.blocks.Len()
		return must(io.ReadAll(r))(t), blocks
	}
	want, _ := download(a.nodes["a"])

	if got, blocks := download(a.restart("a", true)); !bytes.Equal(got, want) || blocks > 0 {
		t.Errorf("got %d of %d bytes, and the index needed %d blocks of media", len(got), len(want), blocks)
	}
	assert.NoError(t, os.Remove(filepath.Join(a.server.Folder(), samplesObject(b.session, media.Main))))
	if got, blocks := download(a.restart("a", true)); !bytes.Equal(got, want) || blocks == 0 {
		t.Errorf("without a cache, got %d of %d bytes after %d blocks of media", len(got), len(want), blocks)
	}
	a.settle(1)
	if got, blocks := download(a.restart("a", true)); !bytes.Equal(got, want) || blocks > 0 {
		t.Errorf("after another restart, got %d of %d bytes after %d blocks of media", len(got), len(want), blocks)
	}
}
