package vod

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/network/cachecontrol"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mediacheck"
	"shoal/relay/hls"
)

func listedFiles(playlist string) []string {
	return slices.DeleteFunc(strings.Fields(playlist), func(line string) bool { return line[0] == '#' })
}

// verifyReplay checks each segment of a replay's playlist against the hash list, and returns the
// playlist and its durations.
func verifyReplay(t *testing.T, s *Server, file string) (playlist, durations string) {
	t.Helper()
	var hashes map[string]map[string]string
	assert.NoError(t, json.Unmarshal(get(s, base+HashFile(liveID)).Body.Bytes(), &hashes))
	playlist = get(s, base+file).Body.String()
	for _, m := range regexp.MustCompile(`#EXTINF:(.*)\n#EXT-X-BYTERANGE:(.*)\n(.*)`).FindAllStringSubmatch(playlist, -1) {
		var size, at int64
		fmt.Sscanf(m[2], "%d@%d", &size, &at)
		span := fmt.Sprintf("%d-%d", at, at+size-1)
		if sum := fmt.Sprintf("%x", sha256.Sum256(get(s, base+m[3], "Range", "bytes="+span).Body.Bytes())); hashes[m[3]][span] != sum {
			t.Errorf("%s, bytes %s: the list has %q, want %s", m[3], span, hashes[m[3]][span], sum)
		}
		durations += m[1]
	}
	return playlist, durations
}

func TestReplayMergesToKeyframes(t *testing.T) {
	for name, tt := range map[string]struct {
		record       func(*feed)
		durations    string
		breaks, maps int
	}{
		"one file":  {func(f *feed) { f.seconds(8) }, "8.0,8.0,4.0,", 0, 1},
		"two files": {func(f *feed) { f.stop(); f.seconds(8) }, "8.0,8.0,4.0,", 0, 1},
		"reconnect": {func(f *feed) { f.takeover().seconds(10) }, "8.0,4.0,8.0,2.0,", 1, 1},
		"seamless reconnect": {func(f *feed) {
			f.seconds(4).takeover().loops = 2
			f.seconds(4)
		}, "8.0,8.0,4.0,", 0, 1},
		"new init": {func(f *feed) {
			other := *f.clip
			other.init = append(slices.Clone(other.init), "\x00\x00\x00\x08free"...)
			f.clip = &other
			f.takeover().seconds(4)
		}, "8.0,4.0,4.0,", 1, 2},
		"hole": {func(f *feed) {
			f.session = ""
			f.seconds(6)
			f.session = session
			f.seconds(12)
		}, "8.0,4.0,6.0,", 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFeed(t)
			f.longGOP = true
			tt.record(f.begin().seconds(12))
			s := newServer(t, f.end().replay(), f.hub, nil)
			text, durations := verifyReplay(t, s, playlistFile(liveID, media.Main))
			if durations != tt.durations || strings.Count(text, "DISCONTINUITY\n") != tt.breaks || strings.Count(text, "-MAP") != tt.maps ||
				!strings.Contains(text, "INDEPENDENT-SEGMENTS") {
				t.Errorf("want independent segments of %s with %d discontinuities and %d maps, got\n%s", tt.durations, tt.breaks, tt.maps, text)
			}
			audio, _ := verifyReplay(t, s, playlistFile(liveID, media.AudioOnly))
			if strings.Count(text+audio, "TARGETDURATION:8\n") != 2 {
				t.Errorf("want a target duration of 8 in\n%s%s", text, audio)
			}
			if name != "two files" {
				return
			}
			web := httptest.NewServer(s)
			defer web.Close()
			if d, warnings, err := mediacheck.Decode(t.Context(), web.URL+base+MasterFile(liveID), 60); err != nil || warnings != "" || d.Video != f.totalFrames {
				t.Errorf("ffmpeg decoded %+v of %d frames: %q, %v", d, f.totalFrames, warnings, err)
			}
		})
	}
}

func TestMergedHashCache(t *testing.T) {
	f := newFeed(t)
	f.longGOP = true
	f.begin().seconds(20).end()
	list := func(l Library) string { return get(newServer(t, l, f.hub, nil), base+HashFile(liveID)).Body.String() }
	want := list(unreadableLibrary{f.replay()}) // cannot read media, so the writer must have filled the cache
	path := filepath.Join(f.dir, session, recording.HashCacheFile)
	for name, damage := range map[string]func() error{
		"missing, as in the first release": func() error { return os.Remove(path) },
		"truncated":                        func() error { return os.Truncate(path, 100) },
	} {
		assert.NoError(t, damage())
		if computed, cached := list(f.replay()), list(unreadableLibrary{f.replay()}); computed != want || cached != want {
			t.Errorf("%s: got\n%sthen\n%swant\n%s", name, computed, cached, want)
		}
	}
}

// Three renditions with a long keyframe interval, in every kind of playlist.
func TestThreeRenditions(t *testing.T) {
	f := newFeed(t)
	f.longGOP = true
	f.alternates = []media.Rendition{{ID: "silent", Tracks: []uint32{1}, PartTarget: 210 * time.Millisecond}}
	front := newFront(t, f, newServer(t, f.onAir(time.Hour), f.hub, nil), nil)
	f.begin().seconds(4).stop() // the first group spans two files
	f.seconds(70)
	hashes := get(front, base+hls.HashFile).Body.String()
	for master, minFiles := range map[string]int{"master.m3u8": 6, "classic.m3u8": 4, PastFile: 9} {
		variants := listedFiles(get(front, base+master).Body.String())
		if len(variants) != 3 {
			t.Fatalf("%s lists %q", master, variants)
		}
		shared := map[string]bool{}
		for i, contentType := range []string{"video/mp4", "video/mp4", "audio/mp4"} {
			text := get(front, base+variants[i]).Body.String()
			shared[fmt.Sprint(regexp.MustCompile(`(SERVER-CONTROL|TARGETDURATION).*`).FindAllString(text, -1))] = true
			if len(listedFiles(text)) < minFiles || master == "master.m3u8" && strings.Count(text, "RENDITION-REPORT") != 2 {
				t.Errorf("%s is incomplete:\n%s", variants[i], text)
			}
			for _, file := range listedFiles(text) {
				var want []byte
				name, _ := m3u8.ParseName(file)
				for _, n := range name.Split() {
					want = append(want, f.served[n.String()]...)
				}
				if w := get(front, base+file); !bytes.Equal(w.Body.Bytes(), want) || w.Header().Get("Content-Type") != contentType {
					t.Errorf("%s: status %d, %d bytes of %d, %v", file, w.Code, w.Body.Len(), len(want), w.Header())
				}
				if master != PastFile && !strings.Contains(hashes, fmt.Sprintf(`"%s":"%x"`, file, sha256.Sum256(want))) {
					t.Errorf("%s has no matching hash", file)
				}
			}
		}
		if len(shared) != 1 {
			t.Errorf("the variants of %s differ: %v", master, shared)
		}
	}
	guarded := newFront(t, f, newServer(t, f.onAir(time.Hour), f.hub, tokenGate{}), tokenGate{})
	for _, file := range []string{"main-7-1x4.mp4", "main-7-33x4.mp4"} { // on disk, in memory
		denied, admitted := get(guarded, base+file), get(guarded, base+file+"?"+tokenQuery)
		if denied.Code != http.StatusForbidden || admitted.Header().Get("Cache-Control") != cachecontrol.PrivateMedia {
			t.Errorf("private %s: status %d without a token, %v with one", file, denied.Code, admitted.Header())
		}
	}

	s := newServer(t, f.end().replay(), f.hub, nil)
	variants := listedFiles(get(s, base+MasterFile(liveID)).Body.String())
	if want := []string{playlistFile(liveID, media.Main), playlistFile(liveID, "silent"), playlistFile(liveID, media.AudioOnly)}; !slices.Equal(variants, want) {
		t.Fatalf("the replay lists %q, want %q", variants, want)
	}
	for _, file := range variants {
		if text, durations := verifyReplay(t, s, file); strings.Count(durations, ",") < 10 {
			t.Errorf("%s is incomplete:\n%s", file, text)
		}
	}
}

// heapWatcher discards a response, and measures the live heap during its first write.
type heapWatcher struct {
	http.ResponseWriter
	heap int64
}

func (w *heapWatcher) Write(b []byte) (int, error) {
	if w.heap == 0 {
		w.heap = liveHeap()
	}
	return len(b), nil
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestLongPlaylistIsStreamed(t *testing.T) {
	s := newServer(t, &library{}, nil, nil)
	playlist := s.cache.newText(bytes.Repeat([]byte("#EXTINF:2.0,\n"+liveID+"-main-7-0-fragmented.mp4\n"), 30_000))
	for _, tt := range []struct{ token, encoding string }{{"", ""}, {"abc", ""}, {"abc", "gzip"}} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Header.Set("Accept-Encoding", tt.encoding)
		w, before := &heapWatcher{ResponseWriter: httptest.NewRecorder()}, liveHeap()
		if err := s.servePlaylistText(&exchange{w, r, tt.token}, playlist); err != nil || w.heap == 0 || w.heap-before > int64(playlist.length)/4 {
			t.Errorf("%+v: a request holds %d bytes for a playlist of %d: %v", tt, w.heap-before, playlist.length, err)
		}
	}
}
