//go:build linux

//shoal:test delivery

package acceptance

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

var (
	slowFor     = flag.Duration("slow-for", time.Minute, "how long the line is slow in the long forms of TestSlowUplink")
	slowPlayers = flag.String("slow-players", "WebSocket HLS P2P", "the players in the long forms of TestSlowUplink")
)

func init() {
	recipes["uplink 144"] = recipe{length: "4", rate: "25", gop: 50, size: "256x144", video: "-vf noise=c0s=12:c0f=t -b:v 600k -maxrate 600k -bufsize 600k"}
	recipes["uplink 180"] = recipe{length: "4", rate: "25", gop: 50, video: "-vf noise=c0s=24:c0f=t -b:v 3M -maxrate 3M -bufsize 3M"}
}

// setRate sets the rate from the board to the server, in bit/s.
func (u *uplink) setRate(rate int64) {
	line := venueLine(0)
	line.Rate = rate
	u.net.Set(u.boardHost, u.serverHost, line)
}

// watchStandstills makes a page note each time, in ms, for which its playhead has not moved.
const watchStandstills = `{
	const video = document.querySelector("video");
	let at = video.currentTime, movedAt = performance.now();
	window.standstills = [], window.buffers = [];
	video.addEventListener("waiting", () => console.info("at", video.currentTime, "of",
		Array.from(video.buffered, (_, i) => video.buffered.start(i) + "-" + video.buffered.end(i))));
	setInterval(() => {
		const step = video.currentTime - at, now = performance.now();
		at = video.currentTime;
		buffers.push(video.buffered.length && video.buffered.end(video.buffered.length - 1) - at);
		if (Math.abs(step) > 0.5) console.info("jumped", step);
		if (step <= 0 || video.readyState < 2) return;
		if (now - movedAt - Math.min(step, 1) * 1000 > 200) standstills.push(Math.round(now - movedAt));
		movedAt = now;
	}, 50);
}`

func TestSlowUplinkKeepsSound(t *testing.T) {
	parallelHeavy(t, 35*time.Second)
	checkSlowUplink(t, false)
}

func TestSlowUplinkKeepsLowerQuality(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t) // relay/peer tests this with a simulated line
	}
	checkSlowUplink(t, true)
}

// checkSlowUplink lets the line fall to 2 Mbit/s and recover, while ffmpeg and the player watch.
func checkSlowUplink(t *testing.T, hasLower bool) {
	main := clip(t, "uplink 180")
	kept, source, playlist, height, notice := main, main.Loop(), "classic-audio.m3u8", 180, "sound continues"
	if hasLower {
		kept = clip(t, "uplink 144")
		source, playlist, height, notice = withTrack(source, kept.Loop(), 1, 0), "classic-144p.m3u8", 144, "quality is reduced"
	}
	u := newUplink(t, node.Options{Args: withMoQ("--http", ":8080")})
	u.net.All(venueLine(0))
	u.server.Pair(waitContext(t), u.board)
	players, queries := "default", map[string]string{"WebSocket": "?transport=websocket", "HLS": "?transport=hls"}
	if testenv.Bench() || testenv.Soak() {
		logInAsRoot(t, u.server).enableSharing()
		players = *slowPlayers
	}
	chromium, pages := browser.StartInNamespace(t, u.serverHost.Namespace()), map[string]*browser.Page{}
	for name := range strings.FieldsSeq(players) {
		p := chromium.Open(t, browser.Emulation{Width: 390, Height: 500})
		p.AddInitScript(recordEvents)
		defer func() { t.Log(name, browser.Eval[[]string](p, `events`)) }()
		pages[name] = p
	}
	startedAt := time.Now()
	u.publishPackets(source)
	hall, remote := u.readPlaylist(u.board, main, "classic-main.m3u8"), u.readPlaylist(u.server, kept, playlist)
	for name, p := range pages {
		p.Goto("http://127.0.0.1:8080/w/" + u.board.ID("stage") + queries[name])
	}
	shows := func(height int, notice string) {
		t.Helper()
		for _, p := range pages {
			// A player that had to reconnect while there was no video has no frame to show.
			p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector(".player")?.dataset.phase === "playing" &&
				(document.querySelector("video").videoHeight === %d || %t) &&
				/%s/.test(document.querySelector(".uplink-notice").textContent)`, height, notice == "sound continues", notice))
		}
	}
	shows(180, "^$")
	for name, p := range pages {
		if name != "default" && !browser.Eval[bool](p, playsOver(name)) {
			t.Logf("%s: the player is not playing over that transport", name)
		}
		p.Do(watchStandstills)
	}
	logStandstills := func(when string) {
		for name, p := range pages {
			awaitProgress(p, 1)
			standstills := browser.Eval[[]int](p, `standstills.splice(0)`)
			t.Logf("%s: %s, the player stood still for %v ms, and had at least %.1f s buffered", name, when, standstills, browser.Eval[float64](p, `Math.min(...buffers.splice(0))`))
			for _, length := range standstills {
				testenv.Within(t, "a standstill", time.Duration(length)*time.Millisecond, 0)
			}
		}
	}

	u.setRate(2e6)
	slowAt := time.Now()
	shows(height, notice)
	logStandstills(fmt.Sprintf("until the notice after %.1f s", time.Since(slowAt).Seconds()))
	for name, p := range pages {
		keepScreenshot(t, fmt.Sprintf("slow-uplink-%d-%s.png", height, name), p)
	}
	awaitBody(t, u.server, "/static/streaming-playlists/hls/"+u.board.ID("stage")+"/classic-main.m3u8", "#EXT-X-GAP")
	if testenv.Bench() || testenv.Soak() {
		time.Sleep(*slowFor - time.Since(slowAt))
		shows(height, notice)
		logStandstills("while the line stayed slow")
	}
	if dropped, err := u.board.Metric(waitContext(t), "shoal_peer_skips_total"); dropped == 0 {
		t.Errorf("shoal_peer_skips_total = 0, %v", err)
	}

	u.setRate(10e6)
	fastAt := time.Now()
	shows(180, "^$")
	length := time.Since(startedAt).Truncate(2*time.Second) - 2*time.Second
	logStandstills(fmt.Sprintf("until the full quality returned after %.1f s", time.Since(fastAt).Seconds()))
	sent := int(length.Seconds()) * paintedFrameRate
	u.checkWhole("hall", hall, sent)
	if hasLower {
		u.checkWhole("lower quality", remote, sent)
	} else if c := remote.await(sent, waitTimeout); c.Audio < length || c.AudioGap > maxAudioGap {
		t.Errorf("sound: %+v, want %v without a gap", c, length)
	} else {
		t.Logf("sound: %v, with packets at most %v apart", c.Audio, c.AudioGap)
	}
	restarts, _ := u.server.Metric(waitContext(t), "shoal_peer_restarts_total")
	t.Logf("the server resubscribed %v times", restarts)
	u.checkMemory()
}

var replayFile = regexp.MustCompile(`(?m)^[^#\s]+\.mp4\S*`)

// The line has 5 Mbit/s. The last replay is being copied, and three viewers load it through the
// server as fast as they can.
func TestUplinkWhileReplayUploads(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t) // relay/peer tests this with a simulated line
	}
	media := clip(t, "uplink 180")
	for _, carrier := range []string{"QUIC", "TCP"} {
		t.Run(carrier, func(t *testing.T) {
			u := newUplink(t, node.Options{Args: []string{"--http", ":8080"}})
			replay := u.recordReplay(media, 2*time.Minute)
			if u.net.All(venueLine(0)); carrier == "TCP" {
				u.net.BlockUDP(u.boardHost)
			}
			u.setRate(5e6)
			u.server.Pair(waitContext(t), u.board)
			copied := func() float64 {
				n, _ := u.server.Metric(waitContext(t), "shoal_copies_received_bytes_total")
				return n
			}
			watched := u.watchReplay(replay, 3)
			u.await(u.within(2*time.Minute), "the replay is being copied and watched", func() error {
				if copied() < 100e3 || watched.Load() == 0 {
					return fmt.Errorf("%v and %v bytes", copied(), watched.Load())
				}
				return nil
			})
			copiedBefore, watchedBefore := copied(), watched.Load()
			u.checkEveryFrame(media, time.Minute, map[string]*node.Node{"server": u.server})
			t.Logf("meanwhile %.1f MB of the replay were copied and %.1f MB watched", (copied()-copiedBefore)/1e6, float64(watched.Load()-watchedBefore)/1e6)
			if watched.Load()-watchedBefore < 1e6 {
				t.Error("the replay's viewers did not get the rest of the line")
			}
		})
	}
}

// recordReplay makes a replay on the board just below its bit rate limit, and returns its UUID.
func (u *uplink) recordReplay(clip *encoder.Clip, length time.Duration) string {
	admin := logInAsRoot(u.t, u.board)
	v, ingest := admin.createLive("Yesterday", map[string]any{"saveReplay": true})
	publisher := encoder.Publisher{URL: ingest.address(), Source: func(yield func(encoder.Packet) bool) {
		for p := range encoder.Apply(clip.Loop(), encoder.Until(length)) {
			if p.Due /= 3; !yield(p) {
				return
			}
		}
	}}
	var err error
	assert.NoError(u.t, u.boardHost.Do(func() { err = publisher.Run(waitContext(u.t)) }))
	assert.NoError(u.t, err)
	admin.awaitVideo(v.UUID, "a replay", isReplay)
	return v.UUID
}

// watchReplay loads a replay's media from the server until the test ends, and counts the bytes.
func (u *uplink) watchReplay(uuid string, viewers int) *atomic.Int64 {
	dir := "/static/streaming-playlists/hls/" + uuid + "/"
	_, playlist, err := u.board.Get(waitContext(u.t), u.board.URL(dir+uuid+"-main.m3u8"))
	assert.NoError(u.t, err)
	file := replayFile.FindString(string(playlist))
	if !strings.Contains(file, ".mp4") {
		u.t.Fatalf("the replay lists no media:\n%s", playlist)
	}
	var received atomic.Int64
	load := func(ctx context.Context) {
		segment := http.Header{"Range": {"bytes=20000000-20750000"}}
		if res, err := u.server.Anonymous().Send(ctx, http.MethodGet, dir+file, segment, nil, 0); err == nil {
			defer res.Body.Close()
			if n, _ := io.Copy(io.Discard, res.Body); res.StatusCode == http.StatusPartialContent {
				received.Add(n)
			}
		}
	}
	var watching sync.WaitGroup
	u.t.Cleanup(watching.Wait)
	for range viewers {
		watching.Go(func() {
			for range retry.Poll(u.t.Context(), 200*time.Millisecond) {
				load(u.t.Context())
			}
		})
	}
	return &received
}
