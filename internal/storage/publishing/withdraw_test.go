//shoal:test norace

package publishing

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/peertube"
)

// reveals reports whether the name or the content of anything in the folder has one of the texts.
func (f *folderFixture) reveals(texts ...string) bool {
	var all string
	assert.NoError(f, fs.WalkDir(os.DirFS(f.dir), ".", func(name string, entry fs.DirEntry, err error) error {
		all += name
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return nil
		}
		data, err := os.ReadFile(filepath.Join(f.dir, name))
		all += string(data)
		return err
	}))
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(all, text) })
}

func TestFreedCopyIsDeletedWithItsUser(t *testing.T) {
	tube := newTubeFixture(t, peertube.State{})
	talk := tube.addTalk("Keynote")
	tube.expectVideos("Keynote:1")
	tube.free(talk)
	tube.expectStatus(talk, "published freed")
	tube.exec(`DELETE FROM user WHERE id = %d`, ownerID)
	tube.expectVideos()

	folder := newFolderFixture(t)
	folder.free(folder.talk)
	folder.expectStatus(folder.talk, "published freed")
	folder.exec(`DELETE FROM user WHERE id = %d`, ownerID)
	folder.expectFiles(0, 0)
}

func TestCopiesAreRemovedBeforeDisconnecting(t *testing.T) {
	f := newFolderFixture(t)
	freed := f.addTalk("Freed")
	f.expectFiles(2, 0)
	f.free(freed)
	f.refused.Store("DELETE")
	assert.NoError(t, f.queue.Store.updateDestination(t.Context(), destinationID, (*destination).startLeaving))
	f.addTalk("Later")
	f.expectStatus(freed, "removing server_error")
	f.expectFiles(2, 0)

	f.refused.Store("")
	f.expectFiles(0, 0)
	if _, err := f.queue.Store.destination(t.Context(), destinationID); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("the destination is still connected: %v", err)
	}
}

func TestOnlyCopyIsSealedIfItCannotBeSaved(t *testing.T) {
	for _, refused := range []string{"", "MOVE"} {
		t.Run("refusing "+refused, func(t *testing.T) {
			f := newFolderFixture(t)
			f.refused.Store(refused)
			f.unreadable = true
			f.uploads.refusal = errors.New("the disk is full")
			f.edit(f.talk, "privacy = 3")
			status := f.expectStatus(f.talk, "removing only_copy")
			if !status.Sealed || !strings.HasPrefix(status.URL, "/api/") || f.reveals("Keynote", "media of") {
				t.Fatalf("the copy can be read, or its key is shown: %+v", status)
			}
			it, err := f.queue.Store.item(t.Context(), destinationID, uuidOf(f.talk))
			assert.NoError(t, err)
			assert.NoError(t, f.queue.folder(it.to).Download(t.Context(), it.Hidden, func(content io.Reader) error {
				data, err := io.ReadAll(content)
				if string(data) != "media of "+uuidOf(f.talk) {
					t.Errorf("the sealed copy has %q", data)
				}
				return err
			}))

			f.refused.Store("")
			f.edit(f.talk, "privacy = 1")
			f.expectStatus(f.talk, "removing only_copy")
			f.unreadable = false
			f.expectStatus(f.talk, "published")
			f.expectFiles(1, 0)
		})
	}
}

func TestRemovedNameLeavesFolder(t *testing.T) {
	for name, between := range map[string]func(*folderFixture){
		"current":  func(*folderFixture) {},
		"outdated": func(f *folderFixture) { f.exec(`UPDATE recording SET duration = 9000`) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFolderFixture(t)
			f.edit(f.talk, "name = 'Keynote by Ann Smith'")
			f.settle()
			between(f)
			f.edit(f.talk, "name = 'Opening: 100% été'")
			files := f.expectFiles(1, 0)
			if f.reveals("Smith", "Keynote") || filepath.Base(files[0]) != "Opening 100 été.mp4" {
				t.Errorf("the folder has %q, or an old title", files)
			}
			f.delete(f.talk)
			f.expectFiles(0, 0)
		})
	}
}

func TestInterruptedRenaming(t *testing.T) {
	for name, c := range map[string]struct {
		change          func(*folderFixture)
		visible, hidden int
	}{
		"continued":            {func(*folderFixture) {}, 1, 0},
		"deleted":              {func(f *folderFixture) { f.delete(f.talk) }, 0, 0},
		"only copy restricted": {func(f *folderFixture) { f.unreadable = true; f.edit(f.talk, "privacy = 3") }, 0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFolderFixture(t)
			f.onRequest.Store(new(func(r *http.Request) {
				if r.Method == "MOVE" && strings.HasSuffix(r.URL.Path, ".txt") {
					f.refused.Store("MOVE")
				}
			}))
			f.edit(f.talk, "name = 'Opening'")
			f.expectStatus(f.talk, "updating server_error")
			f.onRequest.Store(nil)
			f.refused.Store("")
			c.change(f)
			f.expectFiles(c.visible, c.hidden)
			if f.reveals("Keynote") {
				t.Error("the old title is left")
			}
		})
	}
}

func TestStepStopsWhenItsVideoIsRestricted(t *testing.T) {
	f := newFolderFixture(t)
	secret := f.addTalk("Secret")
	f.onRequest.Store(new(func(r *http.Request) {
		switch r.Method {
		case "MKCOL": // the upload's last request without media
			f.edit(secret, "privacy = 3")
		case "PUT":
			t.Errorf("%s was sent after the restriction", r.URL.Path)
		}
	}))
	f.expectFiles(1, 0)
}

func TestRevokedAccountGetsNoStream(t *testing.T) {
	f := newTubeFixture(t, peertube.State{})
	assert.NoError(t, f.queue.Store.updateDestination(t.Context(), destinationID, func(d *destination) {
		d.Lives = []remoteLive{{ID: "live", UsedBy: "stream", InUse: true}}
	}))
	f.restream = "key"
	revocation := grants.Revocation{Registry: &grants.Registry{Proposer: f.db, Reader: f.db}, Grant: grants.Grant{Subject: destinationID}}
	assert.NoError(t, Grants(f).Revoke(t.Context(), revocation))
	if f.restream != "" {
		t.Error("the restream continues")
	}
}
