package app_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

// TestRestoreWithoutListHidesVideos restores a default download after the card and its list were lost.
func TestRestoreWithoutListHidesVideos(t *testing.T) {
	t.Parallel()
	s := startRestoredSite(t)
	replay, deleted, protected := s.recordReplay(s.node), s.createStream(), s.createStream()
	s.must("PUT", "/../videos/"+protected, `{"privacy":5,"videoPasswords":["a password"]}`, nil)
	published := s.field("publishedAt", "GET", "/../videos/"+replay, "")
	backup := s.text("GET", "/backup", "")
	s.must("DELETE", "/../videos/"+deleted, "", nil)

	restore := func(name string, spoilDisk func()) {
		t.Helper()
		s.node.Stop()
		spoilDisk()
		s.replaceCard(backup)
		for _, video := range []string{replay, deleted, protected} {
			s.wantGuestStatus(name, "/videos/"+video, http.StatusUnauthorized)
		}
		if waiting := s.waitingGrants()["video"]; len(waiting) != 3 {
			t.Fatalf("%s: the videos %v wait, want 3", name, waiting)
		}
		s.must("POST", "/backups", "", nil) // starts this card's list
	}
	restore("damaged list", func() {
		lists, _ := filepath.Glob(filepath.Join(s.disk, ".backups", "*.restrictions"))
		assert.NoError(t, os.Truncate(lists[0], 20))
	})
	restore("new disk", func() {
		assert.NoError(t, os.RemoveAll(s.disk))
		assert.NoError(t, os.Mkdir(s.disk, 0o700))
	})
	restore("list from before a review", func() {})

	s.awaitText("/problems", `"review_pending"`)
	s.must("DELETE", "/access/video-"+deleted, "", nil)
	s.confirmReview()
	s.wantGuestStatus("kept private", "/videos/"+deleted, http.StatusUnauthorized)
	s.wantGuestStatus("confirmed", "/videos/"+replay, http.StatusOK)
	s.must("POST", "/lives/"+protected+"/unlock", `{"password":"a password"}`, nil)
	reply := s.text("GET", "/../videos/"+replay, "")
	if !strings.Contains(reply, published) || strings.Contains(reply, `"mediaMissing":true`) {
		t.Errorf("the replay has lost its date or its media: %s", reply)
	}
}
