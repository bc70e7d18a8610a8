package app_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants/access"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
)

// waitingGrants returns the IDs of the grants that wait for review, by kind.
func (c adminClient) waitingGrants() map[string][]string {
	c.Helper()
	var list struct{ Grants []access.Grant }
	c.must("GET", "/access", "", &list)
	waiting := map[string][]string{}
	for _, g := range list.Grants {
		if g.Waiting {
			waiting[g.Kind] = append(waiting[g.Kind], g.ID)
		}
	}
	return waiting
}

// confirmReview confirms the waiting grants of some kinds, or of all.
func (c adminClient) confirmReview(kinds ...string) {
	c.Helper()
	for kind, ids := range c.waitingGrants() {
		if len(kinds) == 0 || slices.Contains(kinds, kind) {
			c.must("POST", "/access/confirm", `{"ids":["`+strings.Join(ids, `","`)+`"]}`, nil)
		}
	}
}

// connectionCounter returns the address of a server, and a function that counts its connections.
func connectionCounter(t *testing.T) (address string, count func() int32) {
	var n atomic.Int32
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			n.Add(1)
		}
	}
	server.Start()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String(), func() int32 { return n.Swap(0) }
}

// keepPublishing sends the demo clip to a stream until the test ends.
func (s *restoredSite) keepPublishing(uuid string) {
	clip, err := encoder.Demo()
	assert.NoError(s, err)
	key := s.field("streamKey", "GET", "/../videos/live/"+uuid, "")
	publisher := encoder.Publisher{URL: "rtmp://" + s.node.Addr("rtmp").String() + "/live/" + key, Source: clip.Loop()}
	done := make(chan error, 1)
	go func(ctx context.Context) { done <- publisher.Run(ctx) }(s.Context())
	s.Cleanup(func() { <-done })
}

func (s *restoredSite) awaitText(path, want string) {
	s.Helper()
	eventually.NoError(s, want, func() error {
		if reply := s.text("GET", path, ""); !strings.Contains(reply, want) {
			return errors.New(reply)
		}
		return nil
	})
}

func TestRestoredGrantsWaitForReview(t *testing.T) {
	t.Parallel()
	s := startRestoredSite(t)
	camera, cameraCount := connectionCounter(t)
	target, targetCount := connectionCounter(t)
	hook, hookCount := connectionCounter(t)
	counts := map[string]func() int32{"source": cameraCount, "restream": targetCount, "webhook": hookCount}
	webdav, folder := foreign.FreeAddress(t), t.TempDir()
	foreign.NginxWebDAV(t, webdav, folder, "user", "password")
	copies := func() []string {
		files, _ := filepath.Glob(filepath.Join(folder, "talks", "*", "*.mp4"))
		return files
	}

	pulled, restreamed, scheduled := s.createStream(), s.createStream(), s.createStream()
	s.must("PUT", "/lives/"+pulled+"/pull", `{"url":"http://`+camera+`/live.m3u8"}`, nil)
	s.must("PUT", "/lives/"+restreamed+"/restream", `{"targets":[{"url":"rtmp://`+target+`/live","key":"secret"}]}`, nil)
	webhook := s.field("id", "POST", "/webhooks", `{"name":"Chat","url":"http://`+hook+`","events":["report.created"]}`)
	start := time.Now().UTC().Add(-time.Hour)
	rule := fmt.Sprintf(`{"repeat":"once","date":%q,"start":%q,"end":%q}`, start.Format(time.DateOnly), start.Format("15:04"), start.Add(3*time.Hour).Format("15:04"))
	s.must("PUT", "/lives/"+scheduled+"/calendar", `{"timeZone":"UTC","times":[`+rule+`]}`, nil)
	account := s.field("id", "POST", "/publishing", `{"kind":"webdav","url":"http://`+webdav+`/talks","username":"user","password":"password"}`)
	s.must("PUT", "/publishing/"+account, `{"automatic":[1]}`, nil)
	published := s.recordReplay(s.node)
	s.awaitText("/publishing", `"state":"published"`)
	if len(copies()) != 1 || len(s.waitingGrants()) > 0 {
		t.Fatalf("before the restore: copies %v, waiting %v", copies(), s.waitingGrants())
	}
	backup := s.text("GET", stateBackup, "")
	s.node.Stop()
	cameraCount()

	cfg := s.replaceCard(backup)
	s.node.Stop()
	s.node = apptest.StartWithOptions(t, cfg, app.Options{IsClockCorrect: func() bool { return true }})
	s.adminClient = logInAsRoot(t, s.node)
	s.keepPublishing(restreamed)
	s.keepPublishing(scheduled)
	s.must("POST", "/webhooks/"+webhook+"/test", "", nil)
	s.recordReplay(s.node)
	s.awaitText("/publishing", `"reason":"review"`)
	s.awaitText("/lives/"+pulled+"/pull", `"reason":"review"`)
	s.awaitText("/lives/"+restreamed+"/restream", `"reason":"review"`)
	s.awaitText("/problems", `"review_pending"`)
	s.awaitText("/../videos/"+restreamed, `"label":"Published"`)

	// Neither a withdrawal nor a new grant waits.
	s.must("PUT", "/../videos/"+published, `{"privacy":3}`, nil)
	eventually.NoError(s, "the copy's removal", func() error {
		if len(copies()) > 0 {
			return fmt.Errorf("copies %v", copies())
		}
		return nil
	})
	awaitConnection := func(what string, count func() int32) {
		eventually.NoError(s, "the "+what, func() error {
			if count() == 0 {
				return errors.New("no connection")
			}
			return nil
		})
	}
	newCamera, newCameraCount := connectionCounter(t)
	s.must("PUT", "/lives/"+s.createStream()+"/pull", `{"url":"http://`+newCamera+`/live.m3u8"}`, nil)
	awaitConnection("new source", newCameraCount)

	if strings.Contains(s.text("GET", "/../videos/"+scheduled, ""), `"label":"Published"`) {
		t.Error("a scheduled stream has gone live")
	}
	for kind, count := range counts {
		if count() > 0 {
			t.Errorf("the %s was used before its review", kind)
		}
		s.confirmReview(kind)
		awaitConnection(kind, count)
	}
	if waiting := s.waitingGrants(); len(waiting) != 2 || len(copies()) > 0 {
		t.Errorf("waiting %v, copies %v; want the calendar and the account to wait", waiting, copies())
	}
	s.confirmReview()
	s.awaitText("/../videos/"+scheduled, `"label":"Published"`)
	s.awaitText("/publishing", `"state":"published"`)
	if strings.Contains(s.text("GET", "/session", ""), "reviewPending") {
		t.Error("the review is still pending")
	}
}

// TestRestoredSlotWaitsForReview restores a station's slot that was removed after the backup.
func TestRestoredSlotWaitsForReview(t *testing.T) {
	t.Parallel()
	s := startRestoredSite(t)
	playlist := s.field("uuid", "POST", "/../video-playlists", `{"displayName":"Music","privacy":1,"videoChannelId":1}`)
	s.must("POST", "/../video-playlists/"+playlist+"/videos", fmt.Sprintf(`{"videoId":%q}`, s.recordReplay(s.node)), nil)
	stream, _ := s.newPermanentStream(catalog.Public)
	api := "/lives/" + stream
	const schedule = `{"timeZone":"UTC","slots":[{"name":%q,"days":[1,2,3,4,5,6,7],"start":"00:00","end":"00:00","playlist":%q}]}`
	s.must("PUT", api+"/schedule", fmt.Sprintf(schedule, "Removed", playlist), nil)
	backup := s.text("GET", stateBackup, "")
	const otherSlot = `{"timeZone":"UTC","slots":[{"name":"Other","days":[1],"start":"03:00","end":"04:00","playlist":%q}]}`
	s.must("PUT", api+"/schedule", fmt.Sprintf(otherSlot, playlist), nil)

	s.replaceCard(backup)
	s.must("POST", api+"/on-air", "", nil)
	s.awaitText(api+"/schedule", `"reason":"review"`)
	for range 20 { // a confirmed slot starts within a second
		if reply := s.text("GET", api+"/on-air", ""); !strings.Contains(reply, `"track":null`) {
			t.Fatalf("on the air before the review: %s", reply)
		}
		time.Sleep(100 * time.Millisecond)
	}
	if reply := s.text("GET", api+"/program", ""); strings.Contains(reply, "Removed") {
		t.Errorf("the public program before the review: %s", reply)
	}
	s.confirmReview("station schedule")
	if reply := s.text("GET", api+"/program", ""); !strings.Contains(reply, "Removed") {
		t.Fatalf("the public program after the review: %s", reply)
	}
	s.must("POST", api+"/on-air", "", nil)
	s.awaitText(api+"/on-air", `"source":"schedule"`)
}
