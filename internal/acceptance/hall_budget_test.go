//go:build linux

package acceptance

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/network/rtmp"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/moqclient"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
	"shoal/internal/testkit/whepclient"
)

// TestHallFull sets an uplink budget below the stream's bit rate, so that no second guest fits.
func TestHallFull(t *testing.T) {
	parallel(t, 10*time.Second)
	h := newSite(t, node.Options{Args: withMoQ("--webrtc", "127.0.0.1:0", "--rtsp", "127.0.0.1:0")})
	v, in := h.createLive("Assembly", map[string]any{"permanentLive": true})
	publishDemo(t, in.address())
	h.awaitSegments(v.UUID, 1)
	hls := "/static/streaming-playlists/hls/" + v.UUID + "/"
	push := "ws://" + h.node.HTTP + "/moq/" + v.UUID
	current, err := moqclient.Dial(waitContext(t), push)
	assert.NoError(t, err)
	defer current.Close()
	full := func(uuid string) bool {
		var shown struct{ Full bool }
		assert.NoError(t, json.Unmarshal(h.mustGet(t.Context(), h.node.URL("/api/v1/shoal/lives/"+uuid)), &shown))
		return shown.Full
	}
	if full(v.UUID) {
		t.Fatal("the node is full by default")
	}
	h.expectStatus(h.Account, http.StatusBadRequest, http.MethodPut, "/api/v1/shoal/settings/uplink", map[string]any{"bitRate": 50})
	h.mustCall(http.MethodPut, "/api/v1/shoal/settings/uplink", map[string]any{"bitRate": 100_000}, nil)
	h.waitFor("the node is full", func() bool { return full(v.UUID) })

	wantFull := func(path string) {
		t.Helper()
		res, err := http.Get(h.node.URL(path))
		assert.NoError(t, err)
		defer res.Body.Close()
		var problem struct{ Code string }
		if res.StatusCode != http.StatusServiceUnavailable || res.Header.Get("Retry-After") != "10" ||
			json.NewDecoder(res.Body).Decode(&problem) != nil || problem.Code != "server_full" {
			t.Errorf("%s: status %d, code %q, header %v", path, res.StatusCode, problem.Code, res.Header)
		}
	}
	for _, path := range []string{hls + "master.m3u8", hls + "classic.m3u8", hls + "dvr.m3u8", "/listen/" + v.UUID} {
		wantFull(path)
	}
	_, err = moqclient.Dial(waitContext(t), push)
	if refusal, _ := errors.AsType[*moqclient.StatusError](err); refusal == nil || refusal.Status != http.StatusServiceUnavailable {
		t.Errorf("WebSocket: %v", err)
	}
	if _, err := whepclient.Dial(waitContext(t), h.node.URL("/whep/"+v.UUID), whepclient.Options{NoAudio: true}); err == nil || !strings.Contains(err.Error(), "server_full") {
		t.Errorf("WHEP: %v", err)
	}
	if line := rtspStatus(t, listenerAddress(t, h.node, "rtsp"), v.UUID); !strings.Contains(line, "453 the server is full") {
		t.Errorf("RTSP: %q", line)
	}

	for _, path := range []string{hls + "main.m3u8", hls + "classic-main.m3u8", hls + "master.m3u8?resume=1", "/w/" + v.UUID, "/readyz"} {
		if _, err := getBody(http.DefaultClient, h.node.URL(path)); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
	h.expectCrewAdmitted(hls+"master.m3u8", hls+"classic.m3u8", hls+"dvr.m3u8", "/listen/"+v.UUID)
	h.expectCrewPlaysRealtime(v.UUID)
	received := videoOf(current)
	h.waitFor("the current viewer receives video", func() bool { return len(received()) > 0 })

	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	h.waitFor("there is a replay", func() bool { all := h.sessions(v.UUID); return len(all) > 0 && all[0].Replay != nil })
	replay := h.video(h.sessions(v.UUID)[0].Replay.UUID).StreamingPlaylists[0]
	keepWatching(t, h.node, v.UUID)
	h.waitFor("the node is full for the replay", func() bool { return full(h.sessions(v.UUID)[0].Replay.UUID) })
	for _, url := range []string{replay.PlaylistURL, replay.Files[0].Download} {
		path := strings.TrimPrefix(url, h.node.URL(""))
		wantFull(path)
		h.expectCrewAdmitted(path)
	}
	h.mustCall(http.MethodDelete, "/api/v1/shoal/settings/uplink", nil, nil)
	h.waitFor("the replay plays", func() bool { _, err := getBody(http.DefaultClient, replay.PlaylistURL); return err == nil })
}

func rtspStatus(t *testing.T, address, uuid string) string {
	c, err := net.Dial("tcp", address)
	assert.NoError(t, err)
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(waitTimeout))
	_, _ = fmt.Fprintf(c, "DESCRIBE rtsp://%s/play/%s RTSP/1.0\r\nCSeq: 1\r\n\r\n", address, uuid)
	line, err := bufio.NewReader(c).ReadString('\n')
	return fmt.Sprint(line, err)
}

func (h *site) allowStreams(n int) {
	var settings map[string]any
	h.mustCall(http.MethodGet, "/api/v1/shoal/settings", nil, &settings)
	limits := settings["live"].(map[string]any)
	limits["maxLives"], limits["maxUser"] = n, n
	h.mustCall(http.MethodPut, "/api/v1/shoal/settings", settings, nil)
}

// TestHallStreamRefused starts encoders that send nothing, for which the default bit rate is assumed.
func TestHallStreamRefused(t *testing.T) {
	parallel(t, 5*time.Second)
	h := newSite(t, node.Options{Args: []string{"--limits.memory-bytes", "128MiB", "--live.floor", "2m", "--live.window", "2m"}})
	h.allowStreams(10)
	for i := range 10 {
		v, in := h.createLive(fmt.Sprint("Room ", i), nil)
		c, err := rtmp.Dial(waitContext(t), in.address(), rtmp.Options{})
		if err == nil {
			defer c.Close()
			continue
		}
		var studio struct{ Findings []struct{ Code string } }
		h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+v.UUID, nil, &studio)
		if i == 0 || !strings.Contains(err.Error(), "not have enough memory") || len(studio.Findings) != 1 || studio.Findings[0].Code != "rejected_memory" {
			t.Errorf("stream %d: %v; findings: %v", i, err, studio.Findings)
		}
		return
	}
	t.Error("every stream was accepted")
}

// TestHallEncodersTogether starts ten encoders of 6 Mbit/s at once, all of which are admitted before
// their rates are known. They retry every second. The bench suite waits until the buffers are full.
//
//shoal:test delivery
func TestHallEncodersTogether(t *testing.T) {
	parallelHeavy(t, 10*time.Second)
	const budget, encoders = 120_000_000, 10
	noise, err := recipe{length: "2", rate: "25", gop: 50, video: "-vf noise=alls=60:allf=t -crf 1 -maxrate 6000k -bufsize 500k"}.encode()
	assert.NoError(t, err)
	h := newSite(t, node.Options{Args: []string{"--limits.memory-bytes", fmt.Sprint(budget)}})
	h.allowStreams(encoders)
	streams := map[string]string{}
	for i := range encoders {
		v, in := h.createLive(fmt.Sprint("Room ", i), map[string]any{"saveReplay": false, "permanentLive": true})
		streams[v.UUID] = in.address()
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	for _, url := range streams {
		running.Go(func() {
			for ; ctx.Err() == nil; pause(ctx, time.Second) {
				_ = (&encoder.Publisher{URL: url, Source: noise.Loop()}).Run(ctx)
			}
		})
	}
	var peak int64
	measure := func() {
		now, _ := h.node.Memory()
		peak = max(peak, now)
	}
	rejected := func() (count int) {
		for uuid := range streams {
			var studio struct{ Findings []struct{ Code string } }
			h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+uuid, nil, &studio)
			if slices.ContainsFunc(studio.Findings, func(f struct{ Code string }) bool { return f.Code == "rejected_memory" }) {
				count++
			}
		}
		return count
	}
	h.waitFor("the studio explains why encoders are rejected", func() bool { measure(); return rejected() >= encoders/2 })
	for end := time.Now().Add(benchOr(80*time.Second, 0)); time.Now().Before(end); h.sleep(time.Second / 10) {
		measure()
	}
	t.Logf("peak %d MB of a budget of %d MB, %d encoders rejected", peak/1e6, budget/1_000_000, rejected())
	if testenv.Bench() && peak > budget {
		t.Error("the budget was exceeded")
	}
}

var hallMemory = flag.String("memory", "400MB", "limits.memory_bytes in the TestHall benchmarks, or empty for the default")

func memoryFlags() []string {
	if *hallMemory == "" {
		return nil
	}
	return []string{"--limits.memory-bytes", *hallMemory}
}

// TestHallStreamsMemory measures the peak memory of 30 streams of 2.5 Mbit/s.
//
//shoal:test delivery
func TestHallStreamsMemory(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	noise, err := recipe{length: "4", rate: "25", gop: 50, video: "-vf noise=alls=60:allf=t -crf 1 -maxrate 2300k -bufsize 500k"}.encode()
	assert.NoError(t, err)
	h := newSite(t, node.Options{Args: memoryFlags()})
	h.allowStreams(30)
	admitted := 0
	for i := range 30 {
		_, in := h.createLive(fmt.Sprint("Room ", i), map[string]any{"saveReplay": false})
		if publishClip(t, in.address(), noise) == nil {
			admitted++
		}
	}
	const seconds = 65
	var peak int64
	for range seconds * 4 {
		h.sleep(time.Second / 4)
		now, _ := h.node.Memory()
		peak = max(peak, now)
	}
	received, _ := h.node.Metric(waitContext(t), "shoal_ingest_received_bytes_total")
	window, _ := h.node.Metric(waitContext(t), "shoal_capacity_window_seconds")
	budget, _ := h.node.Metric(waitContext(t), "shoal_capacity_memory_budget_bytes")
	used, _ := h.node.Metric(waitContext(t), "shoal_capacity_memory_used_bytes")
	cpu, _ := h.node.CPU()
	t.Logf("%d streams of %.1f Mbit/s: peak %d MB of a budget of %.0f MB, %.0f MB live, windows of at most %v s, %v of CPU",
		admitted, received*8/seconds/1e6/float64(admitted), peak/1e6, budget/1e6, used/1e6, window, cpu)
	if budget > 0 && float64(peak) > budget {
		t.Error("the budget was exceeded")
	}
}

// TestHallUplink sends 300 viewers at once to a node whose uplink budget has room for far fewer.
//
//shoal:test delivery
func TestHallUplink(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	const budget = 15e6
	n := node.Start(t, node.Options{Lives: []string{"stage"}, Args: []string{"--limits.uplink-bit-rate", "15000000"}})
	publishDemo(t, n.PublishURL("stage"))
	h := logInAsRoot(t, n)
	h.awaitSegments(n.ID("stage"), 3)
	var played, refused atomic.Int32
	var crowd sync.WaitGroup
	var files sync.Map
	for range 300 {
		crowd.Go(func() {
			switch err := fetchSegments(n, n.HLS("stage", "classic.m3u8"), 11, &files); {
			case err == nil:
				played.Add(1)
			case strings.Contains(err.Error(), "server_full"):
				refused.Add(1)
			default:
				t.Error(err)
			}
		})
	}
	crowd.Wait()
	used, _ := n.Metric(waitContext(t), "shoal_capacity_uplink_used_bytes_per_second")
	t.Logf("%d viewers played and %d were refused; %.1f of %.0f Mbit/s used", played.Load(), refused.Load(), used*8/1e6, budget/1e6)
	if used*8 < 0.75*budget || used*8 > 1.2*budget {
		t.Error("the traffic is far from the budget")
	}
}

// TestHallAnotherNode opens the player at a full node of a cluster whose other nodes have room.
func TestHallAnotherNode(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t)
	}
	c := startCluster(t, 3, node.Options{Lives: []string{"stage"}, Args: []string{"--limits.uplink-bit-rate", "100000"}})
	c.awaitServers()
	full := c.nodes[0]
	publishDemo(t, full.PublishURL("stage"))
	root := logInAsRoot(t, full)
	root.awaitSegments(c.id("stage"), 1)
	keepWatching(t, full, c.id("stage"))
	root.awaitFull()
	p := browser.Start(t).Open(t, smallWindow)
	p.Goto(full.URL("/w/" + c.id("stage")))
	p.Wait(waitTimeout, `document.querySelector('.player[data-phase=playing]')`)
	var inits [3]float64
	for i, n := range c.nodes {
		inits[i], _ = n.Metric(waitContext(t), "shoal_hls_requests_total", "kind", "init")
	}
	if inits[0] > 0 || inits[1]+inits[2] == 0 {
		t.Errorf("init segments served by each node: %v; the first node is full", inits)
	}
}
