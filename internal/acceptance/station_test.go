//go:build linux

//shoal:test delivery

package acceptance

import (
	"bytes"
	"fmt"
	"math"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/media/mpegaudio"
	"shoal/internal/sys/proc"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// startStation puts the station "harbor" on the air with two MP3 tracks, of 400 and 600 Hz, which were
// uploaded 12 dB apart. It returns the path of the stream's settings.
func (h *site) startStation() (api string) {
	v, _ := h.createLive("Harbor Radio", map[string]any{"permanentLive": true})
	api = "/api/v1/shoal/lives/" + v.UUID
	var created struct{ VideoPlaylist struct{ UUID string } }
	h.mustCall(http.MethodPost, "/api/v1/video-playlists", map[string]any{"displayName": "Music", "privacy": 3}, &created)
	for _, track := range []struct{ hertz, gain int }{{400, 0}, {600, 12}} {
		file := encodeFile(h.T, "track.mp3", nil, fmt.Sprintf("-f lavfi -i sine=%d:r=44100:d=5 -af volume=%ddB -ac 2 -b:a 128k -metadata artist=Sine -metadata title=%[1]d",
			track.hertz, track.gain))
		upload := h.uploadTrack("track", file, true)
		h.mustCall(http.MethodPost, "/api/v1/video-playlists/"+created.VideoPlaylist.UUID+"/videos", map[string]any{"videoId": upload.UUID}, nil)
	}
	h.mustCall(http.MethodPut, api+"/station", map[string]any{"name": "/harbor.mp3"}, nil)
	h.mustCall(http.MethodPut, api+"/schedule", map[string]any{"timeZone": "Pacific/Auckland", "includePrivate": true, "slots": []any{map[string]any{
		"name": "Music", "days": []int{1, 2, 3, 4, 5, 6, 7}, "start": "00:00", "end": "00:00", "playlist": created.VideoPlaylist.UUID,
	}}}, nil)
	h.mustCall(http.MethodPost, api+"/on-air", nil, nil)
	h.awaitOnAir(api, "schedule")
	h.awaitSegments(v.UUID, 4) // a whole burst
	return api
}

func (h *site) awaitOnAir(api, source string) {
	h.Helper()
	h.waitFor(source+" is on the air", func() bool {
		var reply struct{ Source, Title string }
		h.mustCall(http.MethodGet, api+"/on-air", nil, &reply)
		return reply.Source == source && reply.Title != ""
	})
}

// TestStationHandOver has Liquidsoap take over from an MP3 playlist in Opus, while mpv listens.
func TestStationHandOver(t *testing.T) {
	if !testenv.Soak() && !testenv.Bench() {
		t.Skip("runs in make soak and make bench")
	}
	parallel(t, time.Minute)
	h := newSite(t, radioOptions())
	api, address := h.startStation(), listenerAddress(t, h.node, "icecast")
	var anna struct{ Password string }
	h.mustCall(http.MethodPost, api+"/presenters", map[string]any{"name": "Anna"}, &anna)
	wav, script := filepath.Join(t.TempDir(), "heard.wav"), filepath.Join(t.TempDir(), "show.liq")
	host, port, _ := net.SplitHostPort(address)
	assert.NoError(t, os.WriteFile(script, fmt.Appendf(nil, `settings.init.allow_root.set(true)
s = insert_metadata(sine(1000.))
thread.run(delay=1., {s.insert_metadata(new_track=true, [("title", "Anna live")])})
output.icecast(%%opus, host=%q, port=%s, password=%q, mount="harbor", s)`, host, port, anna.Password), 0o600))

	player := runProgram(t, "mpv", "--no-config --quiet --ytdl=no --ao=pcm --ao-pcm-file="+wav, "http://"+address+"/harbor.mp3.m3u")
	h.waitFor("mpv plays", func() bool { return strings.Contains(player.output(), "icy-title: Sine - ") })
	// mpv writes its file as fast as it can, so a second listener shows whether a buffer would run dry.
	listener, _ := captureRadio(h, "http://"+address+"/harbor", "")
	listener.awaitAudio(h, time.Second)
	start, leastBuffer := time.Now(), time.Hour
	listenUntil := func(what string, done func() bool) {
		h.waitFor(what, func() bool {
			leastBuffer = min(leastBuffer, audioLength(listener.bytes(t))-time.Since(start))
			return done()
		})
	}
	listenFor := func(d time.Duration) {
		end := time.Now().Add(d)
		listenUntil("time passes", func() bool { return time.Now().After(end) })
	}
	listenFor(4 * time.Second)
	presenter := runProgram(t, "liquidsoap", script)
	listenUntil("the presenter's title arrives", func() bool { return strings.Contains(player.output(), "icy-title: Anna live") })
	listenFor(5 * time.Second)
	h.awaitOnAir(api, "presenter")
	_ = presenter.stop(syscall.SIGKILL) // as if her laptop had crashed
	listenFor(12 * time.Second)
	h.awaitOnAir(api, "schedule")
	_ = player.stop(syscall.SIGINT) // mpv exits with status 4

	heard, err := os.ReadFile(wav)
	assert.NoError(t, err)
	tones := decodeTones(t, heard)
	if i := slices.Index(tones, 1000); i < 1 || !slices.Contains(tones[i:], 400) || !slices.Contains(tones[i:], 600) {
		t.Errorf("mpv heard %v Hz:\n%s", tones, player.output())
	}
	pcm := encodeFile(t, "heard.s8", heard, "-i FROM -ac 1 -ar 8000 -f s8")
	silence, levels := measureTones(pcm)
	t.Logf("longest silence %v; the listener's buffer fell to %v; the tracks peak at %.1f and %.1f dBFS",
		silence, leastBuffer.Round(time.Millisecond), levels[400], levels[600])
	testenv.Within(t, "the longest gap", max(silence, -leastBuffer), time.Second)
	if math.Abs(levels[400]-levels[600]) > 2 {
		t.Error("the tracks are not equally loud")
	}
	var log struct {
		Plays []struct{ Title, Name string }
	}
	h.mustCall(http.MethodGet, api+"/plays", nil, &log)
	if got := fmt.Sprint(log.Plays); !strings.Contains(got, " Music} {Anna live Anna}") || !strings.HasSuffix(got, "{Sine - 400 Music}]") {
		t.Errorf("the log, newest first: %s", got)
	}
}

func audioLength(frames []byte) (total time.Duration) {
	for h, ok := mpegaudio.ParseHeader(frames); ok && h.Size <= len(frames); h, ok = mpegaudio.ParseHeader(frames) {
		total, frames = total+time.Duration(h.Samples)*time.Second/time.Duration(h.SampleRate), frames[h.Size:]
	}
	return total
}

// measureTones returns the longest silence in 8-bit audio at 8 kHz, and each frequency's median peak in dBFS.
func measureTones(pcm []byte) (silence time.Duration, levels map[int]float64) {
	const window = 100 * time.Millisecond
	var run time.Duration
	peaks := map[int][]int{}
	for samples := range slices.Chunk(pcm, 800) {
		peak, periods := 0, 0
		for i := 1; i < len(samples); i++ {
			if peak = max(peak, int(int8(samples[i]))); int8(samples[i-1]) < 0 && int8(samples[i]) >= 0 {
				periods++
			}
		}
		if run += window; peak > 3 {
			run = 0
		}
		hertz := (periods + 5) / 10 * 100
		silence, peaks[hertz] = max(silence, run), append(peaks[hertz], peak)
	}
	levels = map[int]float64{}
	for hertz, all := range peaks {
		slices.Sort(all)
		levels[hertz] = 20 * math.Log10(float64(all[len(all)/2])/128)
	}
	return silence, levels
}

// TestStationMemory serves a schedule of MP3 tracks to 500 listeners, without ever starting ffmpeg.
func TestStationMemory(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	o := radioOptions()
	o.Env = []string{"GOGC=100"} // Go's default, whatever the test was built with
	h := newSite(t, o)
	h.startStation()
	h.measureStation(80e6)
}

// measureStation serves the station "harbor" to 500 listeners, with a limit on resident memory in bytes.
func (h *site) measureStation(limit int64) {
	t := h.T
	received := make([]byteCounter, 500)
	url := "http://" + listenerAddress(t, h.node, "icecast") + "/harbor.mp3"
	for i := range received {
		assert.NoError(t,
			assert.Await(waitContext(t), "a listener connects", func() error { return received[i].connect(t.Context(), url) }))
	}
	const length = 90 * time.Second // fills the live buffer
	sampler := proc.Start(h.node.PID())
	before := pastChildren(t, h.node.PID())
	time.Sleep(length)
	if after := pastChildren(t, h.node.PID()); after != before {
		t.Errorf("the node has started a process: its children had %s page faults before, %s after", before, after)
	}
	usage := sampler.Stop()
	t.Logf("500 listeners: %.1f MB resident at the peak, %.1f MB of it anonymous; %.1f %% of a core",
		float64(usage.RSSPeak)/1e6, float64(usage.AnonPeak)/1e6, 100*usage.Cores())
	if usage.RSSPeak > limit {
		t.Errorf("want at most %d MB", limit/1e6)
	}
	for i := range received {
		if got := received[i].Load(); got < int64(length.Seconds())*16_000 {
			t.Fatalf("listener %d received only %d bytes", i, got)
		}
	}
}

// pastChildren returns the page faults of a process's exited children, and expects none to be running.
func pastChildren(t *testing.T, pid int) string {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	assert.NoError(t, err)
	const cminflt = 8 // counted from the field after the name; see proc_pid_stat(5)
	faults := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))[cminflt]
	all, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, name := range all {
		if status, _ := os.ReadFile(name); bytes.Contains(status, fmt.Appendf(nil, "\nPPid:\t%d\n", pid)) {
			t.Errorf("the node runs %s", bytes.Fields(status)[1])
		}
	}
	return faults
}
