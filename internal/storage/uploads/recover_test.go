package uploads

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

func TestFileIsRemovedOnlyAfterConversionOrDeletion(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name                               string
		deleted, restored, failed, damaged bool
	}{
		{name: "deleted", deleted: true},
		{name: "older backup restored", restored: true},
		{name: "failed before a restore", restored: true, failed: true},
		{name: "damaged metadata", damaged: true},
		{name: "damaged metadata and a restore", damaged: true, restored: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t)
			u := w.open(t)
			id := w.upload(t, u, song(t))
			if tt.failed {
				assert.NoError(t, u.keepFailed(u.files[id]))
			}
			if tt.damaged {
				assert.NoError(t, os.WriteFile(filepath.Join(u.Folder, id+metadataExt), make([]byte, 512), 0o600))
			}
			if w.restored = tt.restored; tt.restored || tt.deleted {
				clear(w.videos)
				clear(w.uploads)
			}

			u = w.open(t)
			record, kept := u.Record, false
			u.Record = func(ctx context.Context, flv io.Reader, dir string, at func(time.Duration)) (recording.Summary, error) {
				kept = true
				return record(ctx, flv, dir, at)
			}
			w.discard = func(string) error { kept = false; return nil }
			assert.NoError(t, u.removeDeleted(t.Context()))
			for f, l := u.reserveNext(); f != nil; f, l = u.reserveNext() {
				assert.NoError(t, u.process(t.Context(), f, l))
				u.releaseLane(f, l)
			}
			if kept == tt.deleted || len(u.files) > 0 {
				t.Errorf("recording kept = %t, with %d files left", kept, len(u.files))
			}
			if v, known := w.videos[id]; known && v.State != catalog.Published {
				t.Errorf("state = %v, want Published", v.State)
			}
		})
	}
}

func TestUntrackedReplicaIsRecovered(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	u := w.openAs(t, "n2", "replicas")
	id := w.addReplica(t, u)
	w.restored = true
	clear(w.videos)
	if err := u.takeOverLost(t.Context()); err != nil || u.replicas[id] == nil {
		t.Fatalf("the replica was not kept: %v", err)
	}
	w.now = w.now.Add(nodeLostAfter)
	if err := u.takeOverLost(t.Context()); err != nil || u.files[id] == nil {
		t.Errorf("the replica was not queued after its owner was lost: %v", err)
	}
}
