//go:build linux

package acceptance

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"shoal/internal/live/m3u8"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
)

// stockPlayers defines play(url), which starts hls.js 1.5 and 1.6 with their default settings, and
// all(test), which reports whether every player passes a test. Each player notes the segment that it
// is playing and its errors. Stalls are not among those, because a busy machine causes them too.
const stockPlayers = `Promise.all(["hls.js-1.5", "hls.js"].map((name) => import("/modules/" + name + "/dist/hls.mjs"))).then((versions) => {
	window.players = [];
	window.play = (url) => versions.forEach(({ default: Hls }) => {
		const video = document.body.appendChild(document.createElement("video")), hls = new Hls({ enableWorker: false });
		const player = { name: Hls.version + " " + url, hls, video, played: [], errors: [] };
		video.muted = true;
		video.addEventListener("timeupdate", () => {
			const at = video.currentTime, segment = hls.levels[hls.currentLevel]?.details?.fragments.find((f) => at > f.start + 0.3 && at < f.end);
			if (segment && !video.seeking && video.readyState > 2) player.played.push(segment);
		});
		hls.on("hlsError", (_, e) => (e.fatal || !/^buffer(Stalled|Nudge|SeekOverHole)|TimeOut$/.test(e.details)) && player.errors.push(e.details + " " + e.error));
		hls.on("hlsManifestParsed", () => video.play());
		hls.loadSource(url), hls.attachMedia(video), players.push(player);
	});
	window.all = (test) => players.every(test) || players.some((p) => p.errors.length > 0);
})`

// TestStockHLSJS plays what remote instances play: video and MP3 radio through a break, and their
// trimmed replays.
func TestStockHLSJS(t *testing.T) {
	parallelHeavy(t, 20*time.Second)
	h := newSite(t, node.Options{})
	pages, err := mediacheck.PlayerHandler()
	assert.NoError(t, err)
	server := httptest.NewServer(pages)
	t.Cleanup(server.Close)

	clips := map[string]*encoder.Clip{}
	for name, c := range map[string]*encoder.Clip{"Video": clip(t, "25 closed B"), "Radio": enhancedClip(t, "av1-mp3").Only(encoder.Audio)} {
		v, _ := h.createLive(name, map[string]any{"absenceTimeout": 900})
		clips[v.UUID] = c
	}
	sendThenLeave := func() {
		for uuid, c := range clips {
			assert.NoError(t, (&encoder.Publisher{URL: h.ingestOf(uuid).address(), Source: func(yield func(encoder.Packet) bool) {
				for k := range c.Loop() {
					due := k.Due
					if k.Due = 0; due >= 8*time.Second || !yield(k) {
						return
					}
				}
			}}).Run(waitContext(t)))
			h.awaitEvent(uuid, "a break", isOnBreak)
		}
	}
	sendThenLeave()
	p := browser.StartLowCPU(t).Open(t, smallWindow)
	p.Goto(server.URL + "/modules/")
	p.Do(stockPlayers)
	p.Wait(waitTimeout, `window.all !== undefined`)
	await := func(test string) {
		t.Helper()
		p.Wait(waitTimeout, `all((p) => `+test+`)`)
		if errs := browser.Eval[[]string](p, `players.flatMap((p) => p.errors.map((e) => p.name + ": " + e))`); len(errs) > 0 {
			t.Fatal(strings.Join(errs, "\n"))
		}
	}

	for uuid := range clips {
		at := h.node.URL("/static/streaming-playlists/hls/" + uuid + "/")
		h.waitFor("the break is filled", func() bool {
			return strings.Contains(string(h.mustGet(waitContext(t), at+"classic-main.m3u8?rewind=1")), "_")
		})
		p.Do(fmt.Sprintf(`play(%q)`, at+"classic.m3u8?rewind=1"))
	}
	await(`p.played.some((f) => f.relurl.includes("_"))`)
	sendThenLeave()
	await(`p.played.some((f) => f.cc > 0)`)

	p.Do(`players.splice(0).forEach((p) => p.hls.destroy())`)
	for uuid := range clips {
		h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+uuid+"/end", nil, nil)
		v, _ := h.awaitVideo(uuid, "a replay", isReplay)
		h.mustCall(http.MethodPut, "/api/v1/shoal/videos/"+uuid+"/trim", map[string]any{"start": 5500, "end": 11000}, nil)
		p.Do(fmt.Sprintf(`play(%q)`, v.StreamingPlaylists[0].PlaylistURL+"?"+m3u8.MirrorQuery))
		if v.Name == "Radio" { // only this playlist has a second variant, which players must ignore
			p.Do(fmt.Sprintf(`play(%q)`, v.StreamingPlaylists[0].PlaylistURL))
		}
	}
	await(`p.video.ended && p.video.duration > 2 && p.video.duration < 6`)
	if n := browser.Eval[int](p, `players.filter((p) => p.hls.levels.some((l) => l.uri.includes("format=mp4"))).length`); n > 0 {
		t.Errorf("%d players accept the MP4 variant", n)
	}
}
