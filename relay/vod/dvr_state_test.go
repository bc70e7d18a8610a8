package vod

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/network/cachecontrol"
	"shoal/internal/network/httpd"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mediacheck"
	"shoal/relay/hls"
)

// listing is a parsed playlist without parts.
type listing struct {
	first   uint64
	lines   []string // per segment: its tags, its URI, and the active sequence and map
	ended   bool
	seconds float64
}

// parseListing parses a classic or rewind playlist.
func parseListing(t *testing.T, text string) (l listing) {
	t.Helper()
	var sequence uint64
	var tags []string
	init := 0
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		tag, value, _ := strings.Cut(line, ":")
		switch {
		case tag == "#EXT-X-MEDIA-SEQUENCE":
			l.first, _ = strconv.ParseUint(value, 10, 64)
		case tag == "#EXT-X-DISCONTINUITY-SEQUENCE":
			sequence, _ = strconv.ParseUint(value, 10, 64)
		case tag == "#EXT-X-DISCONTINUITY":
			sequence++
			tags = append(tags, line)
		case tag == "#EXT-X-MAP":
			init++ // equal init segments may have different names
		case tag == "#EXT-X-ENDLIST":
			l.ended = true
		case tag == "#EXTINF":
			d, _ := strconv.ParseFloat(strings.TrimSuffix(value, ","), 64)
			l.seconds += d
			tags = append(tags, line)
		case !strings.HasPrefix(line, "#"):
			l.lines = append(l.lines, fmt.Sprint(tags, line, init, sequence))
			tags = nil
		case tag == "#EXT-X-PROGRAM-DATE-TIME" || tag == "#EXT-X-GAP":
			tags = append(tags, line)
		}
	}
	return l
}

func (l *listing) end() uint64 { return l.first + uint64(len(l.lines)) }

// at returns segment n, or "" if it is not listed.
func (l *listing) at(n uint64) string {
	if n < l.first || n >= l.end() {
		return ""
	}
	return l.lines[n-l.first]
}

// TestRewindFollowsStream compares a growing rewind playlist with the classic one and with its
// previous version. Numbers must be stable and contiguous, and every listed file available.
func TestRewindFollowsStream(t *testing.T) {
	t.Run("2 s keyframes", func(t *testing.T) { followRewind(t, 2, time.Minute) })
	t.Run("8 s keyframes", func(t *testing.T) { followRewind(t, 8, 100*time.Second) })
}

func followRewind(t *testing.T, interval int, window time.Duration) {
	f := newFeed(t)
	f.longGOP = interval > 2
	archive := newServer(t, f.onAir(window), f.hub, nil)
	front := newFront(t, f, archive, nil)
	f.begin().seconds(interval)
	var before [2]listing
	var texts []mediacheck.Playlist
	for step := range 50 {
		switch step {
		case 12, 40:
			f.takeover()
		case 20:
			f.begin() // a discontinuity within the epoch
		}
		f.seconds(2 + step%3)
		for i, r := range []string{"main", "audio"} {
			w := get(front, base+"dvr-"+r+".m3u8")
			if w.Code != 200 || w.Header().Get("Cache-Control") != "no-cache" {
				t.Fatalf("step %d, %s: %d, %s", step, r, w.Code, w.Body)
			}
			dvr, classic := parseListing(t, w.Body.String()), parseListing(t, get(front, base+"classic-"+r+".m3u8").Body.String())
			if dvr.end() != classic.end() || dvr.first > classic.first {
				t.Fatalf("step %d, %s: %d to %d, classic has %d to %d", step, r, dvr.first, dvr.end(), classic.first, classic.end())
			}
			for n := classic.first; n < classic.end(); n++ {
				if dvr.at(n) != classic.at(n) {
					t.Errorf("step %d, %s, %d: %s; in classic %s", step, r, n, dvr.at(n), classic.at(n))
				}
			}
			for n := dvr.first; n < before[i].end(); n++ {
				if dvr.at(n) != before[i].at(n) {
					t.Errorf("step %d, %s, %d: %s; it was %s", step, r, n, dvr.at(n), before[i].at(n))
				}
			}
			if dvr.first < before[i].first || dvr.first > max(before[i].end(), 1) {
				t.Errorf("step %d, %s: from %d, before from %d", step, r, dvr.first, before[i].first)
			}
			if dvr.first > 1 && dvr.seconds < window.Seconds() || dvr.seconds > window.Seconds()+float64(interval)+0.5 {
				t.Errorf("step %d, %s: it lists %v s", step, r, dvr.seconds)
			}
			before[i] = dvr
			if step%10 == 3 {
				texts = append(texts, mediacheck.Playlist{Name: fmt.Sprint(r, step), Text: w.Body.String()})
			}
		}
	}
	if before[0].first < uint64(40/interval) {
		t.Errorf("nothing has left the list: it begins at %d", before[0].first)
	}
	v, err := mediacheck.Parse(t.Context(), texts, nil)
	assert.NoError(t, err)
	for i, r := range append(v.HLSParser, v.M3U8Parser...) {
		if len(r.Errors) > 0 || int(r.TargetDuration) != interval || r.Ended {
			t.Errorf("%s: %+v", texts[i%len(texts)].Name, r)
		}
	}
	// Every file that was ever listed is still served unchanged, from memory or disk.
	for name, want := range f.served {
		w := get(front, base+name)
		if w.Code != 200 || !bytes.Equal(w.Body.Bytes(), want) || w.Header().Get("Cache-Control") != cachecontrol.Media {
			t.Errorf("%s: %d, %d bytes of %d, %v", name, w.Code, w.Body.Len(), len(want), w.Header())
		}
	}
	if w := get(front, base+"main-7-2.mp4", "Range", "bytes=10-19"); w.Code != 206 || !bytes.Equal(w.Body.Bytes(), f.served["main-7-2.mp4"][10:20]) {
		t.Errorf("a range of an old segment: %d, %d bytes", w.Code, w.Body.Len())
	}
	if w := get(front, base+"main-7-2.3.mp4"); w.Code != 404 {
		t.Errorf("an old part: %d", w.Code)
	}
}

// TestRewindPlays plays an ended stream's multivariant rewind playlist with ffmpeg.
func TestRewindPlays(t *testing.T) {
	f := newFeed(t)
	l := f.onAir(time.Hour)
	archive := newServer(t, l, f.hub, nil)
	front := newFront(t, f, archive, nil)
	f.begin().seconds(30)
	if w := get(front, base+"dvr.m3u8"); w.Code != 200 || !strings.Contains(w.Body.String(), "\ndvr-main.m3u8\n") || !strings.Contains(w.Body.String(), "\ndvr-audio.m3u8\n") {
		t.Fatalf("%d: %s", w.Code, w.Body)
	}
	if r := parseListing(t, get(front, base+"dvr-main.m3u8").Body.String()); r.ended || r.first != 1 || len(r.lines) != 14 {
		t.Errorf("while live: %+v", r)
	}
	f.end()
	// The catalog marks the stream as ended at once, but players still need the end tag.
	delete(l.lives, liveID)
	r := parseListing(t, get(front, base+"dvr-main.m3u8").Body.String())
	if !r.ended || r.first != 1 || len(r.lines) != 15 {
		t.Errorf("after the end: %+v", r)
	}
	if w := get(front, base+"main-7-1.mp4"); w.Code != 200 {
		t.Errorf("an old segment after the end: %d", w.Code)
	}
	web := httptest.NewServer(front)
	defer web.Close()
	if d, warnings, err := mediacheck.Decode(t.Context(), web.URL+base+"dvr.m3u8", 60); err != nil || warnings != "" || d.Video != f.totalFrames {
		t.Errorf("ffmpeg decoded %+v, %q, %v", d, warnings, err)
	}
	// Once the hub drops the stream and nobody is rewinding, access depends on its video.
	f.hub.Remove(liveID)
	clear(archive.hub.retained)
	if w := get(front, base+"dvr-main.m3u8"); w.Code != 404 {
		t.Errorf("removed stream: %d", w.Code)
	}
	// A permanent stream's recording is a separate video, which may not be public.
	if w := get(front, base+"main-7-1.mp4"); w.Code != 404 {
		t.Errorf("an old segment of a removed stream: %d", w.Code)
	}
	l.videos = f.replay().videos
	if w := get(front, base+"main-7-1.mp4"); w.Code != 200 {
		t.Errorf("an old segment of a replay: %d", w.Code)
	}
	if w := get(front, base+MasterFile(liveID)); w.Code != 200 {
		t.Errorf("the replay: %d", w.Code)
	}
}

// TestRewindLimit checks that segments older than the playlist are served only for a grace period.
func TestRewindLimit(t *testing.T) {
	f := newFeed(t)
	l := f.onAir(10 * time.Second)
	front := newFront(t, f, newServer(t, l, f.hub, nil), nil)
	f.begin().seconds(200)
	for name, want := range map[string]int{"main-7-1.mp4": 404, "main-7-30.mp4": 404, "main-7-40.mp4": 200, "main-7-95.mp4": 200} {
		if w := get(front, base+name); w.Code != want {
			t.Errorf("%s after 200 s: %d, want %d", name, w.Code, want)
		}
	}
}

// TestRewindWithoutRecording checks that rewinding covers what is in memory and never crosses a
// gap.
func TestRewindWithoutRecording(t *testing.T) {
	f := newFeed(t)
	l := f.onAir(time.Hour)
	s := newServer(t, l, f.hub, nil)
	if w := get(s, base+"dvr-main.m3u8"); w.Code != 404 {
		t.Errorf("nothing was sent yet: %d", w.Code)
	}
	f.begin().seconds(1)
	if w := get(s, base+"dvr-main.m3u8"); w.Code != 404 {
		t.Errorf("no segment is complete: %d", w.Code)
	}
	f.seconds(29)
	f.stop()
	f.session = "" // the disk is full
	f.seconds(16)
	list := func() listing { return parseListing(t, get(s, base+"dvr-main.m3u8").Body.String()) }
	kept := f.s.Window("main")
	memory := kept.Last().Number
	for kept.Segment(memory-1) != nil {
		memory--
	}
	if r := list(); r.first != memory || memory <= 16 {
		t.Errorf("with a gap the playlist starts at %d, memory at %d", r.first, memory)
	}
	// With disk space again, the window grows from that point.
	f.session = session
	f.seconds(40)
	if r := list(); r.first < 17 || r.first > 24 || r.end() != 43 {
		t.Errorf("after the gap the playlist has %d to %d", r.first, r.end())
	}
	assert.NoError(t, os.RemoveAll(filepath.Join(f.dir, session)))
	f.session = ""
	f.stopQuietly()
	f.seconds(2)
	if r := list(); r.first < 36 || len(r.lines) < 6 {
		t.Errorf("without a recording it lists %d to %d", r.first, r.end())
	}
	l.lives[liveID] = Live{Session: session}
	if w := get(s, base+"dvr-main.m3u8"); w.Code != 404 {
		t.Errorf("rewind disabled: %d", w.Code)
	}
}

func TestRewindToken(t *testing.T) {
	f := newFeed(t)
	front := newFront(t, f, newServer(t, f.onAir(time.Hour), f.hub, tokenGate{}), tokenGate{})
	f.begin().seconds(30)
	for _, file := range []string{"dvr.m3u8", "dvr-main.m3u8", "main-7-1.mp4", "main-7-init0.mp4"} {
		if w := get(front, base+file); w.Code != 403 {
			t.Errorf("%s: %d", file, w.Code)
		}
		w := get(front, base+file+"?"+tokenQuery)
		if w.Code != 200 || !strings.HasPrefix(w.Header().Get("Cache-Control"), "private, ") {
			t.Errorf("%s: %d, %v", file, w.Code, w.Header())
		}
	}
	text := get(front, base+"dvr-main.m3u8?"+tokenQuery).Body.String()
	if n := strings.Count(text, ".mp4?"+tokenQuery); n != strings.Count(text, ".mp4") || n != 15 {
		t.Errorf("%d URLs carry the token:\n%s", n, text)
	}
}

// TestRewindThroughHTTPServer uses a node's real HTTP server. The fast path hands over files that
// are not in memory, and the kernel sends them.
func TestRewindThroughHTTPServer(t *testing.T) {
	f := newFeed(t)
	front := newFront(t, f, newServer(t, f.onAir(time.Hour), f.hub, nil), nil)
	f.begin().seconds(30)
	mux := http.NewServeMux()
	mux.Handle(hls.Prefix, front)
	web := httpd.New(httpd.Options{
		Handler: mux, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(), Direct: front, DirectPrefix: hls.Prefix,
	})
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	served := make(chan error, 1)
	go func() { served <- web.Serve(ln) }()
	client := &http.Client{Transport: &http.Transport{MaxConnsPerHost: 1}}
	for _, file := range []string{"main-7-14.mp4", "main-7-1.mp4", "audio-7-init0.mp4", "main-7-14.mp4", "audio-7-2.mp4"} {
		a, err := client.Get("http://" + ln.Addr().String() + base + file)
		assert.NoError(t, err)
		b, err := io.ReadAll(a.Body)
		_ = a.Body.Close()
		if err != nil || a.StatusCode != 200 || !bytes.Equal(b, f.served[file]) {
			t.Errorf("%s: %d, %d bytes of %d, %v", file, a.StatusCode, len(b), len(f.served[file]), err)
		}
	}
	client.CloseIdleConnections()
	if err := web.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if err := <-served; err != nil {
		t.Error(err)
	}
}
