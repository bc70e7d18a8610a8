package vod

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/live/m3u8"
)

// TestNoAudioOnlyQuery requests each multivariant playlist that the player offers to AirPlay.
func TestNoAudioOnlyQuery(t *testing.T) {
	const query = "?" + m3u8.NoAudioOnlyQuery
	check := func(s http.Handler, file string) {
		t.Helper()
		forTV := listedFiles(get(s, base+file+query).Body.String())
		// This request comes second, to show that the two playlists are cached apart.
		plain := listedFiles(get(s, base+file).Body.String())
		if len(plain) != 2 || !strings.Contains(plain[1], "audio.m3u8") {
			t.Fatalf("%s lists %q, want video and then audio", file, plain)
		}
		if !slices.Equal(forTV, plain[:1]) {
			t.Errorf("%s lists %q, want %q", file+query, forTV, plain[:1])
		}
	}

	f := newFeed(t)
	front := newFront(t, f, newServer(t, f.onAir(time.Hour), f.hub, nil), nil)
	f.begin().seconds(10)
	for _, file := range []string{"master.m3u8", "classic.m3u8", PastFile} {
		check(front, file)
	}
	f.end()
	check(newServer(t, f.replay(), f.hub, nil), MasterFile(liveID))

	t.Run("radio", func(t *testing.T) {
		e := recordRadio(t)
		s := newServer(t, e.replay(), e.hub, nil)
		forTV := listedFiles(get(s, base+MasterFile(liveID)+query).Body.String())
		plain := listedFiles(get(s, base+MasterFile(liveID)).Body.String())
		if len(plain) == 0 || !slices.Equal(forTV, plain) {
			t.Errorf("the replay lists %q with the query, and %q without", forTV, plain)
		}
	})
}
