//go:build linux

//shoal:test playback

package acceptance

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

var pulseFiles = flag.String("pulse-files", "", "further FLV files with flashes and beeps for TestLipSync, separated by spaces")

const lipSyncLimit = 100 * time.Millisecond

// pulseProbe notes where on the player's clock each flash is painted and each beep is played. It
// reads the pixels and the samples, because the timestamps look right even when the audio is not.
const pulseProbe = `{
	const video = document.querySelector("video");
	// A new source starts its clock again.
	let base = 0;
	video.addEventListener("emptied", () => base += 1e4);

	const audio = new AudioContext();
	const analyser = new AnalyserNode(audio, { fftSize: 32768 });
	audio.createMediaElementSource(video).connect(analyser).connect(audio.destination);
	const samples = new Float32Array(analyser.fftSize);
	const beeps = [], unheard = [];
	let heardUntil = -Infinity;
	setInterval(() => {
		const now = base + video.currentTime;
		if (now - heardUntil > 0.45) unheard.push([heardUntil, now]);
		heardUntil = now;
		analyser.getFloatTimeDomainData(samples);
		const start = samples.findIndex((sample) => sample > 0.1);
		if (start < audio.sampleRate / 10) return; // silence, or the rest of an earlier beep
		const at = now - (samples.length - start) / audio.sampleRate * video.playbackRate;
		if (at - (beeps.at(-1) ?? -Infinity) > 0.3) beeps.push(at);
	}, 80);

	const pen = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
	const starts = [];
	let lastDark = -Infinity, lastBright = -Infinity;
	video.requestVideoFrameCallback(function painted(_, { mediaTime }) {
		video.requestVideoFrameCallback(painted);
		const at = base + mediaTime;
		pen.drawImage(video, 0, 0, 1, 1);
		if (pen.getImageData(0, 0, 1, 1).data.some((value) => value < 200)) {
			lastDark = at;
			return;
		}
		if (at - lastBright > 0.3) starts.push({ earliest: Math.max(lastDark + 0.04, at - 0.16), latest: at });
		lastBright = at;
	});

	// If a busy browser has skipped frames, a flash's start is known only within a range. The time
	// nearest to a beep counts then. Flashes do not count while the probe could not listen.
	const locate = ({ earliest, latest }) => {
		const beep = beeps.find((at) => at > earliest - 0.4) ?? latest;
		return Math.min(Math.max(beep, earliest), latest);
	};
	const wasHeard = (at) => at < heardUntil - 0.2 && unheard.every(([from, to]) => at < from - 0.2 || at > to + 0.2);
	window.pulses = {
		beeps,
		get flashes() { return starts.map(locate).filter(wasHeard); },
		forgetFlashes() { starts.length = 0; },
	};
}`

// syncViewer is a watch page with pulseProbe.
type syncViewer struct {
	*browser.Page
	t         *testing.T
	name      string
	transport string // as the player's statistics name it; empty for a replay
}

// watchLive opens a stream over WebSocket and over LL-HLS.
func (h *site) watchLive(b *browser.Browser, uuid string) (viewers []syncViewer) {
	h.awaitPlayable(uuid)
	for _, transport := range []string{"WebSocket", "HLS"} {
		p := b.Open(h.T, smallWindow)
		openOver(h.T, p, h.node.URL("/w/"+uuid+"?transport="+strings.ToLower(transport)), transport)
		p.Do(pulseProbe)
		viewers = append(viewers, syncViewer{Page: p, t: h.T, name: transport, transport: transport})
	}
	return viewers
}

// checkReplaySync plays the first seconds of a stream's replay.
func (h *site) checkReplaySync(b *browser.Browser, uuid string, seconds, cuts int) {
	h.awaitVideo(uuid, "a replay", isReplay)
	p := b.Open(h.T, smallWindow)
	p.Goto(h.node.URL("/w/" + uuid))
	p.Wait(waitTimeout, playsAnything)
	p.Do(pulseProbe)
	length := time.Duration(seconds) * time.Second
	p.Wait(length+waitTimeout, fmt.Sprintf(`((v) => v.ended || v.currentTime > %d)(document.querySelector("video"))`, seconds))
	syncViewer{Page: p, t: h.T, name: "replay"}.check(seconds, cuts)
}

// check judges what a viewer has played in the given time, and leaves the page. Each cut can
// separate a flash from its beep. So can the start, the end, and a stall on a busy machine.
func (v syncViewer) check(seconds, cuts int) {
	v.t.Helper()
	want := seconds / 3
	v.Wait(waitTimeout, fmt.Sprintf(`pulses.flashes.length >= %d || document.querySelector("video").ended`, want))
	read := func(name string) (times []time.Duration) {
		for _, at := range browser.Eval[[]float64](v.Page, "pulses."+name) {
			times = append(times, time.Duration(at*float64(time.Second)))
		}
		return times
	}
	p := mediacheck.Pulses{Flashes: read("flashes"), Beeps: read("beeps")}
	v.t.Logf("%s: audio follows video by %v", v.name, p.Offsets())
	if err := p.CheckSync(lipSyncLimit, (want+1)/2, cuts+2+len(p.Flashes)/20); err != nil {
		v.t.Errorf("%s: %v", v.name, err)
	}
	if v.transport != "" && !browser.Eval[bool](v.Page, playsOver(v.transport)) {
		v.t.Errorf("the player has left %s", v.transport)
	}
	v.Goto("about:blank")
}

func (h *site) publishFile(file string, w ingestEndpoint) *program {
	return runProgram(h.T, "ffmpeg", "-v error -nostdin -re -i "+file+" -c copy -f flv", w.address())
}

// TestLipSync sends faulty audio by RTMP, and watches it in Chromium, live and as a replay.
func TestLipSync(t *testing.T) {
	parallelHeavy(t, 30*time.Second)
	seconds := testenv.Scale(10, 60)
	inputs := map[string]clips.Pulses{"dropouts and a slow clock": {Dropout: 150 * time.Millisecond, SlowPPM: 10_000}}
	if testenv.Soak() {
		inputs = map[string]clips.Pulses{
			"dropouts":   {Dropout: 100 * time.Millisecond},
			"slow clock": {SlowPPM: 10_000},
			"fast clock": {SlowPPM: -10_000},
		}
	}
	files := map[string]string{}
	for name, clip := range inputs {
		clip.Seconds = seconds + 60 // the pages may be slow to start
		files[name] = clip.File(t)
	}
	for file := range strings.FieldsSeq(*pulseFiles) {
		files[filepath.Base(file)] = file
	}
	n, b := node.Start(t, moqOptions()), browser.Shared(t)
	for name, file := range files {
		t.Run(name, func(t *testing.T) {
			h := logInAsRoot(t, n)
			v, w := h.createLive(name, nil)
			encoder := h.publishFile(file, w)
			viewers := h.watchLive(b, v.UUID)
			h.sleep(time.Duration(seconds) * time.Second)
			for _, viewer := range viewers {
				viewer.check(seconds, 0)
			}
			h.stopEncoder(encoder)
			h.checkReplaySync(b, v.UUID, seconds, 0)
		})
	}
}

// TestLipSyncAfterReconnects checks that the joins between runs do not add up to an error.
func TestLipSyncAfterReconnects(t *testing.T) {
	testenv.SoakOnly(t)
	const reconnects, seconds = 30, 12
	h, b := newSite(t, moqOptions()), browser.Shared(t)
	v, w := h.createLive("Reconnects", nil)
	file := pulseClip(t, "", "", false)
	encoder := h.publishFile(file, w)
	viewers := h.watchLive(b, v.UUID)
	recorded := func() float64 { return h.studioOf(v.UUID).Recording.Seconds }
	for i := range reconnects {
		encoder.signal(syscall.SIGKILL)
		h.waitFor("the stream is interrupted", func() bool { return h.studioOf(v.UUID).State == "interrupted" })
		if i%3 == 0 {
			// The player gives up WebSocket after 2 s of stalls, unless a long outage explains them.
			h.sleep(4 * time.Second)
		}
		encoder = h.publishFile(file, w)
		h.waitFor("the stream continues", func() bool { return h.studioOf(v.UUID).State != "interrupted" })
		h.sleep(2*time.Second + time.Duration(i)*13*time.Millisecond) // so that the runs end differently
	}
	// Only the last run is judged, where all the errors have added up.
	h.sleep(3 * time.Second)
	lastRun := recorded()
	for _, viewer := range viewers {
		viewer.Do(`pulses.forgetFlashes()`)
	}
	h.sleep(seconds * time.Second)
	for _, viewer := range viewers {
		viewer.check(seconds, 0)
	}
	h.stopEncoder(encoder)
	h.checkReplaySync(b, v.UUID, int(lastRun)+seconds, reconnects/4)
}

// TestLipSyncWithLoss sends from a browser by WHIP, and loses 4% of the packets.
func TestLipSyncWithLoss(t *testing.T) {
	testenv.SoakOnly(t)
	const seconds = 60
	h, b := newSite(t, moqOptions("--webrtc", "127.0.0.1:0")), browser.Shared(t)
	firewall := newICEFirewall(t, h.node)
	firewall.blockTCP.Store(true)
	firewall.dropEveryToNode.Store(25)
	p := h.openBrowserPanel(startCaptureBrowser(t, 15), browser.Emulation{}, firewall.url, nil)
	p.Do(pulsingCamera)
	p.Click("#browser-start")
	viewers := h.watchLive(b, p.stream.UUID)
	h.sleep(seconds * time.Second)
	for _, viewer := range viewers {
		viewer.check(seconds, 0)
	}
	p.Do(`pc.getStats().then((all) => all.forEach((s) => {
		if (s.type === "remote-inbound-rtp" && s.kind === "audio") window.lostAudio = s.packetsLost;
	}))`)
	p.Wait(waitTimeout, fmt.Sprint("window.lostAudio > ", seconds)) // 4% are two packets a second
	t.Logf("%d audio packets were lost", browser.Eval[int](p.Page, "lostAudio"))
	p.finish(`^h264,.*\nopus,`)
	h.checkReplaySync(b, p.stream.UUID, seconds, 0)
}
