package web_test

import (
	"net/http"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
)

const (
	failureNotice   = "#failure-notice"
	noFailureNotice = `!document.querySelector('#failure-notice')`
)

// TestFailedRequestsAreShown fails requests that have no place of their own for an error.
func TestFailedRequestsAreShown(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	owner := s.newUser(roleUser)
	replay := s.newReplay(owner, "Harbour festival", 4*time.Second)
	p := s.openAs(owner, browser.Emulation{Width: 390, Height: max(800, *height), Phone: true})

	// A poll reports its failure, continues, and removes the notice when it succeeds.
	live := owner.newStream("Evening concert", nil)
	s.fail("/api/v1/shoal/problems", http.StatusInternalServerError)
	p.Goto(s.URL + "/studio/" + live.uuid)
	p.Wait(waitTimeout, contains(failureNotice, "may be out of date")+" && "+contains(failureNotice, "Server error"))
	auditPage(t, p, "failure-notice")
	s.restore()
	p.Wait(waitTimeout, noFailureNotice)

	// A rating is taken back, and the page says why.
	p.Goto(s.URL + "/w/" + replay)
	s.fail("/api/v1/videos/"+replay+"/rate", http.StatusInsufficientStorage)
	p.Wait(waitTimeout, visible("#rate-like"))
	p.Click("#rate-like")
	p.Wait(waitTimeout, contains(failureNotice, "disk is full"))
	p.Click(failureNotice + " button")
	p.Wait(waitTimeout, noFailureNotice)

	// The replay editor has its own place for a refused download.
	p.Goto(s.URL + "/my/videos/" + replay)
	p.Wait(waitTimeout, visible("#download"))
	s.fail(browser.Eval[string](p, `document.querySelector('#download').pathname`), http.StatusServiceUnavailable)
	p.Click("#download")
	p.Wait(waitTimeout, visible("#download-failure"))

	// Nothing catches the failure of this download.
	p.Goto(s.URL + "/my/event-report")
	p.Wait(waitTimeout, visible("#report-none"))
	s.fail("/api/v1/shoal/event-report", http.StatusServiceUnavailable)
	p.Do(`document.querySelector('#report-csv').click()`) // it is hidden without talks
	p.Wait(waitTimeout, contains(failureNotice, "Server error"))
}

func TestWatchPageIgnoresOptionalFailures(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	replay := s.newReplay(s.newUser(roleUser), "Harbour festival", 10*time.Second)
	video := "/api/v1/videos/" + replay
	for _, path := range []string{video + "/views", video + "/captions", video + "/comment-threads", "/api/v1/config"} {
		s.fail(path, http.StatusInternalServerError)
	}
	p := s.open(browser.Emulation{})
	p.Goto(s.URL + "/w/" + replay)
	p.Wait(waitTimeout, `document.querySelector('video').currentTime > 6`) // longer than the notice's delay
	if s.count(video+"/views") == 0 {
		t.Error("no optional request has failed")
	}
	if !browser.Eval[bool](p, noFailureNotice) {
		t.Error("a guest sees the failure of an optional request")
	}
}
