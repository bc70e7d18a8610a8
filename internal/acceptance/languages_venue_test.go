//go:build linux

//shoal:test playback

package acceptance

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/simulate/stamp"
	"shoal/internal/testkit/testenv"
)

// TestLanguageAtVenue checks that a language has its parent's safety delay, and that one can be
// added while the venue's line is down.
func TestLanguageAtVenue(t *testing.T) {
	testenv.SoakOnly(t)
	parallelHeavy(t, 2*time.Minute)
	v := newVenueStudio(t)
	publish := func(key string, c *encoder.Clip) {
		p := encoder.Publisher{URL: v.board.Server() + "/" + key, Source: c.Loop(), Mark: true}
		var running sync.WaitGroup
		running.Go(func() { _ = v.boardHost.Do(func() { t.Log("publish:", p.Run(t.Context())) }) })
		t.Cleanup(running.Wait)
	}
	// awaitAge waits until the language's newest audio is about as old as wanted.
	awaitAge := func(h *site, code string, want time.Duration) {
		t.Helper()
		v.awaitReply(h, "/lives/"+v.uuid+"/audio", `"code":"`+code+`"[^}]*"speaking":true`)
		var age time.Duration
		h.waitFor("the language's audio", func() bool {
			dir := h.node.URL("/static/streaming-playlists/hls/" + h.audioChannels(v.uuid, "").Channels[1].Stream + "/")
			_, playlist, _ := h.node.Get(t.Context(), dir+"main.m3u8")
			if parts := partFile.FindAllSubmatch(playlist, -1); parts != nil {
				_, part, _ := h.node.Get(t.Context(), dir+string(parts[len(parts)-1][1]))
				stamp.Scan(part, func(_ int, m stamp.Mark) { age = time.Since(m.Sent) })
			}
			return age > 0 && age < want+2*time.Second
		})
		if t.Logf("%s is %v old", code, age); age < want-time.Second {
			t.Errorf("want %v", want)
		}
	}
	v.hall.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.uuid+"/delay", map[string]any{"seconds": 30}, nil)
	speech := clip(t, "25 small").Only(encoder.Audio)
	publish(v.hall.setLanguage(v.uuid, "fr"), speech)
	v.hall.awaitInterpreter(v.uuid, "?preview=true")
	publish(v.key, clip(t, "25 small"))
	awaitAge(v.hall, "fr", 0)
	awaitAge(v.world, "fr", 30*time.Second)

	v.net.Isolate(v.boardHost)
	v.awaitReply(v.hall, "/studio/"+v.uuid, `"line":"nothing"`)
	awaitAge(v.hall, "fr", 0)
	v.hall.waitFor("the board queues changes", func() bool {
		return v.hall.Call(t.Context(), http.MethodPut, "/api/v1/shoal/lives/"+v.uuid+"/languages", languageList(map[string]any{"code": "de"}), nil) == nil
	})
	publish(v.hall.setLanguage(v.uuid, "de"), speech)
	awaitAge(v.hall, "de", 0)
	v.net.Heal()
	v.net.All(venueLine(0))
	awaitAge(v.world, "de", 30*time.Second)
	awaitAge(v.hall, "de", 0)
}
