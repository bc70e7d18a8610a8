//go:build linux

package acceptance

import (
	"bytes"
	"cmp"
	"fmt"
	"image/jpeg"
	"math"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/hlscheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
	"shoal/internal/testkit/whepclient"
)

func enhancedClip(t *testing.T, name string) *encoder.Clip {
	t.Helper()
	f, err := os.Open(testenv.Path("ingest/flv/testdata/" + name + ".flv"))
	assert.NoError(t, err)
	defer f.Close()
	c, err := encoder.LoadFLV(f)
	assert.NoError(t, err)
	return c
}

// checkCodecReplay decodes a stream's replay. want lists the codecs as ffprobe names them, and
// each track must last the given number of seconds.
func (h *site) checkCodecReplay(uuid, want string, seconds float64) video {
	h.Helper()
	v, _ := h.awaitVideo(uuid, "a replay", isReplay)
	_, mp4, err := h.node.Get(waitContext(h.T), v.StreamingPlaylists[0].Files[0].URL)
	assert.NoError(h.T, err)
	file := filepath.Join(h.TempDir(), "replay.mp4")
	assert.NoError(h.T, os.WriteFile(file, mp4, 0o600))
	h.mediaTool("ffmpeg", "-xerror -threads 1 -i "+file+" -f null", "-")
	var codecs []string
	var starts []float64
	for line := range strings.FieldsSeq(string(h.mediaTool("ffprobe", "-show_entries stream=codec_name,start_time,duration -of csv=p=0", file))) {
		fields := strings.Split(line, ",")
		start, _ := strconv.ParseFloat(fields[1], 64)
		if starts = append(starts, start); math.Abs(start-starts[0]) > 0.05 {
			h.Errorf("the tracks start at %v s", starts)
		}
		if got, _ := strconv.ParseFloat(fields[2], 64); got < seconds-0.2 || got > seconds+0.2 {
			h.Errorf("%s lasts %v s, want %v", fields[0], got, seconds)
		}
		codecs = append(codecs, fields[0])
	}
	if got := strings.Join(codecs, " "); got != want {
		h.Errorf("the replay has %q, want %q", got, want)
	}
	return v
}

func TestCodecsReachTheReplay(t *testing.T) {
	parallel(t, 6*time.Second)
	n := newSite(t, node.Options{}).node
	for _, tt := range []struct{ clip, probed, attribute string }{
		{"h265-opus", "hevc opus", `CODECS="hvc1.1.6.L30.90,opus"`},
		{"av1-mp3", "av1 mp3", `CODECS="av01.0.00M.08,mp4a.40.34"`},
	} {
		t.Run(tt.clip, func(t *testing.T) {
			h := logInAsRoot(t, n)
			v, in := h.createLive(tt.clip, nil)
			assert.NoError(t, (&encoder.Publisher{URL: in.address(), Source: enhancedClip(t, tt.clip).Once()}).Run(waitContext(t)))
			v = h.checkCodecReplay(v.UUID, tt.probed, 4)
			if _, master, err := n.Get(waitContext(t), v.StreamingPlaylists[0].PlaylistURL); !strings.Contains(string(master), tt.attribute) {
				t.Errorf("the replay's playlist lacks %s (error %v):\n%s", tt.attribute, err, master)
			}
		})
	}
}

// TestH265Reconnects cuts a stream with B-frames where presentation is furthest ahead of decoding.
func TestH265Reconnects(t *testing.T) {
	parallel(t, 6*time.Second)
	n := newSite(t, node.Options{}).node
	both := enhancedClip(t, "h265-opus")
	for name, tt := range map[string]struct {
		clip      *encoder.Clip
		clockJump bool // the timestamps restart within one connection
	}{
		"with audio": {both, false},
		"video only": {both.Only(encoder.Video), false},
		"clock jump": {both.Only(encoder.Video), true},
	} {
		t.Run(name, func(t *testing.T) {
			clip := tt.clip
			const cutAfter = 22 // frames; the last is presented 200 ms after it is decoded
			cut, frames := *clip, 0
			cut.Frames = clip.Frames[:1+slices.IndexFunc(clip.Frames, func(tag encoder.Tag) bool {
				if tag.Type == encoder.Video {
					frames++
				}
				return frames == cutAfter
			})]
			h := logInAsRoot(t, n)
			v, in := h.createLive(name, nil)
			if tt.clockJump {
				cut.Frames = slices.Repeat(cut.Frames, 2)
			} else {
				assert.NoError(t, (&encoder.Publisher{URL: in.address(), Source: cut.Once(), Abort: true}).Run(waitContext(t)))
				h.awaitStudio(v.UUID, "interrupted", "")
			}
			assert.NoError(t, (&encoder.Publisher{URL: in.address(), Source: cut.Once()}).Run(waitContext(t)))
			v, _ = h.awaitVideo(v.UUID, "a replay", isReplay)
			for _, u := range []string{v.StreamingPlaylists[0].Files[0].URL, v.StreamingPlaylists[0].PlaylistURL} {
				var times []float64
				for field := range strings.FieldsSeq(string(h.mediaTool("ffprobe", "-select_streams v:0 -show_entries packet=pts_time -of csv=p=0", u))) {
					at, err := strconv.ParseFloat(strings.TrimSuffix(field, ","), 64)
					assert.NoError(t, err)
					times = append(times, at)
				}
				if len(times) != 2*cutAfter {
					t.Fatalf("%s has %d frames, want %d", u, len(times), 2*cutAfter)
				}
				// One frame lasts 40 ms, and the second run starts with its reordering delay of 80 ms.
				if step := slices.Min(times[cutAfter:]) - slices.Max(times[:cutAfter]); step < 0.039 || step > 0.15 {
					t.Errorf("%s: the second run follows the last frame of the first after %.3f s", u, step)
				}
			}
		})
	}
}

func TestG711OverRTMP(t *testing.T) {
	testenv.SoakOnly(t) // ffmpeg must start before the stream ends
	h := newSite(t, node.Options{})
	v, in := h.createLive("Camera", nil)
	h.mediaTool("ffmpeg", "-re -f lavfi -i testsrc2=s=120x90:r=25:d=6 -f lavfi -i sine=d=6:r=8000 -c:v libx264 -preset ultrafast -c:a pcm_mulaw -f flv", in.address())
	h.checkCodecReplay(v.UUID, "h264 aac", 6)
}

// currentFFmpeg returns an ffmpeg that speaks Enhanced RTMP v2.
func currentFFmpeg(t *testing.T) string {
	return testenv.Program(t, cmp.Or(os.Getenv("TEST_FFMPEG"), testenv.Path("build/tools/ffmpeg-current/bin/ffmpeg")))
}

// showsColorBars reports whether an image is a frame of ffmpeg's testsrc.
func showsColorBars(data []byte) bool {
	picture, err := jpeg.Decode(bytes.NewReader(data))
	if err != nil {
		return false
	}
	colors, size := map[[3]uint32]bool{}, picture.Bounds().Size()
	for x := range size.X {
		r, g, b, _ := picture.At(x, size.Y/10).RGBA()
		colors[[3]uint32{r >> 15, g >> 15, b >> 15}] = true
	}
	return len(colors) == 8
}

func TestH265ChangesResolution(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 10*time.Second)
	h := newSite(t, node.Options{})
	v, in := h.createLive("Resized", nil)
	out, err := exec.CommandContext(t.Context(), currentFFmpeg(t), strings.Fields("-v error -f lavfi -i testsrc=s=320x180:r=25:d=4 -f lavfi -i sine=d=4 "+
		"-pix_fmt yuv420p -g 25 -c:v libx265 -preset ultrafast -c:a libopus -f flv -")...).Output()
	assert.NoError(t, err)
	larger, err := encoder.LoadFLV(bytes.NewReader(out))
	assert.NoError(t, err)
	assert.NoError(t, (&encoder.Publisher{URL: in.address(), Source: enhancedClip(t, "h265-opus").Once(), Abort: true}).Run(waitContext(t)))
	h.awaitStudio(v.UUID, "interrupted", "")
	assert.NoError(t, (&encoder.Publisher{URL: in.address(), Source: larger.Once()}).Run(waitContext(t)))
	v = h.checkCodecReplay(v.UUID, "hevc opus", 8.1)
	widths := string(h.mediaTool("ffprobe", "-select_streams v -show_entries frame=width -of csv=p=0", v.StreamingPlaylists[0].Files[0].URL))
	if small, large := strings.Count(widths, "160"), strings.Count(widths, "320"); small < 95 || large != 100 {
		t.Errorf("decoded %d small and %d large frames", small, large)
	}
}

func TestCodecsFederate(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 15*time.Second)
	a, b := newInstancePair(t)
	b.mustCall(http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{a.host}}, nil)
	v, in := a.createLive("AV1 and MP3", nil)
	b.awaitRemoteVideo(v.UUID, "the stream is known", func(v video) bool { return v.IsLive })
	stop := runPublisher(t, &encoder.Publisher{URL: in.address(), Source: enhancedClip(t, "av1-mp3").Loop()})
	for _, state := range []func(video) bool{onAir, isReplay} {
		remote, _ := b.awaitRemoteVideo(v.UUID, "the remote instance can play it", state)
		if master := b.mustGet(waitContext(t), remote.StreamingPlaylists[0].PlaylistURL); !bytes.Contains(master, []byte("av01.0.00M.08,mp4a.40.34")) {
			t.Errorf("playlist:\n%s", master)
		}
		stop()
	}
}

// TestEnhancedRTMP publishes to one node of a cluster and watches on another.
func TestEnhancedRTMP(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, time.Minute)
	ffmpeg := currentFFmpeg(t)
	c := startCluster(t, 3, node.Options{Lives: []string{"stage"}})
	n, edge := c.nodes[0], c.nodes[1]
	for _, tt := range []struct {
		clip, probed string
		findings     []string
		variants     int
	}{
		{"h265-opus", "hevc opus", []string{"cannot play H.265", "cannot play Opus"}, 1},
		{"av1-mp3", "av1 mp3", []string{"cannot play AV1", "cannot play MP3"}, 1},
		{"multitrack", "h264 aac", nil, 2},
	} {
		t.Run(tt.clip, func(t *testing.T) {
			h := logInAsRoot(t, n)
			v, in := h.createLive(tt.clip, nil)
			cmd := exec.CommandContext(t.Context(), ffmpeg, "-v", "error", "-re", "-stream_loop", "2",
				"-i", testenv.Path("ingest/flv/testdata/"+tt.clip+".flv"), "-map", "0", "-c", "copy", "-f", "flv", in.address())
			cmd.Stderr = t.Output()
			assert.NoError(t, cmd.Start())
			for _, text := range tt.findings {
				h.awaitStudio(v.UUID, "live", text)
			}
			v, _ = h.awaitVideo(v.UUID, "live", func(v video) bool { return v.Shoal.LowLatencyURL != "" })
			u, err := url.Parse(v.Shoal.LowLatencyURL)
			assert.NoError(t, err)
			relayed := edge.URL(u.Path)
			h.waitFor("every video track is listed", func() bool {
				_, master, err := edge.Get(waitContext(t), relayed)
				return err == nil && strings.Count(string(master), "RESOLUTION=") == tt.variants
			})
			report, err := hlscheck.Follow(t.Context(), relayed, hlscheck.Options{Duration: 5 * time.Second, Tolerance: 5 * time.Second, AllowStalls: true})
			if err != nil || len(report.Violations) > 0 {
				t.Errorf("%v\n%v", err, report)
			}
			assert.NoError(t, cmd.Wait())
			h.checkCodecReplay(v.UUID, tt.probed, 12.1)
			h.waitFor("the thumbnail shows a frame", func() bool {
				_, picture, _ := n.Get(waitContext(t), n.URL(h.video(v.UUID).PreviewPath))
				return showsColorBars(picture)
			})
		})
	}
}

// TestOpusOverWHEP runs the node without ffmpeg on its path.
func TestOpusOverWHEP(t *testing.T) {
	parallel(t, 3*time.Second)
	options := whepOptions()
	options.Env = []string{"PATH=" + t.TempDir()}
	h := newSite(t, options)
	c := enhancedClip(t, "h265-opus").Only(encoder.Audio)
	sent := map[string]bool{}
	for p := range c.Once() {
		sent[string(p.Data[min(5, len(p.Data)):])] = true
	}
	runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: c.Loop()})
	h.awaitStudio("stage", "live", "cannot play Opus")
	client, err := whepclient.Dial(t.Context(), h.node.URL("/whep/"+h.node.ID("stage")), whepclient.Options{})
	assert.NoError(t, err)
	defer client.Close()
	h.waitFor("the encoder's packets arrive unchanged", func() bool {
		unchanged := 0
		for _, p := range client.Audio.Packets() {
			if sent[string(p.Payload)] {
				unchanged++
			}
		}
		return unchanged >= 20
	})
}

// awaitSound waits until a page has played for some seconds and its output is not silent. Firefox
// cannot analyse sound without an audio device, so there it checks only that an audio track plays.
func awaitSound(p *browser.Page, seconds float64) {
	p.Wait(waitTimeout, playsAnything)
	p.Click(`h1`) // a gesture allows sound
	p.Do(`{
		const video = ` + videoElement + `;
		window.played = () => Array.from(video.played, (_, i) => video.played.end(i) - video.played.start(i)).reduce((a, b) => a + b, 0);
		window.audible = () => video.mozHasAudio;
		if (!("mozHasAudio" in video)) {
			const context = new AudioContext(), analyser = context.createAnalyser(), samples = new Float32Array(2048);
			video.muted = false;
			context.createMediaElementSource(video).connect(analyser).connect(context.destination);
			window.audible = () => (analyser.getFloatTimeDomainData(samples), Math.max(...samples) > 0.05);
		}
	}`)
	p.Wait(waitTimeout, fmt.Sprint(`audible() && played() > `, seconds))
}

// TestCodecsInBrowsers plays live streams, across a reconnect, and their replays.
//
//shoal:test playback
func TestCodecsInBrowsers(t *testing.T) {
	testenv.SoakOnly(t)
	n := newSite(t, moqOptions()).node
	for name, open := range map[string]func(*testing.T) *browser.Page{
		"Chromium": func(t *testing.T) *browser.Page { return browser.StartLowCPU(t).Open(t, smallWindow) },
		// Without an audio device, Firefox does not play audio-only media.
		"Firefox": func(t *testing.T) *browser.Page { return browser.Firefox(t, "media.cubeb.force_mock_context=true") },
	} {
		t.Run(name, func(t *testing.T) {
			h, p := logInAsRoot(t, n), open(t)
			defer func() {
				if t.Failed() {
					t.Log(browser.Eval[string](p, `((v) => String([v.closest(".player").dataset.phase, v.currentTime, v.readyState, v.paused, v.error?.message]))(`+videoElement+`)`))
				}
			}()
			for _, tt := range []struct {
				name       string
				clip       *encoder.Clip
				transports []string
			}{
				{"MP3", enhancedClip(t, "av1-mp3").Only(encoder.Audio), []string{"WebSocket", "HLS"}},
				{"Opus", enhancedClip(t, "h265-opus").Only(encoder.Audio), []string{"WebSocket", "HLS"}},
				{"AV1 and MP3", enhancedClip(t, "av1-mp3"), []string{"WebSocket", "HLS"}},
			} {
				v, in := h.createLive(tt.name, nil)
				stop := runPublisher(t, &encoder.Publisher{URL: in.address(), Source: tt.clip.Loop(), Abort: true})
				for _, transport := range tt.transports {
					t.Log(tt.name, "over", transport)
					openOver(t, p, n.URL("/w/"+v.UUID+"?transport="+strings.ToLower(transport)), transport)
					awaitSound(p, 3)
				}
				stop()
				h.awaitStudio(v.UUID, "interrupted", "")
				before := browser.Eval[float64](p, `played()`)
				stop = runPublisher(t, &encoder.Publisher{URL: in.address(), Source: tt.clip.Loop()})
				p.Wait(waitTimeout, fmt.Sprint(`played() > `, before+5))
				stop()

				t.Log(tt.name, "replay")
				h.awaitVideo(v.UUID, "a replay", isReplay)
				p.Goto(n.URL("/w/" + v.UUID))
				awaitSound(p, 1)
				p.Do(videoElement + `.currentTime = ` + videoElement + `.duration - 2`)
				p.Wait(waitTimeout, videoElement+`.ended`)
			}

			v, in := h.createLive("H.265", nil)
			runPublisher(t, &encoder.Publisher{URL: in.address(), Source: enhancedClip(t, "h265-opus").Loop()})
			p.Goto(n.URL("/w/" + v.UUID))
			if browser.Eval[bool](p, `MediaSource.isTypeSupported('video/mp4; codecs="hvc1.1.6.L30.90"')`) {
				awaitSound(p, 3)
				awaitFrames(p, paintedFrameRate)
			} else {
				p.Wait(waitTimeout, `document.querySelector('.player[data-phase=unsupported]')`)
			}
		})
	}
}
