package app_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/Eyevinn/mp4ff/mp4"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/moqclient"
	"shoal/internal/testkit/testenv"
)

var moqTransports = []string{"webtransport", "websocket"}

type moqNode struct{ *whepNode }

func startMoQ(t *testing.T, flags ...string) moqNode {
	n := startWHEP(t, append(flags, "--webtransport", "127.0.0.1:0")...)
	n.path = strings.Replace(n.path, "whep", "moq", 1)
	return moqNode{n}
}

func (n moqNode) url(transport string) string {
	if transport == "websocket" {
		return "ws://" + n.node.Addr("http").String() + n.path
	}
	return "https://" + n.node.Addr(transport).String() + n.path
}

func (n moqNode) connect(url string) *moqclient.Client {
	n.Helper()
	c, err := moqclient.Dial(n.Context(), url)
	assert.NoError(n, err)
	return c
}

func (n moqNode) refusesAll(status int) {
	n.Helper()
	promptly.True(n, "a status without an offer of media", func() bool { return n.mediaOffer() == "" })
	for _, transport := range moqTransports {
		_, err := moqclient.Dial(n.Context(), n.url(transport))
		if e, ok := errors.AsType[*moqclient.StatusError](err); !ok || e.Status != status {
			n.Fatalf("%s: got %v, want status %d", transport, err, status)
		}
	}
}

// mediaOffer returns the status's moq field. Its push field has the same URLs, even without media.
func (n moqNode) mediaOffer() string {
	var status struct{ MoQ json.RawMessage }
	_, body := n.request(http.MethodGet, stageAPI, "", "")
	assert.NoError(n, json.Unmarshal([]byte(body), &status))
	return string(status.MoQ)
}

func (n moqNode) closes(c *moqclient.Client, reason string) {
	n.Helper()
	promptly.True(n, "the session to close", func() bool { return c.CloseReason() != "" })
	if !strings.Contains(c.CloseReason(), reason) {
		n.Errorf("closed with %q, want %q", c.CloseReason(), reason)
	}
}

type moqTrack struct {
	*moqclient.Client
	name string
	init []byte
}

func (n moqNode) subscribe(c *moqclient.Client, kind string) (t moqTrack) {
	promptly.True(n, "the catalog", func() bool { return len(c.Tracks(kind)) == 1 })
	for name, init := range c.Tracks(kind) {
		t = moqTrack{c, name, init}
	}
	c.Subscribe(t.name)
	return t
}

// advance waits for more frames on every track.
func (n moqNode) advance(frames int, tracks ...moqTrack) {
	n.Helper()
	for _, t := range tracks {
		want := len(t.Frames(t.name)) + frames
		promptly.True(n, "frames of "+t.name, func() bool { return len(t.Frames(t.name)) >= want })
	}
}

// gaps counts the jumps in a track's timestamps, which must go forward and to the start of a group.
func (n moqNode) gaps(t moqTrack) (count int) {
	n.Helper()
	var end uint64
	for _, group := range t.Groups(t.name) {
		for i, frame := range group {
			file, err := mp4.DecodeFile(bytes.NewReader(frame))
			assert.NoError(n, err)
			samples, err := file.Segments[0].Fragments[0].GetFullSamples(nil)
			assert.NoError(n, err)
			first, last := samples[0], samples[len(samples)-1]
			if first.DecodeTime < end || (i > 0 && first.DecodeTime != end) || (i == 0 && !first.IsSync()) {
				n.Fatalf("%s: frame %d of a group starts at %d after %d, sync %v", t.name, i, first.DecodeTime, end, first.IsSync())
			}
			if end > 0 && first.DecodeTime > end {
				count++
			}
			end = last.DecodeTime + uint64(last.Dur)
		}
	}
	return count
}

func TestMoQPlayback(t *testing.T) {
	t.Parallel()
	n := startMoQ(t, "--moq.max-connections", "3")
	clip := n.beepClip("-bf 2 -t 2")
	n.refusesAll(http.StatusNotFound)
	drop := n.publish(clip)
	promptly.True(n, "an offer of WebTransport", func() bool { return strings.Contains(n.mediaOffer(), n.url("webtransport")) })
	if status, body := n.request(http.MethodGet, n.path, "", ""); status != http.StatusBadRequest || !strings.Contains(body, "subprotocol") {
		t.Errorf("plain GET: status %d: %s", status, body)
	}

	var video, audio []moqTrack
	for _, transport := range moqTransports {
		c := n.connect(n.url(transport))
		c.Request([]byte{0x3f}) // an unknown request or track is refused on its own
		c.Subscribe("missing")
		video, audio = append(video, n.subscribe(c, "video")), append(audio, n.subscribe(c, "audio"))
	}
	page, all := n.connect(n.url("websocket")+"?heartbeat=1"), slices.Concat(video, audio)
	n.refusesAll(http.StatusServiceUnavailable)
	n.advance(3, all...)
	n.metric("shoal_audience_viewers 2")

	drop()
	drop = n.publish(clip)
	for _, track := range all {
		promptly.True(n, "media after the reconnect", func() bool { return n.gaps(track) > 0 })
	}
	for _, track := range []moqTrack{video[0], audio[1]} {
		n.ffmpeg(slices.Concat(track.init, slices.Concat(track.Frames(track.name)...)), "-i - -enc_time_base:v 1:90000 -f null")
	}

	drop()
	n.publish(nil) // another resolution
	for i, old := range video {
		promptly.True(n, "a new catalog", func() bool { return old.Tracks("video")[old.name] == nil })
		n.advance(1, n.subscribe(old.Client, "video"))
		old.Request([]byte("\x02\xbf\xff\xff\xff"))
		n.closes(old.Client, "larger than 1024 bytes")
		n.metric(`shoal_moq_protocol_errors_total{transport="` + moqTransports[i] + `"} 1`)
	}
	n.metric("shoal_audience_viewers 0")
	n.node.Stop()
	n.closes(page, "")
}

func TestMoQSlowViewer(t *testing.T) {
	t.Parallel()
	n := startMoQ(t)
	clip, err := encoder.LoadFLV(bytes.NewReader(clips.Encode(t, "-f lavfi -i color=gray:s=160x96:r=25,noise=alls=100:allf=t "+
		"-t 1 -c:v libx264 -preset ultrafast -qp 15 -f flv -")))
	assert.NoError(n, err)
	n.publish(clip)
	fast := n.subscribe(n.connect(n.url("websocket")), "video")
	var slow []moqTrack
	for _, transport := range moqTransports {
		track := n.subscribe(n.connect(n.url(transport)), "video")
		n.advance(1, track)
		slow = append(slow, track)
	}
	// How much the kernel buffers varies, so pause again for longer if nothing was skipped.
	for pause := 5 * time.Second; n.gaps(slow[0]) == 0 || n.gaps(slow[1]) == 0; pause += 3 * time.Second {
		if pause > 12*time.Second {
			t.Fatal("a viewer that stopped reading received every frame")
		}
		if pause > 5*time.Second {
			assert.LogRetry(t, "pause until frames are skipped", "the kernel buffered all frames")
		}
		for _, track := range slow {
			track.Pause.Lock()
			time.AfterFunc(pause, track.Pause.Unlock)
		}
		n.advance(25*int(pause.Seconds()+1), fast)
		n.advance(5, slow...)
	}
	for _, transport := range moqTransports {
		n.shows("/metrics", `shoal_moq_skips_total{transport="`+transport+`"} 0`, false)
	}
	if n.gaps(fast) > 0 {
		t.Error("a fast viewer lost frames")
	}
}

// TestMoQChurn ends sessions while they play, before they subscribe and by a malformed message.
func TestMoQChurn(t *testing.T) {
	n := startMoQ(t, "--moq.max-connections", "1000", "--live.window", "30s")
	n.publish(nil)
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	const batch = 20
	goroutines, before := runtime.NumGoroutine(), heap()
	for range testenv.Scale(batch, 10_000*len(moqTransports)) / batch {
		var clients []*moqclient.Client
		for i := range batch {
			clients = append(clients, n.connect(n.url(moqTransports[i%2])))
		}
		var playing []moqTrack
		for _, c := range clients[:batch-4] {
			playing = append(playing, n.subscribe(c, "video"))
		}
		for _, track := range playing {
			promptly.True(n, "video", func() bool { return len(track.Frames(track.name)) > 0 })
		}
		for _, c := range clients[:2] {
			c.Request([]byte{1, 0})
			n.closes(c, "")
		}
		for _, c := range clients {
			c.Close()
		}
	}
	for _, transport := range moqTransports {
		n.metric(`shoal_moq_sessions{transport="` + transport + `"} 0`)
	}
	promptly.True(n, "goroutines to end", func() bool { return runtime.NumGoroutine() <= goroutines+2 })
	promptly.True(n, "memory to be released", func() bool { return heap() < before+3<<20 }) // the stream's own buffer fills meanwhile
	t.Logf("goroutines: %d, then %d; heap: %d KiB, then %d KiB", goroutines, runtime.NumGoroutine(), before>>10, heap()>>10)
}
