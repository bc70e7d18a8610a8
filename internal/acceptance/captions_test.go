//go:build linux

package acceptance

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"iter"
	"math/bits"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/Eyevinn/mp4ff/avc"
	"github.com/Eyevinn/mp4ff/sei"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// captionURL turns on a stream's caption link, in English, and returns the URL for posting.
func (h *site) captionURL(uuid string) string {
	var setting struct{ Value struct{ Key string } }
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+uuid+"/captions", map[string]any{"language": "en"}, &setting)
	return h.node.URL("/closedcaption?cid=" + setting.Value.Key)
}

// postCaption returns the stream's state (live, rehearsal or off), or the HTTP status of a refusal.
func (h *site) postCaption(url, text string) string {
	path := url[strings.Index(url, "/closedcaption"):]
	resp, err := h.node.Anonymous().Send(h.Context(), http.MethodPost, path, http.Header{"Content-Type": {"text/plain"}}, strings.NewReader(text), int64(len(text)))
	assert.NoError(h.T, err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return strconv.Itoa(resp.StatusCode)
	}
	return resp.Header.Get("Caption-State")
}

func (h *site) awaitCaptionState(url, state string) {
	h.Helper()
	h.waitFor("caption state "+state, func() bool { return h.postCaption(url, "") == state })
}

// savedCaptions waits for a public replay's English captions.
func (h *site) savedCaptions(uuid string) (vtt string) {
	h.Helper()
	h.waitFor("the replay's captions", func() bool {
		status, body, _ := h.node.Get(waitContext(h.T), h.node.URL("/lazy-static/video-captions/"+uuid+"-en.vtt"))
		vtt = string(body)
		return status == http.StatusOK
	})
	return vtt
}

// captionReader collects a stream's caption events.
type captionReader struct {
	ended  atomic.Bool
	mu     sync.Mutex
	events string
}

// readCaptions reads from a node on loopback, without the time limit of the node's own client.
func readCaptions(t *testing.T, n *node.Node, uuid, query string) *captionReader {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, n.URL("/captions/"+uuid+"/events"+query), nil)
	assert.NoError(t, err)
	resp, err := new(http.Transport).RoundTrip(req)
	assert.NoError(t, err)
	return collectCaptions(resp)
}

func collectCaptions(resp *http.Response) *captionReader {
	r := new(captionReader)
	go func() {
		defer r.ended.Store(true)
		defer resp.Body.Close()
		for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
			r.mu.Lock()
			r.events += lines.Text()
			r.mu.Unlock()
		}
	}()
	return r
}

func (r *captionReader) count(text string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Count(r.events, text)
}

func (h *site) awaitCaption(r *captionReader, text string) {
	h.Helper()
	h.waitFor("the caption "+text, func() bool { return r.count(text) > 0 })
}

const rollUp608 = "\x14\x25"

// withCEA608 embeds byte pairs in H.264 frames, chosen by their presentation time in ms.
func withCEA608(source iter.Seq[encoder.Packet], pairsAt func(pts int64) string) iter.Seq[encoder.Packet] {
	const videoHeader = 5
	parity := func(b byte) byte { return b | byte(1-bits.OnesCount8(b)%2)<<7 }
	return func(yield func(encoder.Packet) bool) {
		for p := range source {
			var pairs string
			if p.IsFrame() && p.Type == encoder.Video {
				pairs = pairsAt(p.Time + int64(binary.BigEndian.Uint16(p.Data[3:])))
			}
			if pairs != "" {
				data := []byte{0xc0 | byte(len(pairs)/2), 0xff}
				for pair := range slices.Chunk([]byte(pairs), 2) {
					data = append(data, 0xfc, parity(pair[0]), parity(pair[1]))
				}
				nal, _ := avc.CreateSEINalu([]sei.SEIMessage{sei.CreateCTA608SEIMessage(append(data, 0xff))})
				p.Data = slices.Concat(p.Data[:videoHeader], binary.BigEndian.AppendUint32(nil, uint32(len(nal))), nal, p.Data[videoHeader:])
			}
			if !yield(p) {
				return
			}
		}
	}
}

// cueStart returns the time in seconds of the first cue that starts with the text, or -1.
func cueStart(vtt, text string) float64 {
	m := regexp.MustCompile(`(\d\d):([\d.]+) --> .*\n` + regexp.QuoteMeta(text)).FindStringSubmatch(vtt)
	if m == nil {
		return -1
	}
	d, _ := time.ParseDuration(m[1] + "m" + m[2] + "s")
	return d.Seconds()
}

// publishUntilEnd is like publishInBackground, for a stream that the test ends in the studio.
func (h *site) publishUntilEnd(uuid string, in ingestEndpoint, source iter.Seq[encoder.Packet]) (end func()) {
	var running sync.WaitGroup
	running.Go(func() {
		h.Logf("encoder: %v", (&encoder.Publisher{URL: in.address(), Source: source}).Run(h.Context()))
	})
	h.Cleanup(running.Wait)
	h.awaitVideo(uuid, "on the air", onAir)
	h.awaitPlayable(uuid)
	return func() { h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+uuid+"/end", nil, nil) }
}

// TestCaptionsInCluster posts to a node that does not ingest the stream, and reads on two nodes and a relay.
func TestCaptionsInCluster(t *testing.T) {
	parallel(t, 10*time.Second)
	c := startCluster(t, 3, node.Options{})
	h := logInAsRoot(t, c.nodes[0])
	other := &site{T: t, Account: h.At(c.nodes[1]), node: c.nodes[1]}
	v, in := h.createLive("Keynote", nil)
	url := h.captionURL(v.UUID)
	other.awaitCaptionState(url, "off")
	other.postCaption(url, "Too early.")
	end := h.publishUntilEnd(v.UUID, in, clip(t, "25").Loop())
	other.awaitCaptionState(url, "live")
	_, invitation := h.inviteRelay("Foyer")
	relay := node.StartRelay(t, invitation, node.Options{})
	h.waitFor("the relay offers captions", func() bool {
		_, body, _ := relay.Get(waitContext(t), relay.URL("/api/v1/shoal/lives/"+v.UUID))
		return strings.Contains(string(body), `"captions":["en"]`)
	})
	var readers []*captionReader
	for _, n := range []*node.Node{h.node, other.node, relay} {
		readers = append(readers, readCaptions(t, n, v.UUID, ""))
	}
	for _, tt := range []struct{ query, body, want string }{
		{"&seq=1&lang=en-US", "Welcome <b>all</b>.", "live"},
		{"&seq=1&lang=en-US", "Welcome <b>all</b>.", "live"},
		{"&seq=2", "2012-12-24T00:00:06.873\nSecond.\n", "live"},
		{"&seq=x", "text", "400"},
		{"&lang=!", "text", "400"},
		{"", strings.Repeat("x", 9000), "413"},
		{"X", "wrong key", "403"},
	} {
		h.waitFor(fmt.Sprintf("%s for %q", tt.want, tt.query), func() bool { return other.postCaption(url+tt.query, tt.body) == tt.want })
	}
	for i, r := range readers {
		if h.awaitCaption(r, "Second."); r.count("Welcome") != 1 || r.count("early") != 0 {
			t.Errorf("reader %d lacks a caption, or got a retry or one from before the broadcast", i)
		}
	}
	if got := h.mustGet(waitContext(t), strings.Replace(url, "?", "/seq?", 1)); string(got) != "2" {
		t.Errorf("last seq = %q, want 2", got)
	}
	flood := strings.Repeat("2012-12-24T00:00:06.873\nx\n", 300)
	h.waitFor("the rate limit", func() bool { return h.postCaption(url+"&lang=fr", flood) == "429" })
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/captions", map[string]any{"language": "en", "renew": true}, nil)
	other.awaitCaptionState(url, "403")
	h.awaitRecorded(v.UUID, 1)
	end()
	h.waitFor("all captions in the replay", func() bool {
		vtt := other.savedCaptions(v.UUID)
		return strings.Contains(vtt, "Welcome &lt;b&gt;all&lt;/b&gt;.") && strings.Contains(vtt, "Second.")
	})
}

// TestEmbeddedCaptions sends CEA-608 in reordered frames, through a break and a trim. ffmpeg's decoder
// finds the same captions in the replay's video, at the same times.
func TestEmbeddedCaptions(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 30*time.Second)
	h := newSite(t, node.Options{})
	v, in := h.createLive("Keynote", nil)
	source := withCEA608(h.tinyClip("-vf fps=25 -bf 2 -g 25 -an").Loop(), func(pts int64) string {
		pairs := fmt.Sprintf("\x14\x2c\x14\x20\x14\x2e\x14\x60Caf\x5c %02d.\x14\x2f", pts/2000) + strings.Repeat("\x00", 100)
		return pairs[pts%2000/40*2:][:2]
	})
	end, url := h.publishUntilEnd(v.UUID, in, source), h.captionURL(v.UUID)
	h.awaitCaption(readCaptions(t, h.node, v.UUID, ""), "Café 02.")
	for _, name := range []string{"master", "classic", "dvr"} {
		text := string(h.mustGet(waitContext(t), h.node.URL("/static/streaming-playlists/hls/"+v.UUID+"/"+name+".m3u8")))
		parsed, err := mediacheck.Parse(t.Context(), []mediacheck.Playlist{{Name: name, Text: text}}, nil)
		assert.NoError(t, err)
		if !strings.Contains(text, `INSTREAM-ID="CC1",LANGUAGE="en"`) || !strings.Contains(text, `CLOSED-CAPTIONS="cc"`) || len(parsed.HLSParser[0].Errors)+len(parsed.M3U8Parser[0].Errors) > 0 {
			t.Errorf("%s: %+v\n%s", name, parsed, text)
		}
	}
	route := "/api/v1/shoal/lives/" + v.UUID + "/break"
	h.mustCall(http.MethodPut, route, map[string]any{"message": "Coffee"}, nil)
	h.awaitCaptionState(url, "rehearsal")
	h.sleep(4 * time.Second)
	h.mustCall(http.MethodDelete, route, nil, nil)
	h.awaitRecorded(v.UUID, 8)
	end()
	compare := func() {
		saved, file := h.savedCaptions(v.UUID), filepath.Join(t.TempDir(), "replay.mp4")
		assert.NoError(t, os.WriteFile(file, h.mustGet(waitContext(t), h.video(v.UUID).StreamingPlaylists[0].Files[0].Download), 0o600))
		decoded := string(h.mediaTool("ffmpeg", "-f lavfi -i movie="+file+"[out+subcc] -map 0:s -f webvtt", "-"))
		t.Logf("saved: %q\nffmpeg: %q", saved, decoded)
		texts := regexp.MustCompile(`Café \d\d\.`).FindAllString(decoded, -1)
		if len(texts) < 3 {
			t.Fatal("ffmpeg found too few captions")
		}
		for _, text := range texts[len(texts)-2:] { // these follow the break
			if d := cueStart(saved, text) - cueStart(decoded, text); max(d, -d) > 0.3 || cueStart(saved, text) < 0 {
				t.Errorf("%s is off by %.2f s", text, d)
			}
		}
	}
	compare()
	h.mustCall(http.MethodPut, "/api/v1/shoal/videos/"+v.UUID+"/trim", map[string]any{"start": 4000}, nil)
	compare()
}

// TestCaptionClient posts with lcyt, a client for YouTube. Both of its URLs are set to the node.
func TestCaptionClient(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 10*time.Second)
	module := testenv.Path("build/tools/lcyt/node_modules/lcyt/src/sender.js")
	if _, err := os.Stat(module); err != nil {
		testenv.Missing(t, "lcyt is not installed: run internal/tools/deps.sh soak")
	}
	h := newSite(t, node.Options{})
	v, in := h.createLive("Keynote", nil)
	h.publishUntilEnd(v.UUID, in, clip(t, "25").Loop())
	h.awaitRecorded(v.UUID, 1)
	script := fmt.Sprintf(`import assert from "node:assert";
		import { YoutubeLiveCaptionSender } from %q;
		const url = %q, sender = new YoutubeLiveCaptionSender({ ingestionUrl: url, baseUrl: url, useRegion: true });
		assert.equal(new URL(sender.ingestionUrl).hostname, "127.0.0.1");
		await sender.start().sync();
		assert(sender.useSyncOffset, "the reply is not a time");
		assert.equal((await sender.send("Grüß Gott<br>こんにちは")).statusCode, 200);
		assert.equal((await sender.sendBatch([{ text: "first" }, { text: "second" }])).statusCode, 200);`, module, h.captionURL(v.UUID))
	if out, err := exec.CommandContext(waitContext(t), testenv.Program(t, "node"), "--input-type=module", "-e", script).CombinedOutput(); err != nil {
		t.Fatalf("lcyt: %v\n%s", err, out)
	}
	r := readCaptions(t, h.node, v.UUID, "")
	for _, text := range []string{`"Grüß Gott\nこんにちは"`, `"text":"first"`, `"text":"second"`} {
		h.awaitCaption(r, text)
	}
}

// TestCaptionsBehindDelay posts during an outage of the uplink. The hall reads the text at once, and
// the public server shows it with its media.
func TestCaptionsBehindDelay(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, time.Minute)
	v := newVenueStudio(t)
	v.hall.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.uuid+"/delay", map[string]any{"seconds": 30}, nil)
	url := v.hall.captionURL(v.uuid)
	await := func(h *site) {
		resp, err := h.Send(t.Context(), http.MethodGet, "/captions/"+v.uuid+"/events", nil, nil, 0)
		assert.NoError(t, err)
		h.awaitCaption(collectCaptions(resp), "Hello.")
	}
	v.startEncoder()
	v.hall.awaitRecorded(v.uuid, 4)
	v.net.Isolate(v.boardHost)
	posted := time.Now()
	v.hall.postCaption(url, "Hello.")
	await(v.hall)
	v.hall.sleep(8 * time.Second)
	v.net.Heal()
	v.net.All(venueLine(0))
	v.hall.sleep(10 * time.Second)
	await(v.world)
	took := time.Since(posted)
	if t.Logf("shown outside after %v", took); took < 28*time.Second || took > 34*time.Second {
		t.Error("want about 30 s")
	}
}

// TestCaptionsOutliveIngestNode has the remaining nodes save the captions.
func TestCaptionsOutliveIngestNode(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 40*time.Second)
	c := startCluster(t, 3, node.Options{})
	first := logInAsRoot(t, c.nodes[0])
	h := &site{T: t, Account: first.At(c.nodes[1]), node: c.nodes[1]}
	v, in := first.createLive("Keynote", nil)
	url := first.captionURL(v.UUID)
	first.publishUntilEnd(v.UUID, in, clip(t, "25").Loop())
	first.awaitRecorded(v.UUID, 6)
	first.postCaption(url, "Before.")
	first.awaitRecorded(v.UUID, 4)
	first.node.Kill()
	h.waitFor("the end", func() bool {
		return h.Call(waitContext(t), http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil) == nil
	})
	if vtt := h.savedCaptions(v.UUID); cueStart(vtt, "Before.") < 0 {
		t.Errorf("saved %q", vtt)
	}
}

// popOn608 returns the frames of a pop-on caption on one row.
func popOn608(text string) (frames []string) {
	pairs := "\x14\x2e\x14\x20\x14\x60" + text + "\x00"[:len(text)%2] + "\x14\x2f\x14\x2f"
	for frame := range slices.Chunk([]byte(pairs), 20) {
		frames = append(frames, string(frame))
	}
	return frames
}

// withRecognizedSpeech sends screens as speech recognition does, two per second, once started is set.
// Then it sends the rest in each frame.
func withRecognizedSpeech(source iter.Seq[encoder.Packet], started *atomic.Bool, rest func() string) iter.Seq[encoder.Packet] {
	var frames []string
	for _, screen := range []string{"good mourning", "good morning and well", "good morning and welcome to the hall uh", "good morning and welcome to the hall"} {
		frames = append(frames, popOn608(screen)...)
		frames = append(frames, make([]string, 10)...)
	}
	return withCEA608(source, func(int64) (pairs string) {
		switch {
		case len(frames) == 0:
			pairs = rest()
		case started.Load():
			pairs, frames = frames[0], frames[1:]
		}
		return pairs
	})
}

// TestCorrectedCaptions saves the last version of recognized speech. It then exceeds the rate limit.
func TestCorrectedCaptions(t *testing.T) {
	parallel(t, 10*time.Second)
	h := newSite(t, node.Options{})
	v, in := h.createLive("Keynote", nil)
	var started, flooding atomic.Bool
	end := h.publishUntilEnd(v.UUID, in, withRecognizedSpeech(h.tinyClip("-vf fps=25 -bf 0 -g 25 -an").Loop(), &started, func() string {
		if flooding.Load() {
			return strings.Repeat("1.\x14\x2f2.\x14\x2f", 7)
		}
		return ""
	}))
	reader := readCaptions(t, h.node, v.UUID, "")
	started.Store(true)
	h.awaitCaption(reader, `"text":"welcome to the hall"}]`)
	flooding.Store(true)
	h.waitFor("the studio reports dropped captions", func() bool {
		var reply struct {
			Problems []struct{ Kind, Subject string }
		}
		h.mustCall(http.MethodGet, "/api/v1/shoal/problems/studio", nil, &reply)
		return slices.Contains(reply.Problems, struct{ Kind, Subject string }{"captions_dropped", v.UUID})
	})
	end()
	vtt := h.savedCaptions(v.UUID)
	text := regexp.MustCompile(`(?m)^.*(WEBVTT|NOTE|-->).*$`).ReplaceAllString(vtt, "")
	if got := strings.Join(strings.Fields(text), " "); !strings.HasPrefix(got, "good morning and welcome to the hall 1.") {
		t.Errorf("the replay's captions begin with %.200q", vtt)
	}
}
