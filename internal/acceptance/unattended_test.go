//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/simulate/encoder"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// radioClip returns two seconds of a lavfi source, in another format than that of the fallback.
func radioClip(t *testing.T, source string) *encoder.Clip {
	c, err := encoder.LoadFLV(bytes.NewReader(encodeFile(t, "radio.flv", nil, "-f lavfi -i "+source+" -t 2 -ar 44100 -ac 2 -c:a libmp3lame")))
	assert.NoError(t, err)
	return c
}

// transmit loops a clip at a multiple of real time, until stop unpublishes or the node disconnects.
func transmit(t *testing.T, url string, c *encoder.Clip, speed time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	p := &encoder.Publisher{URL: url, Source: func(yield func(encoder.Packet) bool) {
		for p := range c.Loop() {
			if p.Due /= speed; !yield(p) {
				return
			}
		}
	}}
	var wg sync.WaitGroup
	wg.Go(func() { _ = p.Run(ctx) })
	stop = func() { cancel(); wg.Wait() }
	t.Cleanup(stop)
	return stop
}

// awaitSource waits until a stream's media comes from a source of the given protocol.
func (h *site) awaitSource(stream, protocol string) {
	h.Helper()
	h.waitFor("a source of protocol "+protocol, func() bool {
		var studio struct{ Protocol string }
		return h.Call(waitContext(h.T), http.MethodGet, "/api/v1/shoal/studio/"+stream, nil, &studio) == nil && studio.Protocol == protocol
	})
	h.awaitPlayable(stream)
}

func (h *site) awaitNotification(kind int) {
	h.Helper()
	h.waitFor("notification "+strconv.Itoa(kind), func() bool {
		var list struct{ Data []struct{ Video video } }
		h.mustCall(http.MethodGet, "/api/v1/users/me/notifications?typeOneOf="+strconv.Itoa(kind), nil, &list)
		return len(list.Data) == 1 && list.Data[0].Video.Name == "Radio"
	})
}

// privateUpload uploads three seconds of video and returns the UUID.
func (h *site) privateUpload() string {
	h.Helper()
	file := encodeFile(h.T, "film.mp4", nil, "-f lavfi -i testsrc2=size=160x90:rate=10 -f lavfi -i sine=sample_rate=48000 -t 3 -preset ultrafast -pix_fmt yuv420p -c:a aac")
	_, reply := h.uploadRange(h.beginUpload("Night music", len(file)), file, 0, len(file))
	upload := h.awaitProcessed(h.createdVideo(reply).UUID, published)
	h.mustCall(http.MethodPut, "/api/v1/videos/"+upload.UUID, map[string]any{"privacy": 3}, nil)
	return upload.UUID
}

func (h *site) setFallback(stream string) {
	h.Helper()
	upload, url := h.privateUpload(), "/api/v1/shoal/lives/"+stream+"/fallback"
	h.expectStatus(h.Account, http.StatusBadRequest, http.MethodPut, url, map[string]any{"video": upload})
	h.mustCall(http.MethodPut, url, map[string]any{"video": upload, "includePrivate": true}, nil)
}

// TestUnattendedRadio follows a station through silence, a clean stop, a power cut and its podcast.
func TestUnattendedRadio(t *testing.T) {
	parallel(t, time.Minute)
	h := newSite(t, node.Options{})
	v, in := h.createLive("Radio", map[string]any{"permanentLive": true})
	h.setFallback(v.UUID)
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/deadair", map[string]any{"seconds": 5}, nil)
	deadAir := func(reason string, want float64) {
		t.Helper()
		h.waitFor(fmt.Sprint(want, " streams with ", reason), func() bool {
			got, err := h.node.Metric(waitContext(t), "shoal_deadair_streams", "reason", reason)
			return err == nil && got == want
		})
	}

	stop := transmit(t, in.address(), radioClip(t, "anoisesrc=amplitude=0.001"), 1)
	h.awaitNotification(102)
	deadAir("silence", 1)
	stop()
	h.awaitSource(v.UUID, "fallback")
	h.awaitNotification(101)
	deadAir("no_source", 1)
	transmit(t, in.address(), radioClip(t, "sine"), 1)
	h.awaitSource(v.UUID, "rtmp")
	deadAir("no_source", 0)

	h.node.Kill()
	h = newSite(t, node.Options{Data: h.node.Data})
	h.awaitSource(v.UUID, "fallback")
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	if all := h.sessions(v.UUID); len(all) != 1 || all[0].Replay == nil {
		t.Fatalf("want one broadcast with a replay, got %+v", all)
	}
	h.checkPodcast()
}

// checkPodcast expects one audio episode.
func (h *site) checkPodcast() {
	const description = `Jazz & <b>blues</b> <script>alert(1)</script>`
	h.mustCall(http.MethodPut, "/api/v1/video-channels/root_channel", map[string]any{"description": description}, nil)
	settings := "/api/v1/shoal/video-channels/root_channel/podcast"
	h.expectStatus(h.Account, http.StatusBadRequest, http.MethodPut, settings, map[string]any{"category": "Polka"})
	h.expectStatus(h.node.Anonymous(), http.StatusUnauthorized, http.MethodPut, settings, map[string]any{"category": "Music"})
	h.mustCall(http.MethodPut, settings, map[string]any{"category": "Music", "subcategory": "Music History"}, nil)
	url := h.node.URL(fmt.Sprint("/feeds/podcast/videos.xml?videoChannelId=", h.channel))
	var feed struct {
		Enclosures []struct {
			URL    string `xml:"url,attr"`
			Type   string `xml:"type,attr"`
			Length int    `xml:"length,attr"`
		} `xml:"channel>item>enclosure"`
	}
	if err := xml.Unmarshal(h.mustGet(waitContext(h.T), url), &feed); err != nil || len(feed.Enclosures) != 1 {
		h.Fatalf("feed: %+v, %v", feed, err)
	}
	e := feed.Enclosures[0]
	file := h.mustGet(waitContext(h.T), e.URL)
	if e.Type != "audio/mpeg" || e.Length != len(file) {
		h.Errorf("enclosure %+v has %d bytes", e, len(file))
	}
	res, part, err := h.sendFile(http.MethodGet, e.URL[len(h.node.URL("")):], http.Header{"Range": {"bytes=100-199"}}, nil, 0)
	if err != nil || res.StatusCode != http.StatusPartialContent || !bytes.Equal(part, file[100:200]) || res.Header.Get("Content-Type") != "audio/mpeg" {
		h.Errorf("range request: %v, %v", res, err)
	}
	encodeFile(h.T, "episode.wav", file, "-xerror -i FROM")
	if !testenv.Soak() {
		return
	}
	out, err := exec.CommandContext(h.Context(), "/usr/bin/python3", "testdata/podcast.py", url).CombinedOutput()
	var got, want []any
	_ = json.Unmarshal(fmt.Appendf(nil, `[false, %q, "Music", "Music History", "audio/mpeg", %d, "audio/mpeg", %[2]d, true]`, description, len(file)), &want)
	if err != nil || json.Unmarshal(out, &got) != nil || !slices.Equal(got, want) {
		h.Errorf("feedparser and podcastparser: %v\n got %s\nwant %v", err, out, want)
	}
}

// recordedSegments returns the media sequence numbers in a stream's replays, oldest first.
func (h *site) recordedSegments(stream string, dirs []string) (numbers []uint64) {
	h.Helper()
	var all []string
	for _, s := range h.sessions(stream) {
		if s.Replay == nil {
			h.Fatalf("a session has no replay: %+v\n%s", s, h.node.Log())
		}
		url := h.video(s.Replay.UUID).StreamingPlaylists[0].Files[0].URL
		began := time.Now()
		h.waitFor("the replay's pieces have reached this node", func() bool {
			status, _, _ := h.node.Get(waitContext(h.T), url)
			return status != http.StatusServiceUnavailable
		})
		h.Logf("the replay of the session from %v was available after %v", s.Start, time.Since(began))
		encodeFile(h.T, "replay.wav", h.mustGet(waitContext(h.T), url), "-xerror -i FROM")
	}
	for _, data := range dirs {
		found, _ := filepath.Glob(filepath.Join(data, "recordings", "*-*-*"))
		all = append(all, found...)
	}
	owner := map[uint64]string{}
	for _, dir := range all {
		for _, n := range segmentsIn(dir) {
			if other, ok := owner[n]; !ok {
				numbers = append(numbers, n)
			} else if other != filepath.Base(dir) {
				h.Errorf("segment %d is in recordings %s and %s", n, other, dir)
			}
			owner[n] = filepath.Base(dir)
		}
	}
	slices.Sort(numbers)
	return numbers
}

func segmentsIn(dir string) (numbers []uint64) {
	r, err := recording.Open(dir)
	if err != nil || r.Summary().HasVideo { // the fallback's upload
		return nil
	}
	for _, run := range r.Runs(media.Main) {
		for i := range r.Len(run) {
			numbers = append(numbers, run.First+uint64(i))
		}
	}
	return numbers
}

// TestRolloverKill kills the node at different moments after the next recording appears.
func TestRolloverKill(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 2*time.Minute)
	h := newSite(t, node.Options{})
	v, _ := h.createLive("Radio", map[string]any{"permanentLive": true})
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/rollover", map[string]any{"minutes": 1}, nil)
	data, tone := h.node.Data, radioClip(t, "sine")
	dirs := func() []string { all, _ := filepath.Glob(filepath.Join(data, "recordings", "[0-9a-f]*")); return all }
	var onDisk []uint64
	for _, delay := range []time.Duration{0, 5, 20, 100, 400, 1500} {
		transmit(t, h.ingestOf(v.UUID).address(), tone, 15)
		h.awaitSource(v.UUID, "rtmp")
		for known, ctx := len(dirs()), processingContext(t); len(dirs()) <= known; time.Sleep(200 * time.Microsecond) {
			if ctx.Err() != nil {
				t.Fatalf("no rollover\n%s", h.node.Log())
			}
		}
		time.Sleep(delay * time.Millisecond)
		h.node.Kill()
		for _, dir := range dirs() {
			onDisk = append(onDisk, segmentsIn(dir)...)
		}
		h = newSite(t, node.Options{Data: data})
		t.Logf("killed after %d ms: %d recordings, %d sessions", delay, len(dirs()), len(h.sessions(v.UUID)))
	}
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	kept := h.recordedSegments(v.UUID, []string{data})
	for _, n := range onDisk {
		if !slices.Contains(kept, n) {
			t.Errorf("segment %d was lost", n)
		}
	}
	if got, want := len(dirs()), len(h.sessions(v.UUID)); got != want {
		t.Errorf("%d recordings for %d replays", got, want)
	}
}

// TestUnattendedCluster rolls over with a backup node, then loses the ingest node.
func TestUnattendedCluster(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, time.Minute)
	c := startCluster(t, 3, node.Options{})
	h := logInAsRoot(t, c.nodes[0])
	v, in := h.createLive("Radio", map[string]any{"permanentLive": true})
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/rollover", map[string]any{"minutes": 1}, nil)
	h.setFallback(v.UUID)
	at := func(i int) string { return "rtmp://" + c.nodes[i].RTMP + "/live/" + in.Key }
	tone := radioClip(t, "sine")
	c.ids["radio"] = v.UUID
	stop := transmit(t, at(1), tone, 8)
	h.awaitPlayable(v.UUID)
	viewer := c.watch(2, "radio")
	h.waitFor("two rollovers", func() bool { return len(h.sessions(v.UUID)) >= 3 })
	viewer.mu.Lock()
	if viewer.problem != "" || viewer.newest.N != 1 {
		t.Errorf("the viewer was disturbed: %q, epoch %v", viewer.problem, viewer.newest)
	}
	viewer.mu.Unlock()

	stop()
	logInAsRoot(t, c.nodes[1]).awaitSource(v.UUID, "fallback")
	c.kill(1)
	var playing *site
	h.waitFor("another node plays the fallback", func() bool {
		for _, i := range c.running() {
			if strings.Contains(c.nodes[i].Log(), "protocol=fallback") {
				playing = logInAsRoot(t, c.nodes[i])
			}
		}
		return playing != nil
	})
	playing.awaitSource(v.UUID, "fallback")
	other := 2 - slices.Index(c.nodes, playing.node)
	transmit(t, at(other), tone, 1)
	logInAsRoot(t, c.nodes[other]).awaitSource(v.UUID, "rtmp")
	_, err := playing.node.AwaitLog(waitContext(t), "stream released by this node")
	assert.NoError(t, err)
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)

	kept := h.recordedSegments(v.UUID, []string{c.data[0], c.data[2]})
	if len(kept) < 60 || kept[59] != kept[0]+59 {
		t.Errorf("the first two replays are not whole on the surviving nodes: %v", kept)
	}
	sessions := h.sessions(v.UUID)
	for i := range sessions[1:] {
		if !sessions[i+1].Start.Equal(*sessions[i].End) {
			t.Errorf("the broadcast ended in between: %+v", sessions)
		}
	}
}
