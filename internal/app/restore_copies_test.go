package app_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/webdav"

	"shoal/internal/admin/alerts"
	"shoal/internal/app/apptest"
	"shoal/internal/storage/publishing"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// sharedFolder is a WebDAV server.
type sharedFolder struct {
	url, dir       string
	allowDownloads func() // they wait until it is called
}

func startSharedFolder(t *testing.T) sharedFolder {
	dir := t.TempDir()
	dav := &webdav.Handler{FileSystem: webdav.Dir(dir), LockSystem: webdav.NewMemLS()}
	held, release := context.WithCancel(t.Context())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			<-held.Done()
		}
		dav.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return sharedFolder{url: server.URL + "/talks", dir: dir, allowDownloads: release}
}

// connect returns the destination's path.
func (f sharedFolder) connect(c adminClient) string {
	var reply struct{ ID string }
	c.must("POST", "/publishing", fmt.Sprintf(`{"kind":"webdav","url":%q,"username":"user","password":"secret"}`, f.url), &reply)
	return "/publishing/" + reply.ID
}

// await waits until the page lists these copies, each as "NAME STATE REASON", and checks the folder's videos.
func (f sharedFolder) await(c adminClient, files []string, copies ...string) (uuids map[string]string) {
	c.Helper()
	eventually.NoError(c, "the copies", func() error {
		var status publishing.Status
		c.must("GET", "/publishing", "", &status)
		var got []string
		uuids = map[string]string{}
		for _, v := range status.Destinations[0].Videos {
			name, _, _ := strings.Cut(v.Name, " ")
			got, uuids[name] = append(got, strings.TrimSpace(fmt.Sprint(name, " ", v.State, " ", v.Reason))), v.UUID
		}
		if slices.Sort(got); !slices.Equal(got, copies) {
			return fmt.Errorf("got %q, want %q", got, copies)
		}
		return nil
	})
	found, _ := filepath.Glob(f.dir + "/talks/*/*.mp4")
	for i, name := range found {
		found[i], _, _ = strings.Cut(strings.TrimSuffix(filepath.Base(name), ".mp4"), " ")
	}
	if slices.Sort(found); !slices.Equal(found, files) {
		c.Fatalf("the folder has %q, want %q", found, files)
	}
	return uuids
}

func TestRestoreErasesNoCopy(t *testing.T) {
	testenv.Program(t, "ffmpeg")
	t.Parallel()
	folder := startSharedFolder(t)
	cfg := apptest.Config(t, "--broadcast.grace", "1s")
	old, c := startOldMill(t, cfg)
	destination := folder.connect(c)
	publish := func(name string) string {
		uuid := c.recordReplay(old)
		c.must("PUT", "/../videos/"+uuid, fmt.Sprintf(`{"name":%q}`, name), nil)
		c.must("POST", destination+"/videos", fmt.Sprintf(`{"action":"publish","videos":[%q]}`, uuid), nil)
		return uuid
	}
	freed, lost := publish("Freed"), publish("Lost")
	folder.await(c, []string{"Freed", "Lost"}, "Freed published", "Lost published")
	var backup []byte
	c.must("GET", stateBackup, "", &backup)

	assert.NoError(t, old.FreeReplay(t.Context(), freed))
	later := publish("Later")
	all := []string{"Freed", "Later", "Lost"}
	folder.await(c, all, "Freed published freed", "Later published", "Lost published")
	// Continuing at the same link gives the replay another UUID.
	c.must("POST", "/studio/"+later+"/reopen", "", nil)
	eventually.NoError(c, "the copy to follow its replay", func() error {
		if folder.await(c, all, "Freed published freed", "Later published", "Lost published")["Later"] == later {
			return fmt.Errorf("it belongs to the stream")
		}
		return nil
	})
	// Details that are still unsent at the restore would be replaced by those of the recovered video.
	eventually.NoError(c, "the copies' details to be sent", func() error { return old.CheckCopiesDescribed(t.Context()) })
	c.must("PUT", "/../videos/"+later, `{"privacy":3}`, nil) // saves the list
	session := old.RecordingOf(t, lost)
	old.Stop()
	assert.NoError(t, os.RemoveAll(filepath.Join(cfg.Data, "recordings", session)))

	_, c = restoreWithOldDisk(t, cfg, backup)
	c.wantGuestStatus("freed replay", "/videos/"+freed, http.StatusOK)
	c.must("PUT", "/../users/1", `{"videoQuota":1}`, nil) // so that the copy cannot be saved here
	c.must("PUT", "/../videos/"+lost, `{"privacy":3}`, nil)
	uuids := folder.await(c, all, "Freed published", "Lost removing only_copy", "Recovered published")
	if hidden, _ := filepath.Glob(folder.dir + "/talks/.*/Lost.mp4"); len(hidden) != 1 {
		t.Error("the only copy is still at its link")
	}
	eventually.NoError(c, "the alert", func() error {
		var reply struct{ Problems []alerts.Problem }
		c.must("GET", "/problems", "", &reply)
		if !slices.ContainsFunc(reply.Problems, func(p alerts.Problem) bool { return p.Kind == "only_copy" && p.Subject == lost }) {
			return fmt.Errorf("got %+v", reply.Problems)
		}
		return nil
	})
	c.must("DELETE", "/../videos/"+uuids["Recovered"], "", nil)
	folder.await(c, []string{"Freed", "Lost"}, "Freed published", "Lost removing only_copy") // a deletion waits for no download

	hidden, _ := filepath.Glob(folder.dir + "/talks/.*/Lost.mp4")
	original, err := os.ReadFile(hidden[0])
	assert.NoError(t, err)
	folder.allowDownloads()
	eventually.NoError(c, "the copy to be encrypted", func() error {
		if readable, _ := filepath.Glob(folder.dir + "/talks/.*/Lost.*"); len(readable) > 0 {
			return fmt.Errorf("got %q", readable)
		}
		return nil
	})
	var downloaded []byte
	c.must("GET", destination+"/videos/"+lost+"/file", "", &downloaded)
	if !bytes.Equal(downloaded, original) {
		t.Error("the owner's download differs from the copy")
	}

	c.must("PUT", "/../users/1", `{"videoQuota":-1}`, nil)
	c.must("PUT", destination, `{}`, nil) // ends the wait after the failure
	folder.await(c, []string{"Freed"}, "Freed published", "Lost removed retrieved")
	var mine struct{ Data []struct{ UUID, Name string } }
	c.must("GET", "/../users/me/videos?search=WebDAV", "", &mine)
	if len(mine.Data) != 1 || mine.Data[0].Name != "Lost (WebDAV)" {
		t.Fatalf("the owner has %+v, want the retrieved copy", mine.Data)
	}
	c.wantGuestStatus("retrieved copy", "/videos/"+mine.Data[0].UUID, http.StatusUnauthorized)
	c.must("POST", destination+"/videos", fmt.Sprintf(`{"action":"remove","videos":[%q]}`, lost), nil)
	folder.await(c, []string{"Freed"}, "Freed published", "Lost removed")

	c.must("POST", destination+"/withdraw", "", nil)
	eventually.NoError(c, "the folder to be emptied and disconnected", func() error {
		var status publishing.Status
		c.must("GET", "/publishing", "", &status)
		if files, _ := filepath.Glob(folder.dir + "/talks/*"); len(files)+len(status.Destinations) > 0 {
			return fmt.Errorf("got %q and %+v", files, status)
		}
		return nil
	})
}
