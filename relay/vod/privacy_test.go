package vod

import (
	"net/http"
	"testing"
	"time"
)

// The server remembers a stream's recording so that DVR viewers can play to the end. It must not
// serve that recording after a later broadcast that had no DVR viewers.
func TestPastOfEarlierBroadcast(t *testing.T) {
	f := newFeed(t)
	library := f.onAir(time.Minute)
	s := newServer(t, library, f.hub, nil)
	want := func(when string, status int) {
		t.Helper()
		if w := get(s, base+"main-7-2.mp4"); w.Code != status {
			t.Errorf("%s: status %d, want %d", when, w.Code, status)
		}
	}
	f.begin().seconds(10)
	want("during the broadcast", http.StatusOK)
	clear(library.lives)
	want("after the broadcast", http.StatusOK)
	f.takeover().seconds(4).end()
	want("after the next broadcast", http.StatusNotFound)
}
