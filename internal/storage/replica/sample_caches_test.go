//shoal:test ci

package replica

import (
	"io"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// TestSampleCachesAwaitUpgrade checks that no copy, upload or download writes a file that release
// 0.6.0 takes for damage, until the cluster can no longer return to it.
func TestSampleCachesAwaitUpgrade(t *testing.T) {
	a := newArchiveCluster(t, "a", "b")
	a.upgrading.Store(true)
	replicate := func() string {
		b := a.begin()
		a.record(a.nodes["a"], b.session, 7, 0, length)
		recording.RemoveCaches(must(a.nodes["a"].store.Recording(b.session))(t))
		a.end(b, 2*length*time.Second)
		a.cluster.rounds(3)
		a.settle(2)
		return b.session
	}
	hasCache := func(id, session string) bool {
		dir := must(a.nodes[id].store.Recording(session))(t)
		return len(must(filepath.Glob(filepath.Join(dir, "*.samples")))(t)) > 0
	}
	download := func(session string) {
		rec := must(a.nodes["b"].Open(session))(t)
		file := must(rec.ProgressiveMP4(media.Main))(t).Open()
		defer file.Close()
		must(io.Copy(io.Discard, file))(t)
	}

	earlier := replicate()
	download(earlier)
	if hasCache("a", earlier) || hasCache("b", earlier) {
		t.Error("a cache was written before the upgrade")
	}
	a.upgrading.Store(false)
	download(earlier)
	if !hasCache("b", earlier) {
		t.Error("a download after the upgrade has not written the cache")
	}
	if !hasCache("b", replicate()) {
		t.Error("a new replica has no cache")
	}
}
