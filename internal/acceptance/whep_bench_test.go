//go:build linux

//shoal:test playback

package acceptance

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/proc"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
	"shoal/internal/testkit/whepclient"
)

var whepDuration = flag.Duration("whep", 30*time.Second, "how long each WHEP benchmark measures")

// watchAudioLag records, in ms, how far audio playout is behind video according to the browser.
const watchAudioLag = `{
	window.audioLags = [];
	const getStats = RTCPeerConnection.prototype.getStats;
	RTCPeerConnection.prototype.getStats = async function () {
		const report = await getStats.call(this), at = {};
		report.forEach(s => { if (s.type === 'inbound-rtp') at[s.kind] = s.estimatedPlayoutTimestamp; });
		if (at.video && at.audio) audioLags.push(at.video - at.audio);
		return report;
	};
}`

// TestWHEPPainted measures from sending a frame over RTMP to Chromium painting it.
//
//shoal:test delivery
func TestWHEPPainted(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	const settle = 50 * time.Second // the buffer shrinks, and the browser synchronizes audio and video gradually
	numbered := paint.Clip(t, *whepDuration+settle+15*time.Second, paintedFrameRate, 2*paintedFrameRate)
	b := browser.Start(t, browser.WithoutMDNS)
	for name, clip := range map[string]*encoder.Clip{"with audio": numbered, "video only": numbered.Only(encoder.Video)} {
		t.Run(name, func(t *testing.T) {
			h, sent := newSite(t, whepOptions()), &sendTimes{at: map[int]time.Time{}}
			runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip.Loop(), Sent: sent.record})
			p := b.Open(t, smallWindow)
			openWHEP(t, p, h.node.URL("/w/stage"))
			h.sleep(settle)
			paint.Watch(p)
			p.Do(watchAudioLag)
			h.sleep(*whepDuration)
			delays := sent.latencies(paint.Read(p))
			if len(delays) == 0 || !browser.Eval[bool](p, `!!(`+playsWHEP+`)`) {
				t.Fatal("WHEP playback stopped")
			}
			t.Logf("%d frames painted, p95 %v", len(delays), ms(paint.Percentile(delays, 95)))
			if clip.Has(encoder.Audio) {
				lag := time.Duration(browser.Eval[float64](p, `audioLags.sort((a, b) => a - b)[audioLags.length >> 1]`)) * time.Millisecond
				testenv.Within(t, "the offset between audio and video (median)", lag.Abs(), 60*time.Millisecond)
			}
			testenv.Within(t, "sent to painted (median)", paint.Percentile(delays, 50), 200*time.Millisecond)
		})
	}
}

// TestWHEPCost serves 50 viewers of 2 Mbit/s. MediaMTX cannot convert AAC, so the comparison uses
// video alone.
//
//shoal:test delivery
func TestWHEPCost(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	clip := whepCostClip(t)
	var ours float64
	for _, audio := range []bool{true, false} {
		t.Run(fmt.Sprint("Shoal audio=", audio), func(t *testing.T) {
			o := whepOptions("--whep.max-connections", "50")
			o.Replay = false
			n := node.Start(t, o)
			time.Sleep(5 * time.Second)
			idle := anonMemory(t, n.PID())
			t.Logf("idle RssAnon %.1f MB", idle/1e6)
			runPublisher(t, &encoder.Publisher{URL: n.PublishURL("stage"), Source: clip.Loop()})
			cpu, memory := measureWHEP(t, n.PID(), n.URL("/whep/"+n.ID("stage")), audio)
			if ours = cpu; idle > 25e6 || memory > 1.5 {
				t.Error("want at most 25 MB when idle and 1.5 MiB per viewer")
			}
		})
	}
	t.Run("MediaMTX", func(t *testing.T) {
		m := startMediaMTX(t, "publisher")
		runPublisher(t, &encoder.Publisher{URL: "rtmp://" + m.rtmp + "/live/stage", Source: clip.Loop()})
		if theirs, _ := measureWHEP(t, m.pid, "http://"+m.http+"/live/stage/whep", false); ours > theirs {
			t.Errorf("Shoal uses %.1f %% of a core, MediaMTX %.1f %%", ours, theirs)
		}
	})
}

// whepCostClip returns 720p at 2 Mbit/s, with AAC.
func whepCostClip(t *testing.T) *encoder.Clip {
	flv, err := exec.CommandContext(t.Context(), testenv.Program(t, "ffmpeg"), strings.Fields("-v error -f lavfi -i testsrc2=s=1280x720:r=30 "+
		"-f lavfi -i sine=r=48000 -t 4 -c:v libx264 -preset ultrafast -g 60 -b:v 2M -maxrate 2M -bufsize 1M -c:a aac -ac 2 -f flv -")...).Output()
	assert.NoError(t, err)
	clip, err := encoder.LoadFLV(bytes.NewReader(flv))
	assert.NoError(t, err)
	return clip
}

func anonMemory(t *testing.T, pid int) float64 {
	m, err := proc.ReadMemory(pid)
	assert.NoError(t, err)
	return float64(m.Anon)
}

// measureWHEP returns the percentage of a core, including child processes, and MiB per viewer.
func measureWHEP(t *testing.T, pid int, url string, audio bool) (cpu, memory float64) {
	const viewers = 50
	before := anonMemory(t, pid) // the stream has only just started, so its memory counts too
	time.Sleep(4 * time.Second)
	var clients []*whepclient.Client
	for range viewers {
		c, err := whepclient.Dial(t.Context(), url, whepclient.Options{NoAudio: !audio, Discard: true})
		assert.NoError(t, err)
		defer c.Close()
		clients = append(clients, c)
	}
	time.Sleep(3 * time.Second)
	for _, c := range clients {
		c.Video.Bytes.Store(0)
	}
	sampler := proc.Start(pid)
	time.Sleep(*whepDuration)
	cpu, memory = 100*sampler.Stop().Cores(), (anonMemory(t, pid)-before)/viewers/(1<<20)
	slowest := clients[0].Video.Bytes.Load()
	for _, c := range clients {
		slowest = min(slowest, c.Video.Bytes.Load())
	}
	mbits := float64(slowest) * 8 / whepDuration.Seconds() / 1e6
	t.Logf("%.1f %% of a core, %.2f MiB per viewer, %.2f Mbit/s to the slowest viewer", cpu, memory, mbits)
	if mbits < 1.8 {
		t.Error("a viewer did not receive the whole stream")
	}
	return cpu, memory
}

type mediaMTX struct {
	*foreign.Program
	pid              int
	rtmp, rtsp, http string
}

// startMediaMTX serves the path live/stage from a source, on loopback only.
func startMediaMTX(t *testing.T, source string) mediaMTX {
	program, err := exec.LookPath("mediamtx")
	if err != nil {
		t.Skip("mediamtx is not in PATH")
	}
	m, config := mediaMTX{rtmp: foreign.FreeAddress(t), rtsp: foreign.FreeAddress(t), http: foreign.FreeAddress(t)}, filepath.Join(t.TempDir(), "mediamtx.yml")
	err = os.WriteFile(config, fmt.Appendf(nil, `hls: false
srt: false
rtmpAddress: %s
rtspAddress: %s
rtspTransports: [tcp]
webrtcAddress: %s
webrtcLocalUDPAddress: %[3]s
webrtcIPsFromInterfacesList: [lo]
paths:
  live/stage:
    source: %s
`, m.rtmp, m.rtsp, m.http, source), 0o600)
	assert.NoError(t, err)
	cmd := exec.Command(program, config)
	m.Program = foreign.Start(t, cmd, foreign.ListeningProbe(m.http), waitTimeout)
	m.pid = cmd.Process.Pid
	return m
}

// TestWHEPMediaMTX has MediaMTX pull a stream over WHEP, and decodes both tracks from its RTSP output.
func TestWHEPMediaMTX(t *testing.T) {
	testenv.SoakOnly(t)
	h := newSite(t, whepOptions())
	id := h.node.ID("stage")
	runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip(t, "25 small").Loop()})
	h.awaitPlayable(id)
	m := startMediaMTX(t, "whep://"+h.node.HTTP+"/whep/"+id)
	defer func() { t.Log(m.Log()) }()
	h.waitFor("MediaMTX has both tracks", func() bool { return strings.Contains(m.Log(), "2 tracks") })
	awaitDelivery(h, id, 0, 1)
	out, err := exec.CommandContext(waitContext(t), "ffmpeg", "-v", "error", "-rtsp_transport", "tcp", "-i", "rtsp://"+m.rtsp+"/live/stage",
		"-t", "5", "-map", "0:v", "-map", "0:a", "-f", "framecrc", "-").Output()
	if video, audio := bytes.Count(out, []byte("\n0,")), bytes.Count(out, []byte("\n1,")); err != nil || video < 2*paintedFrameRate || audio < 200 {
		t.Errorf("decoded %d video and %d audio frames: %v", video, audio, err)
	}
}
