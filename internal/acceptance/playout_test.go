//go:build linux

package acceptance

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// loopOnStation creates a station that plays a file all day, or else relays a URL. It returns the
// stream's UUID and the path of its settings.
func (h *site) loopOnStation(codec string, flac []byte, asMP3 bool, url string) (uuid, api string) {
	v, _ := h.createLive("Station", map[string]any{"permanentLive": true})
	api, playlist := "/api/v1/shoal/lives/"+v.UUID, h.newMusicPlaylist()
	h.mustCall(http.MethodPost, "/api/v1/video-playlists/"+playlist+"/videos", map[string]any{"videoId": h.uploadTrack("loop", flac, asMP3).UUID}, nil)
	h.mustCall(http.MethodPut, api+"/station", map[string]any{"codec": codec}, nil)
	h.mustCall(http.MethodPut, api+"/schedule", map[string]any{"timeZone": "UTC", "includePrivate": true, "slots": []any{map[string]any{
		"name": "All day", "days": []int{1, 2, 3, 4, 5, 6, 7}, "start": "00:00", "end": "00:00", "playlist": playlist, "url": url,
	}}}, nil)
	return v.UUID, api
}

func seamlessTone(t *testing.T) []byte {
	return encodeFile(t, "seamless.flac", nil, "-f lavfi -i aevalsrc=0.17*sin(2*PI*500*t):c=stereo:n=441:d=3")
}

// awaitReply waits until the reply to a GET, as fmt prints it, contains a text.
func (h *site) awaitReply(path, want string) string {
	h.Helper()
	var reply any
	h.waitFor(path+" has "+want, func() bool {
		reply = nil
		return h.Call(waitContext(h.T), http.MethodGet, path, nil, &reply) == nil && strings.Contains(fmt.Sprint(reply), want)
	})
	return fmt.Sprint(reply)
}

func TestStationJoins(t *testing.T) {
	parallel(t, time.Minute)
	h := newSite(t, node.Options{})
	cases := []struct {
		codec string
		asMP3 bool
	}{{"mp3", true}, {"aac", true}, {"aac", false}}
	var listeners []*radioCapture
	for _, tt := range cases[:testenv.Scale(2, 3)] {
		uuid, _ := h.loopOnStation(tt.codec, seamlessTone(t), tt.asMP3, "")
		listener, _ := captureRadio(h, h.node.URL("/listen/"+uuid), "")
		listeners = append(listeners, listener)
	}
	for i, listener := range listeners {
		h.waitFor("two joins", func() bool { return audioLength(listener.bytes(t)) > 7*time.Second })
		const rate, threshold = 48000, 104 // -50 dBFS
		pcm := encodeFile(t, "heard.raw", listener.bytes(t), "-i FROM -ss 0.2 -t 6.5 -ac 1 -ar 48000 -f s16le")
		var gap, longest time.Duration
		for sample := range slices.Chunk(pcm, 2) {
			if v := int(int16(binary.LittleEndian.Uint16(sample))); max(v, -v) < threshold {
				gap += time.Second / rate
				continue
			}
			if gap < time.Second { // a longer one means that the machine has stalled
				longest = max(longest, gap)
			}
			gap = 0
		}
		if t.Logf("%+v: %v of silence at a join", cases[i], longest); longest > 10*time.Millisecond {
			t.Error("want at most 10 ms")
		}
	}
}

// TestStationSkipsLongPause plays a hidden track, with and without conversion.
func TestStationSkipsLongPause(t *testing.T) {
	parallel(t, 20*time.Second)
	h := newSite(t, node.Options{})
	flac := encodeFile(t, "hidden.flac", nil, "-f lavfi -i aevalsrc='0.17*(sin(2*PI*500*t)*lt(t,2)+sin(2*PI*1000*t)*gt(t,67))':s=8000:d=69")
	var listeners []*radioCapture
	for _, codec := range []string{"mp3", "aac"} {
		uuid, _ := h.loopOnStation(codec, flac, true, "")
		listener, _ := captureRadio(h, h.node.URL("/listen/"+uuid), "")
		listeners = append(listeners, listener)
	}
	for _, listener := range listeners {
		// A round takes 6 s, and the listener may have joined anywhere in it.
		h.waitFor("two rounds", func() bool { return audioLength(listener.bytes(t)) > 13*time.Second })
		if tones := fmt.Sprint(decodeTones(t, listener.bytes(t))); !strings.Contains(tones, "500 1000 500") {
			t.Errorf("heard %s, want both parts of the track in turn", tones)
		}
	}
}

func TestScheduledRelay(t *testing.T) {
	parallel(t, time.Minute)
	tone := encodeFile(t, "relayed.mp3", nil, "-f lavfi -i sine=1000:r=44100:d=1 -ac 2 -b:a 128k -write_xing 0 -id3v2_version 0")
	var up atomic.Bool
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); !up.Load() || password != "secret" {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "audio/mpeg")
		w.Header().Set("Icy-Metaint", fmt.Sprint(len(tone)))
		for tick := time.Tick(audioLength(tone)); up.Load() && r.Context().Err() == nil; <-tick {
			fmt.Fprintf(w, "%s\x02%-32s", tone, "StreamTitle='World - News';")
			w.(http.Flusher).Flush()
		}
	}))
	t.Cleanup(origin.Close)
	h := newSite(t, node.Options{})
	uuid, api := h.loopOnStation("mp3", seamlessTone(t), true, strings.Replace(origin.URL, "//", "//partner:secret@", 1))
	if reply := h.awaitReply(api+"/schedule", "relay_failed"); strings.Contains(reply, "secret") {
		t.Errorf("the reply has the password: %s", reply)
	}
	listener, _ := captureRadio(h, h.node.URL("/listen/"+uuid), "")
	listener.awaitAudio(h, time.Second)
	up.Store(true)
	h.awaitReply(api+"/plays", "artist:World")
	listener.awaitAudio(h, time.Second)
	up.Store(false)
	h.awaitReply(api+"/on-air", "relay:false")
	h.awaitReply(api+"/schedule", "relay_failed")
	h.waitFor("music, the relay and music again", func() bool {
		listener.awaitAudio(h, 2*time.Second)
		tones := decodeTones(t, listener.bytes(t))
		t.Log("heard", tones)
		return slices.Contains(tones, 1000) && tones[0] == 500 && tones[len(tones)-1] == 500
	})
}

// TestScheduledRelayOfHLS has an MP3 station relay another instance's AAC station.
func TestScheduledRelayOfHLS(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, time.Minute)
	origin, h := newSite(t, node.Options{}), newSite(t, node.Options{})
	source, _ := origin.loopOnStation("aac", encodeFile(t, "high.flac", nil, "-f lavfi -i sine=1000:d=20"), false, "")
	uuid, api := h.loopOnStation("mp3", seamlessTone(t), true, origin.node.URL("/w/"+source))
	h.awaitReply(api+"/on-air", "relay:true")
	listener, _ := captureRadio(h, h.node.URL("/listen/"+uuid), "")
	listener.awaitAudio(h, 15*time.Second)
	if tones := decodeTones(t, listener.bytes(t)); tones[len(tones)-1] != 1000 || strings.Count(h.node.Log(), "media started") != 1 {
		t.Errorf("heard %v Hz, or the format has changed:\n%s", tones, h.node.Log())
	}
}

// TestStationCluster controls a station from another node than the one that plays it.
func TestStationCluster(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, time.Minute)
	c := startCluster(t, 3, node.Options{})
	h, other := logInAsRoot(t, c.nodes[0]), logInAsRoot(t, c.nodes[1])
	_, api := h.loopOnStation("mp3", encodeFile(t, "long.flac", nil, "-f lavfi -i sine=d=120"), true, "")
	wish := h.uploadTrack("wish", seamlessTone(t), true)
	other.awaitReply(api+"/on-air", "position:")
	other.mustCall(http.MethodPost, api+"/on-air/queue", map[string]any{"video": wish.UUID}, nil)
	other.awaitReply(api+"/on-air", "queued:true")
	other.mustCall(http.MethodPost, api+"/on-air/skip", map[string]any{}, nil)
	other.awaitReply(api+"/plays", "title:wish")
	other.awaitReply(api+"/on-air", "title:loop track:")

	var anna struct{ Password string }
	logInAsRoot(t, c.nodes[2]).mustCall(http.MethodPost, api+"/presenters", map[string]any{"name": "Anna"}, &anna)
	other.mustCall(http.MethodPost, api+"/on-air/queue", map[string]any{"video": h.uploadTrack("later", seamlessTone(t), true).UUID}, nil)
	transmit(t, "rtmp://"+c.nodes[2].RTMP+"/live/"+anna.Password, radioClip(t, "sine"), 1)
	other.awaitReply(api+"/on-air", "source:presenter")
	other.mustCall(http.MethodPost, api+"/on-air/disconnect", nil, nil)
	h.awaitReply(api+"/on-air", "blocked:true name:Anna reason:disconnected")
	h.awaitReply(api+"/on-air", "source:schedule")
	h.awaitReply(api+"/plays", "title:later") // the queue has moved with the station
}

// A presenter connects to each node in turn, while the music plays on another. She is silent, so any
// sound in an episode is music.
func TestEpisodesInCluster(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 2*time.Minute)
	c := startCluster(t, 3, node.Options{})
	h := logInAsRoot(t, c.nodes[0])
	uuid, api := h.loopOnStation("mp3", seamlessTone(t), true, "")
	var schedule struct{ Value map[string]any }
	h.mustCall(http.MethodGet, api+"/schedule", nil, &schedule)
	start := time.Now().UTC().Add(-time.Hour).Format("15:04")
	schedule.Value["slots"] = append(schedule.Value["slots"].([]any),
		map[string]any{"name": "Talk", "days": []int{1, 2, 3, 4, 5, 6, 7}, "start": start, "end": start, "show": true})
	h.mustCall(http.MethodPut, api+"/schedule", schedule.Value, nil)
	var anna struct{ Password string }
	h.mustCall(http.MethodPost, api+"/presenters", map[string]any{"name": "Anna"}, &anna)
	play := func(source string, length time.Duration) {
		h.awaitReply(api+"/on-air", "source:"+source)
		time.Sleep(length)
	}
	silence := radioClip(t, "anullsrc")
	play("schedule", 5*time.Second)
	for _, i := range []int{1, 2, 0} {
		stop := transmit(t, "rtmp://"+c.nodes[i].RTMP+"/live/"+anna.Password, silence, 1)
		play("presenter", 8*time.Second)
		stop()
		play("schedule", 5*time.Second)
	}
	play("schedule", 2*time.Minute)  // the episode waits for her to return
	play("schedule", 15*time.Second) // the replicas merge

	for _, s := range h.sessions(uuid) {
		if s.Replay != nil {
			v := h.video(s.Replay.UUID)
			t.Logf("%s: %d s, privacy %d", v.Name, v.Duration, v.Privacy.ID)
		}
	}
	get := func(url string) []byte {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		assert.NoError(t, err)
		res, err := http.DefaultClient.Do(req)
		assert.NoError(t, err)
		defer res.Body.Close()
		body, err := io.ReadAll(res.Body)
		assert.NoError(t, err)
		return body
	}
	for _, n := range c.nodes {
		feed := get(n.URL(fmt.Sprint("/feeds/podcast/videos.xml?videoChannelId=", h.channel)))
		episodes := regexp.MustCompile(`(?s)<title>Talk.*?<enclosure[^>]* url="https?://[^/]+([^"]+)`).FindAllSubmatch(feed, -1)
		if len(episodes) != 1 {
			t.Errorf("%d episodes, want 1", len(episodes))
		}
		for _, episode := range episodes {
			pcm := encodeFile(t, "episode.s8", get(n.URL(string(episode[1]))), "-i FROM -ac 1 -ar 8000 -f s8")
			if at := slices.IndexFunc(pcm, func(b byte) bool { return int8(b) > 2 }); at >= 0 || len(pcm) < 3*7*8000 {
				t.Errorf("an episode has %d samples, with music from sample %d", len(pcm), at)
			}
		}
	}
}
