//go:build linux

package acceptance

import (
	"fmt"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// x264Defaults has x264's default keyframe interval of 250 frames (8.3 s), and B-frames.
var x264Defaults = sync.OnceValues(recipe{
	length: "25", rate: "30", gop: 250, size: "160x90", video: "-bf 3 -b:v 60k", audio: "-ac 1 -ar 48000 -b:a 32k",
}.encode)

const videoElement = `document.querySelector("video")`

func (h *site) classicSegments(uuid string) int {
	h.Helper()
	return strings.Count(string(h.mustGet(waitContext(h.T), h.node.URL("/static/streaming-playlists/hls/"+uuid+"/classic-main.m3u8"))), "#EXTINF")
}

// publishDefaults sends x264Defaults over one connection per length, at a multiple of real time. All
// connections but the last are lost.
func (h *site) publishDefaults(uuid string, speed time.Duration, beforeLoss func(), lengths ...time.Duration) {
	in := h.ingestOf(uuid)
	c, err := x264Defaults()
	for i := 0; i < len(lengths) && err == nil; i++ {
		p := &encoder.Publisher{URL: in.address(), Abort: i < len(lengths)-1}
		p.Source = func(yield func(encoder.Packet) bool) {
			for k := range c.Loop() {
				if k.Due >= lengths[i] {
					break
				}
				if k.Due /= speed; !yield(k) {
					return
				}
			}
			if p.Abort {
				beforeLoss()
			}
		}
		if err = p.Run(h.Context()); err == nil && p.Abort {
			h.awaitStudio(uuid, "interrupted", "") // until then, the key is in use
		}
	}
	if err != nil {
		h.Error(err)
	}
}

// reconnectedReplay records 26 s and, after a reconnect, tail more.
func (h *site) reconnectedReplay(tail time.Duration) video {
	v, _ := h.createLive("Default keyframes", nil)
	h.publishDefaults(v.UUID, 20, func() {
		h.waitFor("three segments are listed", func() bool { return h.classicSegments(v.UUID) == 3 })
	}, 26*time.Second, tail)
	v, _ = h.awaitVideo(v.UUID, "a replay", isReplay)
	return v
}

// peerTubePage returns the URL of a page that plays v as PeerTube 6.3 does, with hls.js 1.5.14.
func peerTubePage(t *testing.T, v video) string {
	pages, err := mediacheck.PlayerHandler()
	assert.NoError(t, err)
	server := httptest.NewServer(pages)
	t.Cleanup(server.Close)
	list := v.StreamingPlaylists[0]
	query := url.Values{"src": {list.PlaylistURL}, "hashes": {list.HashesURL}, "tracker": v.TrackerURLs[:1], "old": {""}}
	if v.IsLive {
		query.Set("live", "")
	}
	return server.URL + "/?" + query.Encode()
}

// awaitShown waits until a page shows new frames between two times, in seconds.
func awaitShown(p *browser.Page, from, to float64) {
	p.Wait(waitTimeout, fmt.Sprintf(`shown.filter((t) => t >= %g && t < %g).length >= 2`, from, to))
}

// seekAndShow seeks to from, and waits for frames before to. A starved browser may drop all of
// those and play on, so it gets a second attempt, except in the soak suite, where it runs alone.
func seekAndShow(t *testing.T, p *browser.Page, from, to float64) {
	seek := fmt.Sprintf(`shown.length = 0, v.currentTime = %g, void v.play()`, from)
	enough := fmt.Sprintf(`shown.filter((t) => t >= %g && t < %g).length >= 2`, from, to)
	p.Do(seek)
	p.Wait(waitTimeout, fmt.Sprintf(`%s || v.currentTime > %g`, enough, to))
	if !testenv.Soak() && !browser.Eval[bool](p, enough) {
		assert.LogRetry(t, "seek", "the browser dropped the frames")
		p.Do(seek)
	}
	awaitShown(p, from, to)
}

// recordFrames makes a page collect the time of every frame that it shows.
func recordFrames(p *browser.Page) {
	p.Wait(playerTimeout, videoElement+`?.readyState > 0`)
	p.Do(`(() => {
		window.v = ` + videoElement + `, window.shown = [], v.muted = true, v.play();
		const next = () => v.requestVideoFrameCallback((_, frame) => (shown.push(frame.mediaTime), next()));
		next();
	})()`)
}

//shoal:test playback
func TestSeekingWithDefaultKeyframes(t *testing.T) {
	parallelHeavy(t, 15*time.Second)
	h := newSite(t, node.Options{})
	h.enableSharing()
	v := h.reconnectedReplay(300 * time.Millisecond)
	chromium := browser.StartLowCPU(t)
	for name, open := range map[string]func(*testing.T) *browser.Page{
		"Chromium": func(t *testing.T) *browser.Page { return chromium.Open(t, smallWindow) },
		"Firefox":  func(t *testing.T) *browser.Page { testenv.SoakOnly(t); return browser.Firefox(t) },
	} {
		// Both start between two keyframes, so that nothing earlier is buffered.
		for player, page := range map[string]string{
			"Shoal":    h.node.URL("/w/" + v.UUID + "?start=20s"),
			"PeerTube": peerTubePage(t, v) + "&start=20",
		} {
			t.Run(name+"/"+player, func(t *testing.T) {
				p := open(t)
				p.Goto(page)
				recordFrames(p)
				for _, at := range []float64{20, 11.5, 3} {
					seekAndShow(t, p, at, at+4.5) // before the next keyframe
				}
				p.Do(`v.currentTime = v.duration - 1.5, void v.play()`)
				ended := `v.ended`
				if name == "Firefox" && player == "PeerTube" {
					// The B-frames that were lost with the connection leave a 100 ms hole. hls.js 1.5
					// therefore appends the last segments again, and Firefox may then stop at the end
					// of the audio, two frames early.
					ended += ` || v.currentTime > v.duration - 0.1`
				}
				p.Wait(waitTimeout, ended)
				if player == "PeerTube" {
					p.Wait(waitTimeout, `seen.good >= 4 && seen.refused === 0`)
				}
			})
		}
	}
}

func TestPeerTubePlaysThroughReconnect(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 100*time.Second)
	h := newSite(t, node.Options{})
	h.enableSharing()
	v, _ := h.createLive("Default keyframes", nil)
	var publishing sync.WaitGroup
	t.Cleanup(publishing.Wait)
	publishing.Go(func() { h.publishDefaults(v.UUID, 1, func() { h.sleep(3 * time.Second) }, 38*time.Second, time.Hour) })
	v, _ = h.awaitVideo(v.UUID, "on the air", onAir)
	h.mustGet(waitContext(t), v.StreamingPlaylists[0].PlaylistURL)
	for n := 1; n <= 4; n++ {
		h.waitFor("another segment is listed", func() bool { return h.classicSegments(v.UUID) >= n })
	}
	p := browser.StartLowCPU(t).Open(t, smallWindow)
	p.Goto(peerTubePage(t, v))
	recordFrames(p)
	for at := 12.0; at < 56; at += 4 {
		awaitShown(p, at, at+4)
	}
	s := watcher{p}.stats()
	t.Logf("%+v", s)
	if s.Refused > 0 || s.Good < 6 {
		t.Error("want at least six verified segments, and none refused")
	}
}

// runPlayer runs a program in a new directory, which it returns. VLC requires an unprivileged user.
func runPlayer(t *testing.T, program string, args ...string) string {
	dir, err := os.MkdirTemp("", "shoal-client") // unlike t.TempDir, other users can reach it
	if err != nil || os.Chmod(dir, 0o777) != nil {
		t.Fatal("cannot create a working directory:", err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	cmd := exec.CommandContext(longContext(t), testenv.Program(t, program), args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+dir)
	if program == "vlc" && os.Getuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", program, err, out)
	}
	return dir
}

func TestExternalPlayersPassReconnect(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 50*time.Second)
	h := newSite(t, node.Options{})
	v := h.reconnectedReplay(10 * time.Second)
	replay := v.StreamingPlaylists[0].PlaylistURL
	for name, playlist := range map[string]string{"replay": replay, "classic": h.node.URL("/static/streaming-playlists/hls/" + v.UUID + "/classic.m3u8")} {
		t.Run("VLC/"+name, func(t *testing.T) {
			dir := runPlayer(t, "vlc", "-I", "dummy", "--no-dbus", "--no-metadata-network-access", "--play-and-exit",
				"--start-time=20", "--adaptive-logic=highest", "--aout=dummy", "--vout=yuv", "--yuv-file=frames.y4m", playlist)
			raw, err := os.ReadFile(filepath.Join(dir, "frames.y4m"))
			frames := strings.Count(string(raw), "FRAME\n")
			t.Logf("%d frames", frames)
			if err != nil || frames < 13*30 || frames > 21*30 {
				t.Errorf("want the last 16 to 20 s at 30 fps: %v", err)
			}
		})
	}
	t.Run("yt-dlp", func(t *testing.T) {
		file := filepath.Join(runPlayer(t, "yt-dlp", "-o", "replay.mp4", replay), "replay.mp4")
		if d, _, err := mediacheck.Duration(waitContext(t), file); err != nil || d < 35*time.Second {
			t.Errorf("the download lasts %v, want 36 s: %v", d, err)
		}
	})
}
