//go:build linux

package acceptance

import (
	"bytes"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// sourceCase is one client of one ingest protocol.
type sourceCase struct {
	name  string
	soak  bool     // run only in the soak suite
	flags []string // for shoal serve, such as "--rtsp", "127.0.0.1:0"
	// encode holds ffmpeg's output options for the clip, and file its name. The defaults are H.264
	// and AAC in clip.flv.
	encode, file string
	audioOnly    bool
	// dropouts removes some of the clip's audio. The client must give each frame its own timestamp.
	dropouts bool
	// command returns the command line of a client that sends in.file in real time.
	command func(in sourceInput) []string
	// wrongKey matches the client's output after it has tried a wrong key.
	wrongKey string
	// noGoodbye is set if the protocol cannot tell a clean stop from a lost connection.
	noGoodbye bool
}

// sourceInput is what a user would copy from the studio.
type sourceInput struct {
	file   string
	key    string
	node   *node.Node
	studio studioReply
}

// field returns an advertised value, such as field("rtsp", "url"), with in.key as the stream key.
func (in sourceInput) field(protocol, name string) string {
	for _, e := range in.studio.Endpoints {
		for _, f := range e.Fields {
			if e.Protocol == protocol && f.Name == name {
				return strings.ReplaceAll(f.Value, in.studio.StreamKey, in.key)
			}
		}
	}
	return "the studio shows no " + name + " for " + protocol
}

// ffmpeg returns a command line that copies the clip to the given output in real time.
func (in sourceInput) ffmpeg(output ...string) []string {
	return append([]string{"ffmpeg", "-v", "error", "-nostdin", "-re", "-i", in.file, "-c", "copy"}, output...)
}

type studioReply struct {
	State, StreamKey, RTMPURL string
	Recording                 struct{ Seconds float64 }
	Endpoints                 []struct {
		Protocol string
		Fields   []struct{ Name, Value string }
	}
}

func (h *site) studioOf(uuid string) (s studioReply) {
	h.Helper()
	h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+uuid, nil, &s)
	return s
}

func TestSourceRTMP(t *testing.T) {
	testSources(t, sourceCase{
		name: "ffmpeg", dropouts: true, wrongKey: "invalid stream key",
		command: func(in sourceInput) []string { return in.ffmpeg("-f", "flv", in.studio.RTMPURL+"/"+in.key) },
	}, sourceCase{
		name: "GStreamer", soak: true, wrongKey: "(?i)denied",
		command: func(in sourceInput) []string {
			return strings.Fields("gst-launch-1.0 -e filesrc location=" + in.file + " ! flvdemux name=d" +
				" d.video ! queue ! h264parse ! m. d.audio ! queue ! aacparse ! m." +
				" flvmux name=m streamable=true ! rtmp2sink location=" + in.studio.RTMPURL + "/" + in.key)
		},
	})
}

// Some encoders send their AAC header only on their first connection.
func TestReconnectWithoutAudioHeader(t *testing.T) {
	parallel(t, 6*time.Second)
	h := newSite(t, node.Options{})
	v, w := h.createLive("No header", nil)
	source, err := encoder.LoadFLV(bytes.NewReader(clips.Pulses{Seconds: 3}.Bytes(t)))
	assert.NoError(t, err)
	first := encoder.Publisher{URL: w.address(), Source: encoder.Apply(source.Once(), encoder.Until(time.Second)), Abort: true}
	assert.NoError(t, first.Run(t.Context()))
	h.waitFor("the stream is interrupted", func() bool { return h.studioOf(v.UUID).State == "interrupted" })

	packets := slices.DeleteFunc(slices.Collect(source.Once()), func(p encoder.Packet) bool { return p.Type == encoder.Audio && p.IsHeader() })
	second := encoder.Publisher{URL: w.address(), Source: slices.Values(packets)}
	assert.NoError(t, second.Run(t.Context()))
	v, _ = h.awaitVideo(v.UUID, "a replay", func(v video) bool { return isReplay(v) && len(v.StreamingPlaylists[0].Files) > 0 })
	checkPulses(t, v.StreamingPlaylists[0].Files[0].Download, false, 3, 1)
}

// testSources has each client try a wrong key, publish, lose its connection, reconnect and stop.
// The result must be one replay that holds both parts, with audio and video in sync.
func testSources(t *testing.T, cases ...sourceCase) {
	parallel(t, 15*time.Second)
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			if c.soak {
				testenv.SoakOnly(t)
			}
			c.run(t)
		})
	}
}

func (c sourceCase) run(t *testing.T) {
	const partSeconds = 4
	h := newSite(t, node.Options{Args: c.flags})
	v, _ := h.createLive(c.name, nil)
	pulses := clips.Pulses{Seconds: 60, AudioOnly: c.audioOnly, Encode: c.encode, Name: c.file}
	if c.dropouts {
		pulses.Dropout = 100 * time.Millisecond
	}
	in := sourceInput{file: pulses.File(t), node: h.node, studio: h.studioOf(v.UUID)}
	send := func(key string) *program {
		in.key = key
		args := c.command(in)
		p, err := startProcess(t, nil, testenv.Program(t, args[0]), args[1:]...)
		assert.NoError(t, err)
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("%q printed:\n%s", args, p.output())
			}
		})
		return p
	}
	awaitState := func(state string) (s studioReply) {
		h.waitFor("the stream is "+state, func() bool { s = h.studioOf(v.UUID); return s.State == state })
		return s
	}
	awaitRecorded := func(seconds float64) {
		h.waitFor("the recording grows", func() bool { return h.studioOf(v.UUID).Recording.Seconds >= seconds })
	}

	p := send("wrong-key-0123456789")
	h.waitFor("the client reports the wrong key", func() bool {
		return regexp.MustCompile(c.wrongKey).MatchString(p.output())
	})
	p.signal(syscall.SIGKILL)
	awaitState("waiting")

	p = send(in.studio.StreamKey)
	awaitRecorded(partSeconds)
	p.signal(syscall.SIGKILL)
	recorded := awaitState("interrupted").Recording.Seconds

	p = send(in.studio.StreamKey)
	awaitRecorded(recorded + partSeconds)
	h.stopEncoder(p)
	if c.noGoodbye {
		h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	}
	v, _ = h.awaitVideo(v.UUID, "a replay", func(v video) bool { return isReplay(v) && len(v.StreamingPlaylists[0].Files) > 0 })
	checkPulses(t, v.StreamingPlaylists[0].Files[0].Download, c.audioOnly, 2*partSeconds-2, 1)
	if strings.Contains(h.node.Log(), in.studio.StreamKey) {
		t.Error("the log contains the stream key")
	}
}

// pulseClip writes a minute of black video and silence, with a flash and a beep in every second.
func pulseClip(t *testing.T, name, encode string, audioOnly bool) string {
	t.Helper()
	return clips.Pulses{Seconds: 60, AudioOnly: audioOnly, Encode: encode, Name: name}.File(t)
}

// checkPulses decodes a recording of pulseClip, with its audio frames back to back. It must have at
// least want pulses, a second apart except at the given number of cuts, and each flash must be
// within 50 ms of its beep.
func checkPulses(t *testing.T, url string, audioOnly bool, want, cuts int) {
	t.Helper()
	p, err := mediacheck.DecodePulses(waitContext(t), url)
	assert.NoError(t, err)
	checkRhythm := func(pulses []time.Duration) {
		var seconds []float64
		for _, at := range pulses {
			seconds = append(seconds, at.Seconds())
		}
		if len(pulses) < want || countCuts(seconds) > cuts {
			t.Fatalf("pulses at %v: want at least %d, a second apart except at %d cuts", pulses, want, cuts)
		}
	}
	checkRhythm(p.Beeps)
	if audioOnly {
		return
	}
	checkRhythm(p.Flashes)
	// A cut or the end can fall between a flash and its beep, which leaves one without the other.
	if err := p.CheckSync(50*time.Millisecond, want-cuts-1, cuts+1); err != nil {
		t.Error(err)
	}
	t.Logf("audio follows video by %v", p.Offsets())
}

// countCuts counts the places where pulses are not a second apart. A cut can remove the B-frames
// that start a flash. That flash then appears up to 0.2 s late, which is part of the same cut.
func countCuts(pulses []float64) (cuts int) {
	afterLatePulse := false
	for i := 1; i < len(pulses); i++ {
		delay := pulses[i] - pulses[i-1] - 1
		isCut := math.Abs(delay) > 0.05 && !afterLatePulse
		if isCut {
			cuts++
		}
		afterLatePulse = isCut && delay > 0 && delay <= 0.2
	}
	return cuts
}

func TestCountCuts(t *testing.T) {
	for _, tt := range []struct {
		pulses []float64
		want   int
	}{
		{[]float64{0.6, 1.6, 2.6}, 0},
		{[]float64{0.6, 1.72, 2.72}, 1},
		{[]float64{3.6, 4.72, 5.366, 6.366}, 1}, // three B-frames lost at the cut
		{[]float64{3.6, 5, 5.6, 6.6}, 2},
		{[]float64{0.6, 1.72, 2.72, 3.3}, 2},
	} {
		if got := countCuts(tt.pulses); got != tt.want {
			t.Errorf("countCuts(%v) = %d, want %d", tt.pulses, got, tt.want)
		}
	}
}
