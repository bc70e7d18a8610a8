//go:build linux

package acceptance

import (
	"bytes"
	"fmt"
	"iter"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

const tinySource = "-f lavfi -i testsrc2=s=120x90:r=15:d=2 -f lavfi -i sine=d=2 -c:v libx264 -preset ultrafast -c:a aac "

// mediaTool runs ffmpeg or ffprobe. The target is a single argument.
func (h *site) mediaTool(program, args, target string) []byte {
	h.Helper()
	cmd := exec.CommandContext(waitContext(h.T), testenv.Program(h.T, program), append(strings.Fields("-v error "+args), target)...)
	cmd.Stderr = h.Output()
	out, err := cmd.Output()
	if err != nil {
		h.Fatalf("%s %s: %v\n%s", program, args, err, h.node.Log())
	}
	return out
}

func (h *site) tinyClip(args string) *encoder.Clip {
	h.Helper()
	c, err := encoder.LoadFLV(bytes.NewReader(h.mediaTool("ffmpeg", tinySource+args+" -f flv", "-")))
	assert.NoError(h, err)
	return c
}

// publishInBackground sends packets in real time until they or the test end.
func (h *site) publishInBackground(in ingestEndpoint, packets iter.Seq[encoder.Packet]) {
	p := encoder.Publisher{URL: in.address(), Source: packets}
	var running sync.WaitGroup
	running.Go(func() {
		if err := p.Run(h.Context()); err != nil {
			h.Error(err)
		}
	})
	h.Cleanup(running.Wait)
}

// awaitStudio waits until the studio shows a state, and a finding that contains text.
func (h *site) awaitStudio(uuid, state, text string) {
	h.Helper()
	err := assert.Await(waitContext(h.T), "the studio shows "+state+" "+text, func() error {
		var studio struct {
			State    string
			Findings []struct{ Text string }
		}
		h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+uuid, nil, &studio)
		if studio.State != state || !strings.Contains(fmt.Sprint(studio.Findings), text) {
			return fmt.Errorf("got %+v", studio)
		}
		return nil
	})
	assert.NoError(h, err)
}

func TestFFmpegRelaysAnamorphicMPEGTS(t *testing.T) {
	parallel(t, 3*time.Second)
	h := newSite(t, node.Options{})
	source := filepath.Join(t.TempDir(), "source.ts")
	h.mediaTool("ffmpeg", tinySource+"-aspect 16:9", source)
	for args, prefix := range map[string]string{
		"-c copy -f flv": "",
		"-map 0 -c:v libx264 -preset ultrafast -c:a aac -f tee": "[f=flv]",
	} {
		v, in := h.createLive("Relay", nil)
		h.mediaTool("ffmpeg", "-readrate 4 -i "+source+" "+args, prefix+in.address())
		v, _ = h.awaitVideo(v.UUID, "a replay", isReplay)
		url := v.StreamingPlaylists[0].Files[0].URL
		got := h.mediaTool("ffprobe", "-count_frames -show_entries stream=codec_name,nb_read_frames -of csv=p=0", url)
		if !regexp.MustCompile(`h264,30\s+aac,8\d`).Match(got) {
			t.Errorf("%s: frame counts %s", args, got)
		}
		if _, mp4, err := h.node.Get(waitContext(t), url); !bytes.Contains(mp4, []byte("pasp\x00\x00\x00\x04\x00\x00\x00\x03")) {
			t.Errorf("%s: the replay does not declare 4:3 pixels (error %v)", args, err)
		}
	}
}

func TestRejectedEncoderKeepsItsKey(t *testing.T) {
	parallel(t, 5*time.Second)
	h := newSite(t, node.Options{Args: []string{"--broadcast.grace=0s"}})
	v, in := h.createLive("Rejected", nil)
	var studio struct{ RTMPURLs []string }
	if h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+v.UUID, nil, &studio); !slices.Equal(studio.RTMPURLs, []string{h.node.Server()}) {
		t.Errorf("RTMP listens on loopback, but the studio lists %q", studio.RTMPURLs)
	}

	adpcm := encoder.Publisher{URL: in.address(), Source: h.tinyClip("-c:a adpcm_swf -ar 44100").Loop()}
	if adpcm.Run(waitContext(t)) == nil {
		t.Fatal("ADPCM was accepted")
	}
	h.waitFor("the session names the cause", func() bool {
		var sessions any
		h.mustCall(http.MethodGet, "/api/v1/videos/live/"+v.UUID+"/sessions", nil, &sessions)
		return strings.Contains(fmt.Sprint(sessions), "ADPCM")
	})
	h.awaitVideo(v.UUID, "waiting", func(v video) bool { return v.State.ID == waiting })
	h.awaitStudio(v.UUID, "waiting", "(ADPCM) is not supported. Set the encoder to AAC")

	h.publishInBackground(in, h.tinyClip("-pix_fmt yuv444p -g 10 -bf 3 -x264-params open-gop=1").Loop())
	h.awaitStudio(v.UUID, "live", "8-bit 4:4:4")
	h.awaitStudio(v.UUID, "live", "closed GOPs")

	v, in = h.createLive("Camera", nil)
	h.publishInBackground(in, h.tinyClip("-pix_fmt yuv422p10le").Loop())
	h.awaitStudio(v.UUID, "live", "10-bit 4:2:2")
}

//shoal:test studio
func TestStudioNamesExceededBitRate(t *testing.T) {
	parallel(t, 5*time.Second)
	h := newSite(t, node.Options{Args: []string{"--ingest.max-bit-rate=100000"}})
	v, in := h.createLive("Lossless", nil)
	p := encoder.Publisher{URL: in.address(), Source: h.tinyClip("-qp 1").Loop()}
	if p.Run(waitContext(t)) == nil {
		t.Fatal("the encoder was not disconnected")
	}
	h.awaitStudio(v.UUID, "interrupted", "bit/s, above the limit of 100 kbit/s. Lower")
}

// Browsers stop at the end of either track, so audio plays on only if the server fills the gap.
//
//shoal:test playback
func TestAudioPlaysWithoutVideoFrames(t *testing.T) {
	testenv.SoakOnly(t)
	parallelHeavy(t, time.Minute)
	h := newSite(t, node.Options{})
	for name, video := range map[string]string{
		"pause":  "-vf select='not(between(t,8,20))' -vsync vfr",
		"stills": "-vf fps=1/5 -g 1",
	} {
		t.Run(name, func(t *testing.T) {
			h := logInAsRoot(t, h.node)
			c, err := recipe{length: "40", rate: "25", gop: 50, size: "160x90", video: video}.encode()
			assert.NoError(t, err)
			v, in := h.createLive(name, nil)
			p := browser.StartLowCPU(t).Open(t, smallWindow)
			p.Goto(h.node.URL("/w/" + v.UUID))
			h.publishInBackground(in, c.Once())
			p.Wait(waitTimeout, videoElement+`?.currentTime > 24`)
			ranges := browser.Eval[[][2]float64](p, `((r) => Array.from(r, (_, i) => [r.start(i), r.end(i)]))(`+videoElement+`.played)`)
			var played float64
			for _, r := range ranges {
				played += max(0, min(20, r[1])-max(10, r[0]))
			}
			if played < 8 {
				t.Errorf("played %.1f s between 10 s and 20 s: %v", played, ranges)
			}
		})
	}
}

// Downloaders join segments without looking at discontinuities.
func TestTimelineContinuesAcrossReconnect(t *testing.T) {
	parallel(t, 5*time.Second)
	h := newSite(t, node.Options{Lives: []string{"main"}})
	for _, rate := range []string{"48k", "64k"} {
		p := encoder.Publisher{URL: h.node.PublishURL("main"), Source: h.tinyClip("-bf 3 -b:a " + rate).Once(), Abort: true}
		assert.NoError(t, p.Run(waitContext(t)))
		h.awaitStudio("main", "interrupted", "")
	}
	get := func(name string) []byte {
		body, err := h.node.AwaitFile(waitContext(t), "main", name)
		assert.NoError(t, err)
		return body
	}
	uris := regexp.MustCompile(`(?m)^[^#\n].*`)
	playlist := string(get(string(uris.Find(get("master.m3u8")))))
	var joined []byte
	for _, m := range regexp.MustCompile(`MAP:URI="(.*?)"`).FindAllStringSubmatch(playlist, -1) {
		init := get(m[1])
		if joined != nil && !bytes.Equal(init, joined) {
			t.Error("the init segment changed")
		}
		joined = init
	}
	for _, name := range uris.FindAllString(playlist, -1) {
		joined = append(joined, get(name)...)
	}
	path := filepath.Join(t.TempDir(), "joined.mp4")
	assert.NoError(t, os.WriteFile(path, joined, 0o600))
	var last float64
	for i, field := range strings.Fields(string(h.mediaTool("ffprobe", "-select_streams a -show_entries packet=pts_time -of csv=p=0", path))) {
		pts, err := strconv.ParseFloat(field, 64)
		if err != nil || i > 0 && (pts <= last || pts > last+0.06) {
			t.Errorf("audio jumps from %v to %s", last, field)
		}
		last = pts
	}
	if last < 2.5 {
		t.Errorf("audio ends at %v s, within the first connection", last)
	}
}
