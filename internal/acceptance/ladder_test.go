//go:build linux

package acceptance

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

func (h *site) setLadder(uuid string, sizes ...int) {
	h.Helper()
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+uuid+"/ladder", map[string]any{"sizes": sizes}, nil)
}

// livePlaylist returns a playlist of a live stream, or an error page.
func (h *site) livePlaylist(uuid, name string) string {
	_, body, _ := h.node.Get(waitContext(h.T), h.node.URL("/static/streaming-playlists/hls/"+uuid+"/"+name))
	return string(body)
}

func (h *site) awaitRung(uuid, name string, listed bool) {
	h.Helper()
	h.waitFor(fmt.Sprintf("%s is listed: %v", name, listed), func() bool {
		master := h.livePlaylist(uuid, "master.m3u8")
		return strings.Contains(master, "main.m3u8") && strings.Contains(master, name+".m3u8") == listed
	})
}

func (h *site) checkSourceUnbroken(uuid string) {
	h.Helper()
	if main := h.livePlaylist(uuid, "main.m3u8"); !strings.Contains(main, "#EXTINF") || strings.Contains(main, "#EXT-X-DISCONTINUITY\n") {
		h.Errorf("the source rendition was interrupted:\n%s", main)
	}
}

// TestLadder transcodes a stream, and then uses the studio's ladder and capture panels.
func TestLadder(t *testing.T) {
	parallelHeavy(t, 10*time.Second)
	h := newSite(t, node.Options{})
	v, in := h.createLive("Ladder", nil)
	for _, sizes := range [][]int{{}, {10}, {100, 200, 300, 400, 500}} {
		h.expectStatus(h.Account, http.StatusBadRequest, http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/ladder", map[string]any{"sizes": sizes})
	}
	h.expectStatus(h.node.Anonymous(), http.StatusUnauthorized, http.MethodGet, "/api/v1/shoal/capture/devices", nil)
	h.setLadder(v.UUID, 72, 240)
	h.publishInBackground(in, h.tinyClip("-g 15").Loop())
	h.awaitRung(v.UUID, "72p", true)
	h.waitFor("the rung has two segments", func() bool { return strings.Count(h.livePlaylist(v.UUID, "72p.m3u8"), "#EXTINF") >= 2 })
	rung := h.node.URL("/static/streaming-playlists/hls/" + v.UUID + "/72p.m3u8")
	if d, warnings, err := mediacheck.Decode(waitContext(t), rung, 1); err != nil || warnings != "" || d.Video < 10 {
		t.Errorf("the rung decodes to %+v: %v %s", d, err, warnings)
	}

	// A device that was chosen earlier and is unplugged now.
	other, _ := h.createLive("Capture", nil)
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+other.UUID+"/capture", map[string]any{"video": "<b>Hall</b> camera"}, nil)

	p := browser.Shared(t).Open(t, browser.Emulation{Width: 390, Height: 1500})
	p.Goto(h.node.URL("/login"))
	p.Wait(waitTimeout, `document.querySelector("#login-form button")`)
	for field, text := range map[string]string{"#username": "root", "#password": node.RootPassword} {
		p.Click(field)
		p.Press(text)
	}
	p.Click("#login-form button[type=submit]")
	p.Wait(waitTimeout, `location.pathname !== "/login"`)
	open := func(uuid, panel, text string, clicks ...string) {
		p.Goto(h.node.URL("/studio/" + uuid))
		p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector("#panel-%s")`, panel))
		for _, selector := range clicks {
			p.Click(selector)
		}
		p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector("#panel-%s").innerText.includes(%q)`, panel, text))
	}
	open(v.UUID, "ladder", "Waiting for a source larger", "#tab-delivery", "#panel-ladder summary")
	keepScreenshot(t, "ladder.png", p)
	p.Click("#ladder-72")
	p.Click("#panel-ladder button[type=submit]")
	h.awaitRung(v.UUID, "72p", false)
	h.awaitMetricValue("shoal_ladder_rungs", 0)
	h.checkSourceUnbroken(v.UUID)

	open(other.UUID, "capture", "The device is not connected.", "#tab-source", "#source-capture")
	p.Wait(waitTimeout, `document.querySelector("#panel-capture [name=video]").selectedOptions[0].text === "<b>Hall</b> camera (not connected)"`)
	keepScreenshot(t, "capture.png", p)
	p.Do(`document.querySelector("#panel-capture [name=video]").value = ""`)
	p.Click("#panel-capture button[type=submit]")
	p.Wait(waitTimeout, `document.querySelector("#panel-capture").innerText.includes("Choose an audio input")`)

	capture := "/api/v1/shoal/lives/" + other.UUID + "/capture"
	h.mustCall(http.MethodPut, capture, map[string]any{"audio": "Mixer"}, nil)
	open(other.UUID, "capture", "Gain (dB)", "#tab-source", "#source-capture")
	p.Do(`{ const form = document.querySelector("#panel-capture form"); form.gain.value = -6; form.channels.value = "left"; form.requestSubmit() }`)
	h.waitFor("the gain and channels are saved", func() bool {
		var saved struct{ Value map[string]any }
		h.mustCall(http.MethodGet, capture, nil, &saved)
		return saved.Value["gain"] == -6.0 && saved.Value["channels"] == "left"
	})
}

// TestLadderOverload limits ffmpeg to a third of real time.
func TestLadderOverload(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 30*time.Second)
	dir, err := os.MkdirTemp("", "slow-ffmpeg") // the sandbox's user cannot enter t.TempDir
	assert.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	assert.NoError(t, os.Chmod(dir, 0o755))
	script := fmt.Sprintf("#!/bin/sh\n[ $1 != -version ] || exit 0\nexec %s -readrate 0.33 \"$@\"\n", testenv.Program(t, "ffmpeg"))
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "ffmpeg"), []byte(script), 0o755))
	h := newSite(t, node.Options{Env: []string{"PATH=" + dir + ":" + os.Getenv("PATH")}})
	v, in := h.createLive("Slow", nil)
	h.setLadder(v.UUID, 72)
	h.publishInBackground(in, h.tinyClip("-g 15").Loop())

	h.awaitMetricValue("shoal_ladder_overloads_total", 1)
	h.awaitMetricValue("shoal_ladder_rungs", 0)
	h.awaitRung(v.UUID, "72p", false)
	h.checkSourceUnbroken(v.UUID)
	h.waitFor("the studio and a notification report it", func() bool {
		var setting struct{ Status []struct{ Reason string } }
		var notifications struct{ Data []struct{ Type int } }
		h.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+v.UUID+"/ladder", nil, &setting)
		h.mustCall(http.MethodGet, "/api/v1/users/me/notifications", nil, &notifications)
		return setting.Status[0].Reason == "overloaded" && slices.Contains(notifications.Data, struct{ Type int }{103})
	})
}

// TestLadderFailover spreads two rungs over a cluster and kills a node that transcodes one.
func TestLadderFailover(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 30*time.Second)
	c := startCluster(t, 3, node.Options{})
	h := logInAsRoot(t, c.nodes[0])
	v, in := h.createLive("Spread", nil)
	h.setLadder(v.UUID, 72, 80)
	h.publishInBackground(in, h.tinyClip("-g 15").Loop())
	rungs := func(i int) float64 {
		n, _ := c.nodes[i].Metric(waitContext(t), "shoal_ladder_rungs")
		return n
	}
	h.awaitRung(v.UUID, "72p", true)
	h.awaitRung(v.UUID, "80p", true)
	victim := 1
	if rungs(victim) == 0 {
		victim = 2
	}
	if rungs(victim) != 1 {
		t.Fatalf("the nodes transcode %v, %v and %v rungs", rungs(0), rungs(1), rungs(2))
	}
	var devices struct{ Nodes []struct{ Reachable bool } }
	h.mustCall(http.MethodGet, "/api/v1/shoal/capture/devices", nil, &devices)
	if got := fmt.Sprint(devices.Nodes); got != "[{true} {true} {true}]" {
		t.Errorf("nodes that list their capture devices: %s", got)
	}

	killed := time.Now()
	c.kill(victim)
	h.waitFor("the other nodes transcode both rungs", func() bool { return rungs(0)+rungs(3-victim) == 2 })
	h.awaitRung(v.UUID, "72p", true)
	h.awaitRung(v.UUID, "80p", true)
	t.Logf("the rung was back after %v", time.Since(killed))
	h.checkSourceUnbroken(v.UUID)
}

// TestLadderLatency measures how much later a part of a 360p rung can be loaded than the same part
// of a 720p30 source with B-frames.
//
//shoal:test delivery
func TestLadderLatency(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("run with TEST_SUITE=bench")
	}
	h := newSite(t, node.Options{})
	source, err := encoder.LoadFLV(bytes.NewReader(h.mediaTool("ffmpeg",
		"-f lavfi -i testsrc2=s=1280x720:r=30:d=2 -f lavfi -i sine=d=2 -c:v libx264 -preset veryfast -b:v 2500k -g 60 -c:a aac -f flv", "-")))
	assert.NoError(t, err)
	v, in := h.createLive("Latency", nil)
	h.setLadder(v.UUID, 360)
	h.publishInBackground(in, source.Loop())
	h.awaitRung(v.UUID, "360p", true)
	h.awaitSegments(v.UUID, 2)

	// A blocking reload returns when the part exists. Both playlists are asked for the next one.
	hint := regexp.MustCompile(`PRELOAD-HINT.*-(\d+)\.(\d+)\.mp4`)
	var added []time.Duration
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); {
		m := hint.FindStringSubmatch(h.livePlaylist(v.UUID, "main.m3u8"))
		if m == nil {
			t.Fatal("the playlist has no preload hint")
		}
		var arrived [2]time.Time
		var wg sync.WaitGroup
		for i, name := range []string{"main", "360p"} {
			wg.Go(func() {
				if text := h.livePlaylist(v.UUID, name+".m3u8?_HLS_msn="+m[1]+"&_HLS_part="+m[2]); !strings.Contains(text, "#EXT-X-PART:") {
					t.Errorf("%s: %s", name, text)
				}
				arrived[i] = time.Now()
			})
		}
		if wg.Wait(); t.Failed() {
			return
		}
		added = append(added, arrived[1].Sub(arrived[0]))
	}
	slices.Sort(added)
	t.Logf("the rung adds %v (median), %v (maximum) over %d parts", added[len(added)/2], added[len(added)-1], len(added))
	testenv.Within(t, "the latency that a rung adds", added[len(added)-1], time.Second)
}
