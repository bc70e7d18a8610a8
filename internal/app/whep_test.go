package app_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4/pkg/media/oggwriter"

	"shoal/internal/app/apptest"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
	"shoal/internal/testkit/whepclient"
)

// whepNode is a node with WebRTC and one stream.
type whepNode struct {
	*testing.T
	node *apptest.Node
	path string // of the WHEP endpoint
}

func startWHEP(t *testing.T, flags ...string) *whepNode {
	cfg := apptest.Config(t, append(flags, "--webrtc", "127.0.0.1:0", "--lives", "[{name: stage, key: secret}]")...)
	return &whepNode{t, apptest.Start(t, cfg), "/whep/" + string(cfg.Lives[0].ID())}
}

func (n *whepNode) request(method, path, contentType, body string) (int, string) {
	req, err := http.NewRequestWithContext(n.Context(), method, n.node.URL+path, strings.NewReader(body))
	assert.NoError(n, err)
	req.Header.Set("Content-Type", contentType)
	res, err := http.DefaultClient.Do(req)
	assert.NoError(n, err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	assert.NoError(n, err)
	return res.StatusCode, string(text)
}

// shows waits until a resource contains, or does not contain, a text.
func (n *whepNode) shows(path, text string, want bool) {
	n.Helper()
	promptly.True(n, text+" in "+path, func() bool {
		_, body := n.request(http.MethodGet, path, "", "")
		return strings.Contains(body, text) == want
	})
}

func (n *whepNode) metric(line string) { n.Helper(); n.shows("/metrics", "\n"+line+"\n", true) }

const stageAPI = "/api/v1/shoal/lives/stage"

// publish loops a clip, or the demo clip if it is nil. drop resets the encoder's connection.
func (n *whepNode) publish(clip *encoder.Clip) (drop func()) {
	if clip == nil {
		var err error
		clip, err = encoder.Demo()
		assert.NoError(n, err)
	}
	ctx, cancel := context.WithCancel(n.Context())
	p := encoder.Publisher{URL: "rtmp://" + n.node.Addr("rtmp").String() + "/live/secret", Source: clip.Loop(), Abort: true}
	var running sync.WaitGroup
	running.Go(func() { _ = p.Run(ctx) })
	n.Cleanup(running.Wait)
	n.shows(stageAPI, `"state":"live"`, true)
	n.shows(stageAPI, "H.264", true)
	return func() {
		cancel()
		n.shows(stageAPI, `"state":"interrupted"`, true)
	}
}

func (n *whepNode) dial(query string, o whepclient.Options) *whepclient.Client {
	n.Helper()
	c, err := whepclient.Dial(n.Context(), n.node.URL+n.path+query, o)
	assert.NoError(n, err)
	n.Cleanup(c.Close)
	return c
}

func (n *whepNode) refuses(status int, reason string) {
	n.Helper()
	n.shows(stageAPI, "whepUrl", false)
	_, err := whepclient.Dial(n.Context(), n.node.URL+n.path, whepclient.Options{})
	if e, ok := errors.AsType[*whepclient.StatusError](err); !ok || e.Status != status || !strings.Contains(e.Body, reason) {
		n.Fatalf("got %v, want status %d and %q", err, status, reason)
	}
}

func (n *whepNode) receives(t *whepclient.Track, packets int) {
	n.Helper()
	want := len(t.Packets()) + packets
	promptly.True(n, "packets", func() bool { return len(t.Packets()) >= want })
}

// awaitVideo waits for the first video packet. On failure, it logs how far the connection got.
func (n *whepNode) awaitVideo(c *whepclient.Client) {
	n.Helper()
	var states []string
	defer func() {
		if n.Failed() {
			n.Logf("connection states: %q", slices.Compact(states))
		}
	}()
	promptly.True(n, "video", func() bool {
		states = append(states, c.State())
		return c.Video.Bytes.Load() > 0
	})
}

func (n *whepNode) ffmpeg(input []byte, args string) []byte {
	n.Helper()
	cmd := testenv.Command(n, "ffmpeg", strings.Fields("-v error "+args+" -")...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil || stderr.Len() > 0 {
		n.Fatalf("ffmpeg %s: %v: %s", args, err, &stderr)
	}
	return out
}

// beepClip has a keyframe and a beep at the start of every second.
func (n *whepNode) beepClip(options string) *encoder.Clip {
	clip, err := encoder.LoadFLV(bytes.NewReader(clips.Encode(n, `-f lavfi -i testsrc2=s=160x96:r=25 `+
		`-f lavfi -i aevalsrc=sin(6000*t)*lt(mod(t\,1)\,0.1)/2 -t 12 -c:v libx264 -preset ultrafast -g 25 -c:a aac -f flv `+options+" -")))
	assert.NoError(n, err)
	return clip
}

// checkSync compares a decoded beep with the nearest keyframe, using only the sender reports.
func (n *whepNode) checkSync(c *whepclient.Client) {
	n.Helper()
	const packets, samplesPerPacket = 70, 960
	n.receives(&c.Audio, packets+20)
	audio := c.Audio.Packets()
	audio = audio[len(audio)-packets:]
	var ogg bytes.Buffer
	w, err := oggwriter.NewWith(&ogg, 48000, 2)
	assert.NoError(n, err)
	for _, p := range audio {
		assert.NoError(n, w.WriteRTP(p))
	}
	pcm := n.ffmpeg(ogg.Bytes(), "-flags2 skip_manual -f ogg -i - -ac 1 -f s16le")
	var beep time.Duration
	for i, quiet := 0, 0; i < len(pcm)/2; i, quiet = i+1, quiet+1 {
		if int16(binary.LittleEndian.Uint16(pcm[2*i:])) > 5000 {
			if quiet > 10*samplesPerPacket {
				beep = c.Audio.Time(audio[i/samplesPerPacket]) + time.Duration(i%samplesPerPacket)*time.Second/48000
			}
			quiet = 0
		}
	}
	skew := time.Hour
	for _, p := range c.Video.Packets() {
		if isSPS := p.Payload[0]&0x1f == 7; isSPS {
			skew = min(skew, (beep - c.Video.Time(p)).Abs())
		}
	}
	n.Logf("audio and video are %v apart", skew)
	if beep == 0 || skew > 45*time.Millisecond {
		n.Error("audio and video are out of sync")
	}
}

func TestWHEPPlayback(t *testing.T) {
	t.Parallel()
	n := startWHEP(t, "--whep.max-connections", "3", "--ice.advertise", "127.0.0.2")
	first, second := n.beepClip("-ar 44100"), n.beepClip("-ar 48000 -ac 2 -s 192x108")
	n.refuses(http.StatusNotFound, "not live")
	drop := n.publish(first)
	n.shows(stageAPI, n.path, true)

	silent := n.dial("", whepclient.Options{NoAudio: true})
	n.receives(&silent.Video, 30)
	n.metric("shoal_whep_transcoders 0")
	c, page := n.dial("", whepclient.Options{}), n.dial("?heartbeat=1", whepclient.Options{NoVideo: true})
	if strings.Count(c.Answer, " 127.0.0.2 ") != 2 {
		t.Errorf("the answer lacks the advertised UDP and TCP candidates:\n%s", c.Answer)
	}
	n.checkSync(c)
	n.receives(&page.Audio, 1)
	n.metric("shoal_whep_transcoders 1")
	n.metric("shoal_audience_viewers 2")
	n.refuses(http.StatusServiceUnavailable, "limit")

	drop()
	n.publish(second)
	n.checkSync(c)
	n.ffmpeg(c.Video.H264(), "-f h264 -i - -f null")
	video := c.Video.Packets()
	for i, p := range video[1:] {
		if step := int32(p.Timestamp - video[i].Timestamp); step < 0 || (step > 0) != video[i].Marker {
			t.Errorf("timestamp moves by %d after packet %d", step, i)
		}
	}

	lost := video[len(video)-1]
	assert.NoError(n, c.NACK(lost))
	promptly.True(n, "a retransmission", func() bool {
		return slices.ContainsFunc(c.Video.Packets()[len(video):], func(p *rtp.Packet) bool {
			return p.SequenceNumber == lost.SequenceNumber && p.Timestamp == lost.Timestamp && bytes.Equal(p.Payload, lost.Payload)
		})
	})

	const sdp, fragment = "application/sdp", "application/trickle-ice-sdpfrag"
	const offer = "v=0\no=- 1 1 IN IP4 127.0.0.1\ns=-\nt=0 0\nm=video 9 UDP/TLS/RTP/SAVPF 96\na=rtpmap:96 "
	for _, tc := range []struct {
		method, path, contentType, body string
		want                            int
	}{
		{"OPTIONS", n.path, "", "", 204},
		{"PUT", n.path, "", "", 405},
		{"PATCH", c.Location, fragment, "a=end-of-candidates\n", 204},
		{"PATCH", c.Location, fragment, "a=ice-ufrag:restart\n", 422},
		{"DELETE", c.Location, "", "", 200},
		{"DELETE", c.Location, "", "", 404},
		{"POST", "/whep/stage", sdp, "", 404},
		{"POST", n.path, "text/plain", "", 415},
		{"POST", n.path, sdp, "garbage", 400},
		{"POST", n.path, sdp, strings.Repeat("x", 40_000), 413},
		{"POST", n.path, sdp, offer + "VP8/90000\n", 406},
		{"POST", n.path, sdp, offer + "H264/90000\n", 400}, // no ICE credentials
	} {
		if status, body := n.request(tc.method, tc.path, tc.contentType, tc.body); status != tc.want {
			t.Errorf("%s %s %.30q: status %d, want %d: %s", tc.method, tc.path, tc.body, status, tc.want, body)
		}
	}
	promptly.True(n, "the deleted session to close", c.Closed)
	page.Close()
	n.metric("shoal_whep_transcoders 0")
	n.metric("shoal_whep_sessions 1")
	n.metric("shoal_audience_viewers 1")
	n.node.Stop()
	promptly.True(n, "the last session to close", silent.Closed)
}

func TestWHEPBFrames(t *testing.T) {
	t.Parallel()
	n := startWHEP(t)
	reordered := n.beepClip("-bf 2 -t 2")
	drop := n.publish(nil)
	c := n.dial("", whepclient.Options{NoAudio: true})
	n.receives(&c.Video, 1)
	drop()
	drop = n.publish(reordered)
	promptly.True(n, "the session to close", c.Closed)
	n.refuses(http.StatusConflict, "B-frames")
	drop()
	n.publish(nil)
	n.shows(stageAPI, n.path, true)
}

func TestWHEPWithoutFFmpeg(t *testing.T) {
	broken, dir := testenv.Program(t, "false"), t.TempDir()
	t.Setenv("PATH", dir)
	n := startWHEP(t)
	n.publish(nil)
	n.refuses(http.StatusConflict, "install ffmpeg")
	n.receives(&n.dial("", whepclient.Options{NoAudio: true}).Video, 1)

	assert.NoError(n, os.Symlink(broken, filepath.Join(dir, "ffmpeg")))
	n.shows(stageAPI, n.path, true)
	promptly.True(n, "the session to close", n.dial("", whepclient.Options{}).Closed)
	n.refuses(http.StatusConflict, "install ffmpeg")
}

// TestWHEPChurn ends sessions by closing, by DELETE and before they have connected.
func TestWHEPChurn(t *testing.T) {
	n := startWHEP(t, "--whep.max-connections", "100", "--live.window", "30s")
	n.publish(nil)
	churn := func(count int) {
		const batch = 10
		for range count / batch {
			var clients []*whepclient.Client
			for i := range batch {
				c, err := whepclient.Dial(t.Context(), n.node.URL+n.path, whepclient.Options{NoAudio: i > 0, Discard: true})
				assert.NoError(n, err)
				if i%5 == 4 {
					n.request(http.MethodDelete, c.Location, "", "")
					c.Close()
				} else {
					clients = append(clients, c)
				}
			}
			for i, c := range clients {
				n.awaitVideo(c)
				if i%2 == 0 {
					n.request(http.MethodDelete, c.Location, "", "")
				}
				c.Close()
			}
		}
		n.metric("shoal_whep_sessions 0")
		n.metric("shoal_whep_transcoders 0")
	}
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	testenv.Program(t, "ffmpeg")
	goroutines, before := runtime.NumGoroutine(), heap()
	churn(testenv.Scale(20, 10_000))
	promptly.True(n, "goroutines to end", func() bool { return runtime.NumGoroutine() <= goroutines+2 })
	// One reading may catch a thumbnail being rendered. The stream's own buffer fills meanwhile.
	promptly.True(n, "memory to return to its baseline", func() bool { return heap() <= before+3<<20 })
	t.Logf("goroutines: %d, then %d; heap: %d KiB, then %d KiB", goroutines, runtime.NumGoroutine(), before>>10, heap()>>10)
}
