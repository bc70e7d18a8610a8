//go:build linux

package acceptance

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"shoal/internal/media"
	"shoal/internal/sys/proc"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/moqclient"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// noiseClip returns 150 s at 2 Mbit/s in which all frames differ.
// Its fragments are short, because ffmpeg -re would send long ones in bursts, unlike an encoder.
func noiseClip(t *testing.T) string {
	return clips.File(t, "-f lavfi -i testsrc2=160x90:r=25,noise=alls=60:allf=t -f lavfi -i anoisesrc=r=48000:seed=1 -t 150 "+
		"-c:v libx264 -preset ultrafast -threads 1 -bf 2 -g 50 -b:v 2M -c:a aac -aac_coder fast -movflags frag_keyframe+empty_moov+default_base_moof -frag_duration 80000 noise.mp4")
}

// payloadHash identifies a frame. Of video it covers the slice, since muxers add other NAL units.
func payloadHash(kind string, data []byte) uint32 {
	for kind == "video" && len(data) > 4+int(binary.BigEndian.Uint32(data)) {
		data = data[4+binary.BigEndian.Uint32(data):]
	}
	return crc32.ChecksumIEEE(data)
}

// numberFrames maps the hash of each frame in a clip to its number in its track, starting at 1.
func numberFrames(t *testing.T, file string) map[uint32]int {
	data, err := os.ReadFile(file)
	assert.NoError(t, err)
	var parts fmp4.Parts
	assert.NoError(t, parts.Unmarshal(data))
	numbers, counts := map[uint32]int{}, map[int]int{}
	for _, part := range parts {
		for _, track := range part.Tracks {
			for _, s := range track.Samples {
				counts[track.ID]++
				numbers[payloadHash(map[int]string{1: "video"}[track.ID], s.Payload)] = counts[track.ID]
			}
		}
	}
	return numbers
}

// sendNoise sends a clip in real time from the given second on. In output, "|" stands for a space.
func sendNoise(t *testing.T, file string, from int, output string) (kill func()) {
	args := []string{"-v", "error", "-nostdin", "-re", "-ss", fmt.Sprint(from), "-i", file, "-c", "copy"}
	for arg := range strings.FieldsSeq(output) {
		args = append(args, strings.ReplaceAll(arg, "|", " "))
	}
	p, err := startProcess(t, nil, "ffmpeg", args...)
	assert.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("ffmpeg: %s", p.output())
		}
	})
	return func() { p.signal(syscall.SIGKILL); <-p.ended }
}

// pullOrigin prepares a server. Each call of start runs it and returns ffmpeg's output arguments.
type pullOrigin func(t *testing.T) (url string, start func() (output string, kill func()))

func nginxHLSOrigin(options string) pullOrigin {
	return func(t *testing.T) (string, func() (string, func())) {
		at, dir := foreign.FreeAddress(t), t.TempDir()
		assert.NoError(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), fmt.Appendf(nil,
			"daemon off; master_process off; pid nginx.pid; events {} http { access_log off; client_body_temp_path body; proxy_temp_path proxy; server { listen %s; root %s; } }", at, dir), 0o600))
		return "http://" + at + "/master.m3u8", func() (string, func()) {
			cmd := exec.Command(testenv.Program(t, "nginx"), "-p", dir, "-c", "nginx.conf", "-e", "stderr")
			return "-b:v 2M -b:a 64k -hls_time 2 -hls_flags delete_segments -master_pl_name master.m3u8 " + options + " " + dir + "/v%v.m3u8",
				foreign.Start(t, cmd, foreign.ListeningProbe(at), waitTimeout).Kill
		}
	}
}

func mediaMTXOrigin(url, config string) pullOrigin {
	return func(t *testing.T) (string, func() (string, func())) {
		in, out := foreign.FreeAddress(t), foreign.FreeAddress(t)
		return fmt.Sprintf(url, out), func() (string, func()) {
			return "-f flv rtmp://" + in + "/live/a", foreign.MediaMTX(t, in, "rtmp: yes\nrtmpAddress: "+in+"\n"+fmt.Sprintf(config, out)).Kill
		}
	}
}

func icecastOrigin(t *testing.T) (string, func() (string, func())) {
	at := foreign.FreeAddress(t)
	return "http://" + at + "/live.m3u", func() (string, func()) {
		return "-vn -f adts -content_type audio/aac icecast://source:" + foreign.IcecastPassword + "@" + at + "/live", foreign.Icecast(t, at).Kill
	}
}

func srtOrigin(t *testing.T) (string, func() (string, func())) {
	url := "srt://" + foreign.FreeAddress(t) + "?passphrase=long-s3cret&latency=1000000"
	return url, func() (string, func()) { return "-f mpegts " + url + "&mode=listener&pkt_size=1316", func() {} }
}

func shoalOrigin(t *testing.T) (string, func() (string, func())) {
	o := node.Options{Data: t.TempDir(), Args: []string{"--http", foreign.FreeAddress(t), "--rtmp", foreign.FreeAddress(t)}}
	h := newSite(t, o)
	v, in := h.createLive("Origin", map[string]any{"permanentLive": true})
	return h.node.URL("/w/" + v.UUID), func() (string, func()) {
		if h.node == nil {
			h.node = node.Start(t, o)
		}
		return "-f flv " + in.address(), func() { h.node.Kill(); h.node = nil }
	}
}

// pushedFrames is a push viewer that identifies the frames it receives.
type pushedFrames struct {
	client   *moqclient.Client
	numbers  map[uint32]int
	read     map[string]int   // chunks, by track
	received map[string][]int // frame numbers, by kind; 0 for a frame that is not in the clip
}

// poll returns the number of the last frame of a kind.
func (p *pushedFrames) poll(kind string) int {
	for _, kind := range []string{"video", "audio"} {
		for track := range p.client.Tracks(kind) {
			if _, ok := p.read[track]; !ok {
				p.client.Subscribe(track)
			}
			chunks := p.client.Frames(track)
			for _, data := range chunks[p.read[track]:] {
				for s := range (&media.Chunk{Data: data}).Samples() {
					p.received[kind] = append(p.received[kind], p.numbers[payloadHash(kind, s.Payload)])
				}
			}
			p.read[track] = len(chunks)
		}
	}
	if all := p.received[kind]; len(all) > 0 {
		return all[len(all)-1]
	}
	return 0
}

// watch waits for a frame beyond the given number, and returns the longest pause in the next count.
func (p *pushedFrames) watch(h *site, kind string, beyond, count int) (pause time.Duration) {
	h.waitFor("frames are pushed", func() bool { return p.poll(kind) > beyond })
	first, at := p.poll(kind), time.Now()
	for last := first; last < first+count; time.Sleep(20 * time.Millisecond) {
		if n := p.poll(kind); n > last {
			last, pause, at = n, max(pause, time.Since(at)), time.Now()
		} else if time.Since(at) > waitTimeout {
			h.Fatalf("no frame follows frame %d", last)
		}
	}
	return pause
}

// TestPullURLs relays each kind of origin to a push viewer, and kills and restarts the origin.
func TestPullURLs(t *testing.T) {
	parallel(t, 45*time.Second)
	origins := map[string]pullOrigin{"shoal": shoalOrigin, "ffmpeg-srt": srtOrigin}
	seconds := 3 // to watch before and after the restart
	if testenv.Soak() || testenv.Bench() {
		seconds = 12
		origins["icecast"] = icecastOrigin
		origins["nginx-ts"] = nginxHLSOrigin("")
		origins["nginx-mp4-separate"] = nginxHLSOrigin("-hls_segment_type fmp4 -var_stream_map v:0,agroup:a|a:0,agroup:a")
		origins["mediamtx-hls"] = mediaMTXOrigin("http://%s/live/a/index.m3u8", "hls: yes\nhlsAddress: %s")
		origins["mediamtx-srt"] = mediaMTXOrigin("srt://%s?streamid=read:live/a", "srt: yes\nsrtAddress: %s")
	}
	file := noiseClip(t)
	numbers := numberFrames(t, file)
	var rows sync.WaitGroup
	defer rows.Wait()
	for name, origin := range origins {
		rows.Go(func() { t.Run(name, func(t *testing.T) { testPullURL(t, origin, file, numbers, seconds) }) })
	}
}

func testPullURL(t *testing.T, origin pullOrigin, file string, numbers map[uint32]int, seconds int) {
	// In seconds into the clip. Its audio has a gap at the very start, which would be filled.
	const startAt, restartAt = 3, 80
	h := newSite(t, node.Options{Args: []string{"--moq.max-connections", "10"}})
	url, start := origin(t)
	kinds, rate := []string{"video", "audio"}, 25
	if strings.HasSuffix(url, ".m3u") {
		kinds, rate = kinds[1:], 47
	}
	v, _ := h.createLive("Hall", nil)
	output, killServer := start()
	h.setCamera(v.UUID, url)
	h.awaitCamera(v.UUID, "is awaited", func(s pullStatus) bool { return s.State == "waiting" })
	killEncoder := sendNoise(t, file, startAt, output)
	viewer := pushedFrames{numbers: numbers, read: map[string]int{}, received: map[string][]int{}}
	h.awaitCamera(v.UUID, "is pulled", pulling)
	h.waitFor("a push viewer connects", func() bool {
		viewer.client, _ = moqclient.Dial(t.Context(), "ws://"+h.node.HTTP+"/moq/"+v.UUID)
		return viewer.client != nil
	})
	defer viewer.client.Close()
	pause := viewer.watch(h, kinds[0], 0, seconds*rate)

	killServer()
	killEncoder()
	output, _ = start()
	sendNoise(t, file, restartAt, output)
	pause = max(pause, viewer.watch(h, kinds[0], restartAt*rate, seconds*rate))
	testenv.Within(t, "the longest pause between frames", pause, 500*time.Millisecond)
	for _, kind := range kinds {
		// Padding may surround the restart. Otherwise every frame must follow its predecessor.
		last, matched, cuts := 0, 0, 0
		for i, n := range viewer.received[kind] {
			if n == 0 {
				continue
			}
			if last > 0 && n != viewer.received[kind][i-1]+1 {
				t.Logf("%s: frame %d follows frame %d", kind, n, last)
				if cuts++; n <= last {
					t.Errorf("%s is repeated", kind)
				}
			}
			last, matched = n, matched+1
		}
		t.Logf("%s: %d frames match and %d are padding; the longest pause is %v", kind, matched, len(viewer.received[kind])-matched, pause)
		if cuts != 1 {
			t.Errorf("%s has %d cuts, want only the restart", kind, cuts)
		}
	}
	if sessions := h.sessions(v.UUID); len(sessions) != 1 {
		t.Errorf("got %d broadcasts, want the same one throughout", len(sessions))
	}
}

func (h *site) awaitTrackTitle(uuid, want string) {
	h.waitFor("the title arrives", func() bool {
		var reply struct{ Title string }
		return h.Call(waitContext(h.T), http.MethodGet, "/listen/"+uuid+".json", nil, &reply) == nil && reply.Title == want
	})
}

// TestPullTitles relays Icecast to a node, and that node's watch link to another.
func TestPullTitles(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 40*time.Second)
	at := foreign.FreeAddress(t)
	foreign.Icecast(t, at)
	first, second := newSite(t, node.Options{}), newSite(t, node.Options{})
	server, file := "source:"+foreign.IcecastPassword+"@"+at, noiseClip(t)
	for mount, format := range map[string]string{
		"mp3": "libmp3lame -f mp3", "opus": "libopus -f ogg -content_type application/ogg", "ogg": "libvorbis -f ogg -content_type application/ogg",
	} {
		stop := sendNoise(t, file, 0, "-vn -metadata title=L'été -c:a "+format+" icecast://"+server+"/"+mount)
		v, _ := first.createLive("Radio", nil)
		first.setCamera(v.UUID, "http://"+at+"/"+mount)
		first.awaitCamera(v.UUID, "is pulled", pulling)
		_, _, err := first.node.Get(waitContext(t), "http://"+server+"/admin/metadata?mode=updinfo&mount=/mp3&charset=UTF-8&song=L%27%C3%A9t%C3%A9")
		assert.NoError(t, err)
		first.awaitTrackTitle(v.UUID, "L'été")
		copied, _ := second.createLive("Radio", nil)
		second.setCamera(copied.UUID, first.node.URL("/w/"+v.UUID))
		second.awaitTrackTitle(copied.UUID, "L'été")
		second.awaitRecorded(copied.UUID, 2)
		stop()
	}
}

// TestPullConvertedAudio relays HLS whose audio must be converted.
func TestPullConvertedAudio(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 30*time.Second)
	url, start := nginxHLSOrigin("-c:a ac3 -hls_time 4")(t)
	output, _ := start()
	h := newSite(t, node.Options{})
	sendNoise(t, pulseClip(t, "", "", false), 0, output)
	v, _ := h.createLive("Hall", nil)
	setting := "/api/v1/shoal/lives/" + v.UUID + "/pull"
	h.mustCall(http.MethodPut, setting, map[string]any{"url": url, "keepSettings": true}, nil)
	h.awaitRecorded(v.UUID, 14)
	h.mustCall(http.MethodDelete, setting, nil, nil)
	v, _ = h.awaitVideo(v.UUID, "a replay", func(v video) bool { return isReplay(v) && len(v.StreamingPlaylists[0].Files) > 0 })
	checkPulses(t, v.StreamingPlaylists[0].Files[0].Download, false, 12, 0)
}

func TestPullIsNeitherFederatedNorSaved(t *testing.T) {
	parallel(t, 2*time.Second)
	h := newSite(t, node.Options{Args: []string{"--public-url", "https://" + foreign.FreeAddress(t), "--federation.private", "127.0.0.1/32"}})
	v, _ := h.createLive("Hall", nil)
	save := func(body map[string]any, privacy int, replay bool) {
		t.Helper()
		var got struct {
			SaveReplay bool
			Live       struct{ Privacy int }
		}
		h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/pull", body, nil)
		h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+v.UUID, nil, &got)
		if got.SaveReplay != replay || got.Live.Privacy != privacy {
			t.Errorf("got %+v, want privacy %d and replay %v", got, privacy, replay)
		}
	}
	save(map[string]any{"url": "rtsp://" + h.node.HTTP}, 1, true)
	save(map[string]any{"url": h.node.URL("/a"), "keepSettings": true}, 1, true)
	save(map[string]any{"url": h.node.URL("/b")}, 2, false)
	h.mustCall(http.MethodPut, "/api/v1/videos/"+v.UUID, map[string]any{"privacy": 1}, nil)
	save(map[string]any{"mute": true}, 1, false) // the owner's later choice stays
}

// TestPullCost has Shoal and MediaMTX pull the same HLS stream at the same time. Both segment it for
// LL-HLS, and either both record it or neither does.
//
//shoal:test delivery
func TestPullCost(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs only in make bench")
	}
	url, start := nginxHLSOrigin("")(t)
	output, _ := start()
	sendNoise(t, noiseClip(t), 0, output)
	var rows sync.WaitGroup
	defer rows.Wait()
	for name, record := range map[string]bool{"recording": true, "not recording": false} {
		rows.Go(func() { t.Run(name, func(t *testing.T) { comparePullCost(t, url, record) }) })
	}
}

func comparePullCost(t *testing.T, url string, record bool) {
	h, at := newSite(t, node.Options{}), foreign.FreeAddress(t)
	if !record { // by default, a node records for rewind
		var settings map[string]any
		h.mustCall(http.MethodGet, "/api/v1/shoal/settings", nil, &settings)
		settings["replays"].(map[string]any)["dvr"] = 0
		h.mustCall(http.MethodPut, "/api/v1/shoal/settings", settings, nil)
	}
	v, _ := h.createLive("Hall", nil)
	h.setCamera(v.UUID, url)
	h.awaitCamera(v.UUID, "is pulled", pulling)
	mediaMTX := foreign.MediaMTX(t, at, fmt.Sprintf("hls: yes\nhlsAlwaysRemux: yes\nhlsAddress: %s\npaths: {a: {source: %q, record: %v}}", at, url, record))
	time.Sleep(55 * time.Second) // until the windows are full
	logged := mediaMTX.Log()
	a, b := proc.Start(h.node.PID()), proc.Start(mediaMTX.PID())
	time.Sleep(time.Minute)
	ours, theirs := a.Stop(), b.Stop()
	for name, u := range map[string]proc.Usage{"Shoal": ours, "MediaMTX": theirs} {
		t.Logf("%s: %.2f%% of a core, mean RssAnon %.1f MB, peak RSS %.1f MB; other programs used %.1f cores",
			name, 100*u.Cores(), float64(u.AnonMean)/1e6, float64(u.RSSPeak)/1e6, u.OtherCPU)
	}
	if !strings.Contains(logged, "is converting into HLS") || strings.Contains(mediaMTX.Log()[len(logged):], "ERR") || strings.Contains(h.node.Log(), "encoder disconnected") {
		t.Error("a server did not pull throughout")
	}
	if ours.CPU > theirs.CPU || ours.AnonMean > theirs.AnonMean {
		t.Error("Shoal used more than MediaMTX")
	}
}
