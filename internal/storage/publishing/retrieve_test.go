//shoal:test norace

package publishing

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// fakeUploads creates videos that stay in processing until the test finishes them.
type fakeUploads struct {
	catalog  *catalog.Catalog
	refusal  error
	last     catalog.NewUpload
	content  []byte
	readable string // the UUID of a video that fixture.unreadable does not affect
}

func (u *fakeUploads) Begin(_ context.Context, _, _ int64, details catalog.NewUpload) (string, error) {
	err := details.Check()
	u.last = details
	return details.UUID, errors.Join(err, u.refusal)
}

func (u *fakeUploads) Write(_ context.Context, _ int64, _ string, _ int64, r io.Reader) (_ int64, err error) {
	u.content, err = io.ReadAll(r)
	return int64(len(u.content)), err
}

func (u *fakeUploads) Complete(ctx context.Context, _ int64, _ string, _ *catalog.NewUpload) (catalog.Video, error) {
	return u.catalog.CreateUpload(ctx, u.last)
}

func (*fakeUploads) Cancel(int64, string) error { return nil }

// finishUpload settles, and ends the processing of the retrieved talk.
func (f *folderFixture) finishUpload(length time.Duration) catalog.Video {
	f.Helper()
	f.settle()
	last := f.uploads.last
	v, err := f.queue.Catalog.FinishUpload(f.Context(), last.UUID, catalog.Recording{Session: last.Session, Duration: length})
	assert.NoError(f, err)
	if v.Privacy != catalog.Private || v.Channel.ID != ownerID || string(f.uploads.content) != "media of "+uuidOf(f.talk) {
		f.Fatalf("retrieved %q as %+v", f.uploads.content, v)
	}
	f.uploads.readable = v.UUID
	return v
}

func TestOnlyCopyIsErasedOnceRetrieved(t *testing.T) {
	f := newFolderFixture(t)
	expectKept := func(detail string) {
		t.Helper()
		if s := f.expectStatus(f.talk, "removing only_copy"); !strings.Contains(s.Detail, detail) {
			t.Errorf("got %q, want %q", s.Detail, detail)
		}
		f.expectFiles(0, 1)
		f.expectAlerts(1)
	}
	f.unreadable = true
	f.uploads.refusal = errors.New("the disk is full")
	f.exec(`UPDATE video SET privacy = 3, duration = %d`, time.Minute)
	expectKept("the disk is full")

	f.uploads.refusal = nil
	f.refused.Store("GET")
	expectKept("500")

	f.refused.Store("")
	short := f.finishUpload(time.Second)
	expectKept("incomplete")

	f.delete(short.ID)
	whole := f.finishUpload(time.Minute)
	f.uploads.readable = ""
	expectKept("unreadable")

	f.uploads.readable = whole.UUID
	f.expectStatus(f.talk, "removed retrieved")
	f.expectFiles(0, 0)
	f.expectAlerts(0)

	f.unreadable = false
	f.edit(f.talk, "privacy = 1")
	f.expectStatus(f.talk, "published")
}

func TestFreedCopyIsRetrievedWithoutMove(t *testing.T) {
	f := newFolderFixture(t)
	f.refused.Store("MOVE")
	f.edit(f.talk, "privacy = 3")
	f.free(f.talk)
	f.expectFiles(1, 0)
	f.finishUpload(time.Minute)
	f.expectFiles(0, 0)
	f.expectAlerts(0)
}

func TestOutdatedCopyMayBeShorter(t *testing.T) {
	f := newFolderFixture(t)
	f.unreadable = true
	f.edit(f.talk, "duration = 3600e9") // a moved cut has added one part and removed another
	f.trim(f.talk)
	f.finishUpload(time.Minute)
	f.expectFiles(0, 0)
}
