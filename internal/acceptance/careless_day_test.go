//go:build linux

package acceptance

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

const stageRate = 5 // frames per second

// stageEntry is an entry of the program, which the stage keeps to the second. Its frames have a brightness of their own.
type stageEntry struct {
	id, title string
	from, to  int // seconds
}

var carelessStage = []stageEntry{
	{"opening", "Opening", 0, 25},
	{"coffee", "Coffee break", 25, 40},
	{"keynote", "Keynote", 40, 70},
	{"before", "Tides", 70, 95},
	{"refused", "Incident stories", 95, 175},
	{"after", "Maps", 175, 200},
	{"closing", "Closing", 200, 225},
}

func stageBrightness(entry int) int { return 40 + 25*entry }

func stageClip(t *testing.T) string {
	level := "16"
	for i, e := range slices.Backward(carelessStage) {
		level = fmt.Sprintf("if(lt(T,%d),%d,%s)", e.to, stageBrightness(i), level)
	}
	return clips.File(t, fmt.Sprintf("-f lavfi -i color=s=160x90:r=%d,geq=lum='%s':cb=128:cr=128 -f lavfi -i sine -t 240 "+
		"-c:v libx264 -preset ultrafast -pix_fmt yuv420p -g %d -c:a aac stage.flv", stageRate, level, 2*stageRate))
}

// framesByEntry decodes a URL, and counts the frames of each entry. The result is empty if the URL is refused.
func (h *site) framesByEntry(url string) map[string]int {
	pixels, _ := testenv.Command(h.T, "ffmpeg", "-v", "error", "-i", url, "-an", "-vf", "extractplanes=y,crop=1:1",
		"-fps_mode", "passthrough", "-f", "rawvideo", "-").Output()
	counts := map[string]int{}
	for _, pixel := range pixels {
		for i, e := range carelessStage {
			if d := int(pixel) - stageBrightness(i); max(d, -d) < 8 {
				counts[e.id]++
			}
		}
	}
	return counts
}

// guestFrames decodes everything that a guest can fetch of the owner's videos, listed or not.
func (h *site) guestFrames() map[string]int {
	var mine struct{ Data []video }
	h.mustCall(http.MethodGet, "/api/v1/users/me/videos?count=100", nil, &mine)
	sum := map[string]int{}
	for _, v := range slices.DeleteFunc(mine.Data, func(v video) bool { return v.IsLive }) {
		counts := h.framesByEntry(h.node.URL("/static/streaming-playlists/hls/" + v.UUID + "/" + v.UUID + "-master.m3u8"))
		h.Logf("a guest gets of %q: %v", v.Name, counts)
		for id, n := range counts {
			sum[id] += n
		}
	}
	return sum
}

// TestCarelessDay has a crew forget the press after the coffee break, start a refused talk a minute late, and
// start the next talk early.
//
//shoal:test studio
func TestCarelessDay(t *testing.T) {
	testenv.SoakOnly(t)
	parallelHeavy(t, 300*time.Second)
	h, source := newSite(t, node.Options{}), stageClip(t)
	v, in := h.createLive("Main hall", nil)
	b := browser.Start(t)
	owner := adminTab{b.Open(t, laptopWindow), t}
	owner.Goto(h.node.URL("/login"))
	owner.logIn()
	owner.Goto(h.node.URL("/studio"))
	invitation := owner.addCrew()
	owner.Goto("about:blank")
	crew := adminTab{b.Open(t, laptopWindow), t}
	crew.Goto(h.node.URL(invitation))
	crew.joinCrew("stage")

	began := time.Now().Add(10 * time.Second)
	at := func(second int) time.Time { return began.Add(time.Duration(second) * time.Second) }
	var program []map[string]any
	for _, e := range carelessStage {
		program = append(program, map[string]any{
			"id": e.id, "title": e.title, "start": at(e.from), "end": at(e.to), "doNotRecord": e.id == "coffee" || e.id == "refused",
		})
	}
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/talks", map[string]any{"talks": program}, nil)
	crew.Goto(h.node.URL("/studio/" + v.UUID))
	crew.press("#tab-talks")
	press := func(second int, button, title string) {
		t.Helper()
		h.sleep(time.Until(at(second)))
		crew.press(button)
		crew.awaitText("#talk-bar .talk-now", title)
	}
	h.sleep(time.Until(began))
	ingest := h.node.Server() + "/" + in.Key
	_, err := startProcess(t, nil, "ffmpeg", "-v", "error", "-nostdin", "-re", "-i", source, "-c", "copy", "-f", "flv", ingest)
	assert.NoError(t, err)
	press(4, "#next-talk", "Opening")
	press(26, "#next-talk", "Coffee break")
	press(71, "#start-before", "Tides")
	press(155, "#next-talk", "Incident stories")
	press(167, "#next-talk", "Maps")
	press(201, "#next-talk", "Closing")
	h.sleep(time.Until(at(222)))
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)

	h.awaitTalks(v.UUID, "Opening", "Closing")
	if got := h.guestFrames(); got["refused"] > 0 || got["keynote"] > 0 || got["opening"] == 0 || got["closing"] == 0 {
		t.Errorf("before the review, guests get %v", got)
	}
	h.expectKept(v.UUID, "keynote", "before", "after")

	// The crew finds both edges on a phone, and publishes.
	crew.Emulate(browser.Emulation{Width: 390, Height: 844})
	crew.Goto(h.node.URL("/my/monitor"))
	crew.awaitText("#waiting-reviews", "Maps")
	crew.press(`#waiting-reviews [id^="look-"]`)
	for _, step := range []string{"#look-seconds-earlier", "#look-later"} {
		crew.awaitText("#look-form", "Incident stories")
		crew.Wait(waitTimeout, `document.querySelector("#look-video")?.played.length > 0`)
		crew.press(step) // the player then rests on the edge
		if !crew.reviewShows("refused") {
			t.Fatal("the review is not at the edge with the refused talk")
		}
		for crew.reviewShows("refused") {
			crew.press(step)
		}
		crew.press("#look-publish")
		crew.awaitText("#look-outcome", "is published")
		crew.press("#look-onward")
	}
	h.awaitTalks(v.UUID, "Opening", "Tides", "Maps", "Closing")
	if got := h.guestFrames(); got["refused"] > 0 || got["before"] == 0 || got["after"] == 0 {
		t.Errorf("after the review, guests get %v", got)
	}
}

// expectKept checks that the room's replays together have every frame of some entries.
func (h *site) expectKept(room string, ids ...string) {
	var list struct{ Replays []talkReplay }
	h.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+room+"/talks", nil, &list)
	kept := map[string]int{}
	for _, r := range list.Replays {
		_, original, err := h.Do(waitContext(h.T), http.MethodGet, "/api/v1/shoal/videos/"+r.UUID+"/trim/original.mp4", nil)
		assert.NoError(h.T, err)
		path := filepath.Join(h.TempDir(), "original.mp4")
		assert.NoError(h.T, os.WriteFile(path, original, 0o600))
		counts := h.framesByEntry(path)
		h.Logf("the owner gets of %q: %v", r.Name, counts)
		for id, n := range counts {
			kept[id] += n
		}
	}
	for _, e := range carelessStage {
		if sent := stageRate * (e.to - e.from); slices.Contains(ids, e.id) && kept[e.id] != sent {
			h.Errorf("%d of the %d frames of %s are kept", kept[e.id], sent, e.title)
		}
	}
}

// reviewShows reports whether the review's player rests on a frame of an entry.
func (p adminTab) reviewShows(id string) bool {
	p.t.Helper()
	p.Wait(waitTimeout, `((v) => v?.paused && v.readyState >= 2 && !v.seeking)(document.querySelector("#look-video"))`)
	got := browser.Eval[float64](p.Page, `((video) => {
		const context = document.createElement("canvas").getContext("2d");
		context.drawImage(video, 0, 0);
		return 16 + context.getImageData(5, 5, 1, 1).data[1] * 219 / 255;
	})(document.querySelector("#look-video"))`)
	d := int(got) - stageBrightness(slices.IndexFunc(carelessStage, func(e stageEntry) bool { return e.id == id }))
	return max(d, -d) < 8
}
