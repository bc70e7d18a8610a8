//go:build linux

//shoal:test delivery

package acceptance

import (
	"iter"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/proc"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/testenv"
	"shoal/internal/testkit/whepclient"
)

// recordClicks defines a function that notes when each click of a track begins, in Unix ms. A
// microphone's buffer is delivered after it was captured, and a receiver's before it is played.
const recordClicks = `{
	const addTransceiver = RTCPeerConnection.prototype.addTransceiver;
	RTCPeerConnection.prototype.addTransceiver = function (...args) {
		window.pc = this;
		return window.transceiver = addTransceiver.apply(this, args);
	};
	window.clicks = [];
	window.recordClicks = async (track, captured) => {
		for await (const data of new MediaStreamTrackProcessor({ track }).readable) {
			const now = Date.now(), samples = new Float32Array(data.numberOfFrames);
			data.copyTo(samples, { planeIndex: 0, format: "f32-planar" });
			const at = samples.findIndex((s) => Math.abs(s) > 0.25);
			if (at >= 0 && !(now - clicks.at(-1) < 300)) clicks.push(now + 1000 * (at - (captured ? samples.length : 0)) / data.sampleRate);
			data.close();
		}
	};
}`

// startInterpreted starts a stream with a language, and returns its UUID and the interpreter's key.
func startInterpreted(t *testing.T) (h *site, uuid, key string) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	h = newSite(t, whepOptions())
	uuid, key = h.publishInterpreted()
	return h, uuid, key
}

func (h *site) publishInterpreted() (uuid, key string) {
	uuid = h.node.ID("stage")
	runPublisher(h.T, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip(h.T, "25 small").Loop()})
	h.awaitPlayable(uuid)
	return uuid, h.setLanguage(uuid, "fr")
}

// clickPeriod is not a multiple of a packet's duration.
const clickPeriod = 1007 * time.Millisecond

// TestLanguageLatency measures from the microphone on the interpreter's page to the audio output of
// a listener's page, first alone and then in a crowd.
func TestLanguageLatency(t *testing.T) {
	h, uuid, key := startInterpreted(t)
	// The noise keeps the jitter buffer from taking the time between clicks for a pause in speech.
	b := browser.Start(t, microphoneFlags(t, "0.7*lt(t,0.03)*sin(2*PI*1000*t)+0.04*(random(0)-0.5)", clickPeriod.Seconds())...)
	interpreter, guest := b.Open(t, smallWindow), b.Open(t, smallWindow)
	interpreter.AddInitScript(recordClicks)
	guest.AddInitScript(recordClicks)
	startInterpreting(interpreter, h.node.URL("/interpret#"+key))
	guest.Goto(h.node.URL("/hall/" + uuid))
	clickShown(guest, "#channels [value=fr]")
	awaitVisibleText(guest, "#status", "listening live")
	guest.Do(`void recordClicks(transceiver.receiver.track, false)`)
	interpreter.Do(`void recordClicks(transceiver.sender.track, true)`)
	alone := measureVoice(h, interpreter, guest)
	testenv.Within(t, "microphone to listener (median)", alone, 150*time.Millisecond)

	dialCrowd(h, h.node.URL(h.awaitInterpreter(uuid, "").WHEPURL), listenerCrowd, whepclient.Options{NoVideo: true, Discard: true})
	h.sleep(5 * time.Second) // the jitter buffer adapts
	testenv.Within(t, "the latency added in a crowd", measureVoice(h, interpreter, guest)-alone, 40*time.Millisecond)
}

// audioStats holds a receiver's counters. Delays are sums over all samples, in ms.
type audioStats struct {
	OutputDelay, Played, BufferDelay, Emitted, Concealed, Samples, Bytes, Packets, Lost float64
}

func readAudioStats(guest *browser.Page) audioStats {
	return browser.Eval[audioStats](guest, `pc.getStats().then((report) => {
		const [out, rtp] = ["media-playout", "inbound-rtp"].map((type) => [...report.values()].find((s) => s.type === type));
		return {
			OutputDelay: 1000 * out.totalPlayoutDelay, Played: out.totalSamplesCount,
			BufferDelay: 1000 * rtp.jitterBufferDelay, Emitted: rtp.jitterBufferEmittedCount,
			Concealed: rtp.concealedSamples, Samples: rtp.totalSamplesReceived,
			Bytes: rtp.bytesReceived, Packets: rtp.packetsReceived, Lost: rtp.packetsLost + rtp.packetsDiscarded,
		};
	})`)
}

// measureVoice returns the median latency of the interpreter's clicks, all of which must be heard.
func measureVoice(h *site, interpreter, guest *browser.Page) time.Duration {
	before := readAudioStats(guest)
	interpreter.Do(`clicks = clicks.slice(-1)`) // recordClicks compares with the last one
	h.sleep(*whepDuration)
	sent := browser.Eval[[]float64](interpreter, `clicks.slice(1)`)
	h.sleep(clickPeriod)
	heard, after := browser.Eval[[]float64](guest, `clicks`), readAudioStats(guest)
	output := (after.OutputDelay - before.OutputDelay) / (after.Played - before.Played)
	var delays []time.Duration
	for _, at := range sent {
		if i, _ := slices.BinarySearch(heard, at); i < len(heard) && heard[i]-at < float64(clickPeriod.Milliseconds()) {
			delays = append(delays, time.Duration(heard[i]-at+output)*time.Millisecond)
		}
	}
	h.Logf("heard %d of %d clicks after %v; output buffer %.0f ms, jitter buffer %.0f ms, %.2f %% concealed, %.0f bytes per packet",
		len(delays), len(sent), delays, output, (after.BufferDelay-before.BufferDelay)/(after.Emitted-before.Emitted),
		100*(after.Concealed-before.Concealed)/(after.Samples-before.Samples), (after.Bytes-before.Bytes)/(after.Packets-before.Packets))
	if len(delays) < len(sent) || len(sent) < int(*whepDuration/clickPeriod)-2 {
		h.Fatal("clicks are missing")
	}
	if lost := after.Lost - before.Lost; lost > 0 {
		h.Errorf("%.0f packets were lost or discarded", lost)
	}
	slices.Sort(delays)
	h.Logf("median %v, p95 %v", paint.Percentile(delays, 50), paint.Percentile(delays, 95))
	return paint.Percentile(delays, 50)
}

// speechPacketSize is the size of 20 ms at the bit rate of the interpreter's page.
const speechPacketSize = 100

// speechSource loops Opus packets of speechPacketSize, and counts them.
func speechSource(t *testing.T, sent *atomic.Int64) iter.Seq[encoder.Packet] {
	data, err := exec.CommandContext(t.Context(), testenv.Program(t, "ffmpeg"),
		strings.Fields("-v error -f lavfi -i anoisesrc=d=2 -map 0:a -c:a libopus -b:a 40k -vbr off -f data -")...).Output()
	assert.NoError(t, err)
	headers := enhancedClip(t, "h265-opus").Only(encoder.Audio)
	return func(yield func(encoder.Packet) bool) {
		for p := range headers.Once() {
			if p.IsFrame() {
				break
			} else if !yield(p) {
				return
			}
		}
		for at := time.Duration(0); ; at += 20 * time.Millisecond {
			packet := data[int(sent.Add(1))*speechPacketSize%len(data):][:speechPacketSize]
			tag := encoder.Tag{Type: encoder.Audio, Time: at.Milliseconds(), Data: append([]byte("\x91Opus"), packet...)}
			if !yield(encoder.Packet{Tag: tag, Due: at}) {
				return
			}
		}
	}
}

// TestLanguageCost serves one language to 300 listeners. Shoal also carries and records the video.
func TestLanguageCost(t *testing.T) {
	h, uuid, key := startInterpreted(t)
	var sent atomic.Int64
	runPublisher(t, &encoder.Publisher{URL: h.node.Server() + "/" + key, Source: speechSource(t, &sent)})
	channel := h.awaitInterpreter(uuid, "")
	h.listenTo(channel).Close()
	m := startMediaMTX(t, "whep://"+h.node.HTTP+channel.WHEPURL)
	ours := measureHall(h, "Shoal", h.node.PID(), h.node.URL(channel.WHEPURL), &sent)
	h.waitFor("MediaMTX has the language", func() bool { return strings.Contains(m.Log(), "1 track") })
	if theirs := measureHall(h, "MediaMTX", m.pid, "http://"+m.http+"/live/stage/whep", &sent); ours > theirs {
		t.Errorf("Shoal uses %.1f %% of a core, MediaMTX %.1f %%", ours, theirs)
	}
}

// measureHall returns the percentage of a core that a server needs for 300 listeners.
func measureHall(h *site, server string, pid int, url string, sent *atomic.Int64) float64 {
	const samplesPerFrame = 960
	before := anonMemory(h.T, pid)
	clients := dialCrowd(h, url, 300, whepclient.Options{NoVideo: true, Discard: true})
	for _, c := range clients {
		defer c.Close()
	}
	h.sleep(2 * time.Second)
	for _, c := range clients {
		c.Audio.Samples.Store(0)
	}
	start, sampler := sent.Load(), proc.Start(pid)
	h.sleep(*whepDuration)
	cpu, want := 100*sampler.Stop().Cores(), sent.Load()-start
	fewest := want
	for _, c := range clients {
		fewest = min(fewest, c.Audio.Samples.Load()/samplesPerFrame)
	}
	h.Logf("%s: %.1f %% of a core, %.0f MB more memory; every listener got at least %d of %d frames",
		server, cpu, (anonMemory(h.T, pid)-before)/1e6, fewest, want)
	if fewest < want*99/100 {
		h.Errorf("%s lost packets", server)
	}
	return cpu
}
