package vod

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/segments"
	"shoal/relay/hls"
)

// encoder feeds the real segmenter in real time, with the clip or with MP3 alone.
type encoder struct {
	*feed
	radio  bool
	cutter *segments.Cutter
	sent   time.Duration // by earlier connections
	now    time.Duration // within this connection
	next   int           // unit
}

// Begin and Append implement cutter.Output, as a broadcast's session does.
func (e *encoder) Begin(i *media.Init) error {
	i.Fillers, i.CountsFillers = e.s.FillersOnReconnect(), true
	return e.s.Begin(i)
}

func (e *encoder) Append(c *media.Chunk) error { return e.s.Append(c) }

var mp3Header = []byte{0xff, 0xfb, 0x14, 0x00} // 96 bytes a frame, at 48 kHz

func (e *encoder) connect() {
	h264, _ := codec.ParseH264(e.clip.avcC)
	aac, _ := codec.ParseAAC([]byte{0x11, 0x90})
	tracks := []media.Track{{ID: 1, Codec: h264, Timescale: 90000, Width: 320, Height: 180, FrameRate: rate}, {ID: 2, Codec: aac, Timescale: 48000}}
	if e.radio {
		tracks = tracks[1:]
		tracks[0].Codec, _ = codec.NewMP3(mp3Header)
	}
	e.epoch.N, e.now, e.next = e.epoch.N+1, 0, 0
	e.cutter = segments.NewCutter(liveID, e.epoch, e.s.Position(), e)
	assert.NoError(e.t, e.cutter.Begin(media.Begin{Tracks: tracks, NotBefore: e.sent}))
}

func (e *encoder) unit() (u media.Unit, at time.Duration) {
	if e.radio {
		dts := int64(e.next) * 1152
		return media.Unit{Track: 2, DTS: dts, PTS: dts, Duration: 1152, Key: true, Payload: append(mp3Header, make([]byte, 92)...)}, media.TicksToDuration(dts, 48000)
	}
	c := e.clip.chunks[e.next%len(e.clip.chunks)]
	dts := c.DTS + int64(e.next/len(e.clip.chunks))*int64(clipTime/time.Second)*int64(c.Timescale)
	key := c.Independent && (!e.longGOP || c.Track != 1 || c.DTS == 0)
	payload := c.Data[binary.BigEndian.Uint32(c.Data)+8:]
	return media.Unit{Track: c.Track, DTS: dts, PTS: dts, Duration: c.Duration, Key: key, Payload: payload}, media.TicksToDuration(dts, c.Timescale)
}

// second lets a second pass, and sends its media if the encoder is connected.
func (e *encoder) second() {
	time.Sleep(time.Second)
	if e.cutter == nil {
		return
	}
	e.now += time.Second
	for u, at := e.unit(); at < e.now; u, at = e.unit() {
		u.Arrival, e.next = time.Now(), e.next+1
		assert.NoError(e.t, e.cutter.Unit(u))
	}
	e.record()
}

func (e *encoder) disconnect() {
	assert.NoError(e.t, e.cutter.Close())
	e.s.Interrupt(e.epoch)
	e.record()
	e.cutter, e.sent = nil, e.sent+e.now
}

var listedFile = regexp.MustCompile(`(?m)^(?:#EXT-X-BYTERANGE:(\d+)@(\d+)\n)?([^#\n].*)$`)

// verify loads a playlist's segments as PeerTube's player does, and returns their bytes. known
// saves loading a segment twice.
func verify(t *testing.T, h http.Handler, playlist, hashList string, known map[string][]byte) (all [][]byte) {
	t.Helper()
	var hashes map[string]any
	if w := get(h, base+hashList); json.Unmarshal(w.Body.Bytes(), &hashes) != nil {
		t.Fatalf("%s: %d %s", hashList, w.Code, w.Body)
	}
	for _, m := range listedFile.FindAllStringSubmatch(playlist, -1) {
		want, header := hashes[m[3]], []string(nil)
		if m[1] != "" {
			var size, at int64
			_, _ = fmt.Sscan(m[1]+" "+m[2], &size, &at)
			span := fmt.Sprintf("%d-%d", at, at+size-1)
			ranges, _ := want.(map[string]any)
			want, header = ranges[span], []string{"Range", "bytes=" + span}
		}
		if known[m[0]] == nil {
			known[m[0]] = get(h, base+m[3], header...).Body.Bytes()
		}
		if got := fmt.Sprintf("%x", sha256.Sum256(known[m[0]])); got != want {
			t.Fatalf("%s: %s has the hash %s, want %v: %.80q", hashList, m[0], got, want, known[m[0]])
		}
		all = append(all, known[m[0]])
	}
	return all
}

// probe returns the start time and the number of frames of a file's first track. ffprobe must have
// no complaint.
func probe(t *testing.T, parts ...[]byte) (start float64, frames int) {
	t.Helper()
	cmd := exec.Command("ffprobe", "-v", "warning", "-count_frames", "-show_entries", "stream=start_time,nb_read_frames", "-of", "csv=p=0", "-")
	cmd.Stdin = bytes.NewReader(bytes.Join(parts, nil))
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if _, scanErr := fmt.Sscanf(string(out), "%g,%d", &start, &frames); err != nil || scanErr != nil || stderr.Len() > 0 {
		t.Errorf("ffprobe: %v: %s%s", err, out, &stderr)
	}
	return start, frames
}

// TestClassicThroughBreak follows the classic playlist and its rewind variant through a break that
// later leaves memory. Only the variant fills the break, because VLC 3 stops at a discontinuity.
//
//shoal:test norace
func TestClassicThroughBreak(t *testing.T) {
	loadClip(t) // outside the bubble
	for name, tt := range map[string]struct {
		radio, longGOP bool
		longestWait    int // for a new segment, in seconds
		frames         int // in 24 s of media and 11 fillers
	}{
		"video":         {false, false, 4, 24*rate + 220},
		"8 s keyframes": {false, true, 9, 24*rate + 220},
		"MP3 radio":     {true, false, 4, 1917},
	} {
		t.Run(name, func(t *testing.T) {
			var untilReturn [][]byte
			synctest.Test(t, func(t *testing.T) {
				e := &encoder{feed: newFeed(t), radio: tt.radio}
				e.longGOP = tt.longGOP
				untilReturn = followBreak(t, e, tt.longestWait)
			})
			if _, frames := probe(t, untilReturn...); frames != tt.frames {
				t.Errorf("%d frames until the encoder's return, want %d", frames, tt.frames)
			}
		})
	}
}

// followBreak returns the media up to the end of the break.
func followBreak(t *testing.T, e *encoder, longestWait int) [][]byte {
	const back, rewind = 110, "?rewind=1"
	front := newFront(t, e.feed, newServer(t, e.onAir(back*time.Second), e.hub, nil), nil)
	known, listings := map[string][]byte{}, map[string]map[uint64]string{"": {}, rewind: {}}
	var end uint64
	var untilReturn [][]byte
	e.connect()
	for now, waited := 1, 0; now <= 115; now++ {
		switch e.second(); now {
		case 24:
			e.disconnect()
		case 44:
			e.connect()
		}
		if now < 10 {
			continue
		}
		for query, listed := range listings {
			text := get(front, base+"classic-main.m3u8"+query).Body.String()
			l := parseListing(t, text)
			for n := l.first; n < l.end(); n++ {
				if listed[n] != "" && listed[n] != l.at(n) {
					t.Fatalf("at %d s%s, segment %d changed from %s to %s", now, query, n, listed[n], l.at(n))
				}
				listed[n] = l.at(n)
			}
			if listed[l.end()] != "" || strings.Contains(text, ".ts\n") != e.radio || strings.Contains(text, ".mp4") == e.radio {
				t.Fatalf("at %d s%s, the playlist has shrunk or has the wrong format:\n%s", now, query, text)
			}
			if query == "" && (strings.Contains(text, "#EXT-X-DISCONTINUITY\n") || strings.Contains(text, "_")) {
				t.Fatalf("at %d s, the plain playlist shows the break:\n%s", now, text)
			}
			if query == rewind && l.end() > end {
				end, waited = l.end(), 0
			}
			if query == rewind && (l.seconds < float64(min(now-longestWait-1, back)) || l.seconds > back+8) {
				t.Fatalf("at %d s, the rewind playlist covers %v s", now, l.seconds)
			}
			if now%10 == 0 {
				verify(t, front, text, "segments-sha256.json"+query, known)
				if query == rewind && now == 100 { // now from the recording
					clear(known)
					all := verify(t, front, text, "segments-sha256.json"+query, known)
					untilReturn = all[:strings.Count(text[:strings.Index(text, "#EXT-X-DISCONTINUITY\n")], "#EXTINF")]
				}
			}
		}
		if waited++; waited > longestWait {
			t.Fatalf("at %d s, the playlist has not advanced for %d s", now, waited)
		}
	}
	if !e.radio {
		untilReturn = append([][]byte{e.served["main-8-init0.mp4"]}, untilReturn...)
		verify(t, front, get(front, base+"classic-audio.m3u8"+rewind).Body.String(), "segments-sha256.json"+rewind, known)
	}
	if text := get(front, base+"dvr-main.m3u8").Body.String(); strings.Contains(text, "_") || strings.Contains(text, ".ts") {
		t.Errorf("Shoal's own rewind playlist has changed:\n%s", text)
	}
	for _, name := range []string{"main-8-2_1.mp4", "main-8-2_1.ts", "main-9-40_1.mp4", "main-9-40_1.ts", "main-9-999.ts"} {
		if w := get(front, base+name); w.Code != http.StatusNotFound {
			t.Errorf("%s: status %d", name, w.Code)
		}
	}
	e.disconnect()
	e.end()
	replay := newServer(t, e.replay(), e.hub, nil)
	text := get(replay, base+playlistFile(liveID, media.Main)).Body.String()
	if l := parseListing(t, text); l.seconds < 94.9 || l.seconds > 95.1 || strings.Contains(text, ".mp4") == e.radio {
		t.Errorf("the replay lasts %v s, want 95:\n%s", l.seconds, text)
	}
	verify(t, replay, text, HashFile(liveID), known)
	return untilReturn
}

func TestBreakIsFilledWithoutRewindWindow(t *testing.T) {
	loadClip(t) // outside the bubble
	synctest.Test(t, func(t *testing.T) {
		e := &encoder{feed: newFeed(t)}
		front := newFront(t, e.feed, newServer(t, e.onAir(0), e.hub, nil), nil)
		e.connect()
		for now := 1; now <= 20; now++ {
			if e.second(); now == 10 {
				e.disconnect()
			}
		}
		text := get(front, base+"classic-main.m3u8?rewind=1").Body.String()
		if !strings.HasSuffix(text, "_4.mp4\n") {
			t.Errorf("want four fillers:\n%s", text)
		}
		verify(t, front, text, "segments-sha256.json?rewind=1", map[string][]byte{})
	})
}

// recordRadio records 12 s of MP3.
func recordRadio(t *testing.T) *encoder {
	loadClip(t) // outside the bubble
	e := &encoder{feed: newFeed(t), radio: true}
	synctest.Test(t, func(*testing.T) {
		e.connect()
		for range 12 {
			e.second()
		}
		e.disconnect()
		e.end()
	})
	return e
}

// TestMirrorOfMP3Replay copies a replay by PeerTube's rule, which follows only the lines that end in
// ".m3u8" or ".mp4". The announced size is at least that of the recording.
func TestMirrorOfMP3Replay(t *testing.T) {
	e := recordRadio(t)
	const query = "?" + m3u8.MirrorQuery
	copied := regexp.MustCompile(`(?m)^.*\.(m3u8|mp4)$`)
	for first, frames := range map[uint64]int{0: 500, 4: 248} {
		section := recording.Section{From: recording.Position{Epoch: e.epoch, Number: first}}
		s := newServer(t, trimmedLibrary{e.replay(), section}, e.hub, nil)
		plain := get(s, base+playlistFile(liveID, media.Main)).Body.String()
		lists := copied.FindAllString(get(s, base+MasterFile(liveID)+query).Body.String(), -1)
		if len(lists) != 1 || strings.Contains(plain, ".mp4") {
			t.Fatalf("the mirror follows %q, and other programs get:\n%s", lists, plain)
		}
		text := get(s, base+lists[0]).Body.String()
		all := verify(t, s, text, HashFile(liveID)+query, map[string][]byte{})
		if _, got := probe(t, all...); got != frames || len(copied.FindAllString(text, -1)) != len(all) {
			t.Errorf("%d frames, want %d and every segment copied:\n%s", got, frames, text)
		}
		rec, err := e.replay().Open(session)
		assert.NoError(e.t, err)
		if size, stored := len(bytes.Join(all, nil)), rec.Extent(media.Main).Bytes; int64(size) > stored {
			t.Errorf("the mirror has %d bytes, and the recording %d", size, stored)
		}
	}
}

// TestMP3ReplayIsAlsoListedAsMP4 follows the last variant, as yt-dlp does.
func TestMP3ReplayIsAlsoListedAsMP4(t *testing.T) {
	e := recordRadio(t)
	for first, frames := range map[uint64]int{0: 500, 4: 248} {
		section := recording.Section{From: recording.Position{Epoch: e.epoch, Number: first}}
		s := newServer(t, trimmedLibrary{e.replay(), section}, e.hub, nil)
		master := get(s, base+MasterFile(liveID)).Body.String()
		lists := listedFile.FindAllString(master, -1)
		if len(lists) != 2 || !strings.Contains(get(s, base+lists[0]).Body.String(), ".ts\n") {
			t.Fatalf("want MPEG-TS first, then MP4:\n%s", master)
		}
		files := listedFile.FindAllStringSubmatch(get(s, base+lists[1]).Body.String(), -1)
		whole := get(s, base+files[0][3]).Body.Bytes()
		if start, got := probe(t, whole); start > 0.1 || got != frames || string(whole[4:8]) != "ftyp" {
			t.Errorf("from segment %d: %d frames from %v s in %.8q, want %d in MP4", first, got, start, whole, frames)
		}
	}
}

func TestRewindHashesAreShortAtTheLiveEdge(t *testing.T) {
	f := newFeed(t)
	front := newFront(t, f, newServer(t, f.onAir(time.Hour), f.hub, nil), nil)
	f.begin().seconds(101)
	if text := get(front, base+"classic.m3u8?rewind=1").Body.String(); !strings.Contains(text, "\nclassic-main.m3u8?rewind=1\n") {
		t.Errorf("multivariant playlist:\n%s", text)
	}
	tag := ""
	for i, step := range []struct{ seconds, status, hashes int }{{0, 200, 50}, {2, 200, 30}, {2, 200, 30}, {0, 200, 52}, {0, 304, 0}} {
		f.seconds(step.seconds)
		w := get(front, base+"segments-sha256.json?rewind=1", "If-None-Match", tag)
		if n := strings.Count(w.Body.String(), `"main-`); w.Code != step.status || n != step.hashes {
			t.Errorf("request %d: status %d with %d hashes, want %v", i, w.Code, n, step)
		}
		tag = w.Header().Get("ETag")
	}
	guarded := newFront(t, f, newServer(t, f.onAir(time.Hour), f.hub, tokenGate{}), tokenGate{})
	for _, file := range []string{"segments-sha256.json", "classic-main.m3u8"} {
		if w := get(guarded, base+file+"?rewind=1"); w.Code != http.StatusForbidden {
			t.Errorf("%s without a token: status %d", file, w.Code)
		}
		w := get(guarded, base+file+"?rewind=1&"+tokenQuery)
		if w.Code != http.StatusOK || strings.Contains(w.Body.String(), tokenQuery) != strings.HasSuffix(file, ".m3u8") {
			t.Errorf("%s with a token: status %d: %.300s", file, w.Code, w.Body)
		}
	}
}

// countingLibrary counts the lookups that query the database in a real node.
type countingLibrary struct {
	Library
	lookups int
}

func (l *countingLibrary) Live(uuid string) (Live, bool) {
	l.lookups++
	return l.Library.Live(uuid)
}

func (l *countingLibrary) Open(session string) (*recording.Recording, error) {
	l.lookups++
	return l.Library.Open(session)
}

func TestRewindIsLookedUpOncePerSegment(t *testing.T) {
	f := newFeed(t)
	library := &countingLibrary{Library: f.onAir(time.Hour)}
	s := newServer(t, library, f.hub, nil)
	f.begin().seconds(9)
	for _, file := range []string{"classic-main.m3u8?rewind=1", "segments-sha256.json?rewind=1"} {
		before := get(s, base+file).Body.String()
		f.seconds(2)
		first := get(s, base+file).Body.String()
		library.lookups = 0
		if again := get(s, base+file).Body.String(); first == before || again != first || library.lookups > 0 {
			t.Errorf("%s: %d lookups for a repeated request; responses:\n%s\n%s\n%s", file, library.lookups, before, first, again)
		}
	}
}

// trimmedLibrary serves a section of every recording.
type trimmedLibrary struct {
	*library
	section recording.Section
}

func (l trimmedLibrary) Open(session string) (*recording.Recording, error) {
	rec, err := recording.Open(filepath.Join(l.dir, session))
	if err != nil {
		return nil, err
	}
	return rec.Section(l.section)
}

func TestTrimmedReplayStartsAtZero(t *testing.T) {
	loadClip(t) // outside the bubble
	for _, radio := range []bool{false, true} {
		e := &encoder{feed: newFeed(t), radio: radio}
		synctest.Test(t, func(*testing.T) {
			for range 2 {
				e.connect()
				for range 16 {
					e.second()
				}
				e.disconnect()
			}
			e.end()
		})
		known := map[string][]byte{} // like a cache, shared by all trims
		for _, first := range []recording.Position{{Epoch: media.Epoch{N: 8}, Number: 3}, {Epoch: media.Epoch{N: 8}, Number: 6}, {Epoch: e.epoch, Number: 9}} {
			s := newServer(t, trimmedLibrary{e.replay(), recording.Section{From: first, Modified: int64(first.Number)}}, e.hub, nil)
			text := get(s, base+playlistFile(liveID, media.Main)).Body.String()
			all := verify(t, s, text, HashFile(liveID), known)
			if !radio {
				all = append([][]byte{e.served["main-8-init0.mp4"]}, all...)
				verify(t, s, get(s, base+playlistFile(liveID, media.AudioOnly)).Body.String(), HashFile(liveID), known)
				var next int64 = -1
				for chunk := range media.Chunks(bytes.Join(all[1:], nil)) {
					if chunk.Track == 1 && next >= 0 && chunk.DTS != next {
						t.Fatalf("from segment %d: a frame is at %d, want %d", first.Number, chunk.DTS, next)
					} else if chunk.Track == 1 {
						next = chunk.DTS + videoFrameTicks
					}
				}
			}
			if start, _ := probe(t, all...); start > 0.1 {
				t.Errorf("radio %v, from segment %d: the media starts at %v s", radio, first.Number, start)
			}
		}
	}
}

// withoutRecordings is the library of a node that relays a stream.
type withoutRecordings struct{ Library }

func (withoutRecordings) Open(string) (*recording.Recording, error) { return nil, fs.ErrNotExist }

func TestRewindIsFetchedOncePerSegment(t *testing.T) {
	for _, private := range []bool{false, true} {
		f := newFeed(t)
		var gate hls.Gate
		query := "?rewind=1"
		if private {
			gate, query = tokenGate{}, query+"&"+tokenQuery
		}
		recorder := newServer(t, f.onAir(time.Hour), f.hub, gate)
		s, other := newServer(t, withoutRecordings{f.onAir(time.Hour)}, f.hub, gate), &otherNode{respond: recorder.ServeHTTP}
		s.EnableForwarding(other)
		f.begin().seconds(69)
		for range 2 {
			f.seconds(2)
			for _, q := range []struct{ file, known string }{{"classic-main.m3u8", ""}, {hls.HashFile, ""}, {hls.HashFile, `"older"`}} {
				other.requests = nil
				want := get(recorder, base+q.file+query, "If-None-Match", q.known).Body.String()
				for range 3 {
					if w := get(s, base+q.file+query, "If-None-Match", q.known); w.Code != http.StatusOK || w.Body.String() != want {
						t.Fatalf("%v: status %d: %.300s\nwant %.300s", q, w.Code, w.Body, want)
					}
				}
				if w := get(s, base+q.file+"?rewind=1"); private && w.Code != http.StatusForbidden {
					t.Errorf("%v without a token: status %d", q, w.Code)
				}
				if len(other.requests) != 1 {
					t.Errorf("%v was fetched %d times", q, len(other.requests))
				}
			}
		}
		for name, respond := range map[string]http.HandlerFunc{
			"refusal":   http.NotFound,
			"lost node": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		} {
			other.respond = respond
			f.seconds(2)
			if w := get(s, base+"classic-main.m3u8"+query); !strings.Contains(w.Body.String(), "#EXTINF") {
				t.Errorf("after a %s, the segments in memory are not listed: status %d", name, w.Code)
			}
		}
	}
}
