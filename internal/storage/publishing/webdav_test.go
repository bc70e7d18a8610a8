// These tests run the steps of the queue one by one.
//
//shoal:test norace

package publishing

import (
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"golang.org/x/net/webdav"

	"shoal/internal/testkit/assert"
)

// folderFixture has a WebDAV folder with one published talk.
type folderFixture struct {
	*fixture
	dir       string
	talk      int64
	refused   atomic.Value // a method
	onRequest atomic.Pointer[func(*http.Request)]
}

func newFolderFixture(t *testing.T) *folderFixture {
	f := &folderFixture{dir: t.TempDir()}
	dav := &webdav.Handler{FileSystem: webdav.Dir(f.dir), LockSystem: webdav.NewMemLS()}
	f.fixture = newFixture(t, kindWebDAV, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if observe := f.onRequest.Load(); observe != nil {
			(*observe)(r)
		}
		if r.Method == f.refused.Load() {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		dav.ServeHTTP(w, r)
	}))
	f.exec(`UPDATE user SET quota = -1, daily_quota = -1`)
	f.videos = 100 // the catalog gives the lower IDs to retrieved videos
	f.talk = f.addTalk("Keynote")
	f.expectFiles(1, 0)
	return f
}

func (f *folderFixture) expectFiles(wantVisible, wantHidden int) (visible []string) {
	f.Helper()
	f.settle()
	visible, _ = filepath.Glob(f.dir + "/[^.]*/*.mp4")
	hidden, _ := filepath.Glob(f.dir + "/.*/*.mp4")
	sealed, _ := filepath.Glob(f.dir + "/.*/*.sealed")
	hidden = append(hidden, sealed...)
	if len(visible) != wantVisible || len(hidden) != wantHidden {
		f.Fatalf("the folder has %q and %q, want %d visible and %d hidden", visible, hidden, wantVisible, wantHidden)
	}
	return visible
}

func (f *folderFixture) expectAlerts(want int) {
	f.Helper()
	problems, err := f.queue.Store.Problems(f.Context())
	assert.NoError(f, err)
	if len(problems.OnlyCopies) != want {
		f.Fatalf("got %+v, want %d alerts", problems, want)
	}
}

func TestOnlyCopyIsHidden(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*folderFixture)
		visible int
	}{
		"readable again": {func(f *folderFixture) { f.unreadable = false }, 0},
		"public again":   {func(f *folderFixture) { f.edit(f.talk, "privacy = 1") }, 1},
		"deleted":        {func(f *folderFixture) { f.delete(f.talk) }, 0},
		"removed":        {func(f *folderFixture) { f.act("remove", f.talk) }, 0},
		"user deleted":   {func(f *folderFixture) { f.exec(`DELETE FROM user WHERE id = %d`, ownerID) }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFolderFixture(t)
			link := f.expectStatus(f.talk, "published").URL
			f.unreadable = true
			f.refused.Store("MOVE")
			f.edit(f.talk, "privacy = 3")
			if s := f.expectStatus(f.talk, "removing only_copy"); s.Private || s.URL != link || s.Detail == "" {
				t.Errorf("while the copy cannot be moved: %+v", s)
			}
			f.expectAlerts(1)

			f.refused.Store("")
			if s := f.expectStatus(f.talk, "removing only_copy"); !s.Private || s.URL == link {
				t.Errorf("after the move: %+v", s)
			}
			f.expectFiles(0, 1)
			f.expectAlerts(1)

			c.change(f)
			f.expectFiles(c.visible, 0)
			f.expectAlerts(0)
		})
	}
}

func TestTryAgainDoesNotUndoLaterDeletionInFolder(t *testing.T) {
	f := newFolderFixture(t)
	f.act("publish", f.talk)
	files := f.expectFiles(1, 0)
	assert.NoError(f, os.Remove(files[0]))
	f.edit(f.talk, "name = 'Edited'")
	f.expectFiles(0, 0)
}

func TestReplaceInFolder(t *testing.T) {
	f := newFolderFixture(t)
	f.refused.Store("PUT")
	f.act("replace", f.talk)
	f.expectStatus(f.talk, "waiting server_error")
	f.expectFiles(0, 1)
	f.expectAlerts(0)
	f.refused.Store("")
	files := f.expectFiles(1, 0)

	assert.NoError(f, os.Remove(files[0]))
	f.edit(f.talk, "description = 'Edited'")
	f.expectStatus(f.talk, "published refused")
	f.act("publish", f.talk)
	f.expectStatus(f.talk, "published")
	f.expectFiles(1, 0)

	// A storage limit leaves the old copy as the only one.
	f.refused.Store("PUT")
	f.act("replace", f.talk)
	f.expectFiles(0, 1)
	f.free(f.talk)
	f.expectFiles(1, 0)
}

func TestTrimDoesNotWaitForReplacement(t *testing.T) {
	f := newFolderFixture(t)
	f.refused.Store("PUT")
	f.act("replace", f.talk)
	f.expectFiles(0, 1)
	f.trim(f.talk)
	f.expectFiles(0, 0)
	f.refused.Store("")
	f.expectFiles(1, 0)
}
