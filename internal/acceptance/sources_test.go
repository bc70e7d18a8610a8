//go:build linux

package acceptance

import (
	"cmp"
	"math"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/clips"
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
		name: "ffmpeg", wrongKey: "invalid stream key",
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
	in := sourceInput{file: pulseClip(t, c.file, c.encode, c.audioOnly), node: h.node, studio: h.studioOf(v.UUID)}
	send := func(key string) *program {
		in.key = key
		args := c.command(in)
		p, err := startProcess(t, nil, testenv.Program(t, args[0]), args[1:]...)
		fatalIf(t, err)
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
	const pulse = "'between(mod(t,1),0.519,0.719)'"
	args := "-f lavfi -i sine=1000:r=48000:samples_per_frame=240,volume=4*" + pulse + ":eval=frame "
	if !audioOnly {
		args += "-f lavfi -i color=black:160x90:r=25,negate=enable=" + pulse + " -g 25 -pix_fmt yuv420p "
	}
	args += cmp.Or(encode, "-c:v libx264 -preset ultrafast -c:a aac -aac_coder fast -b:a 48k")
	return clips.File(t, args+" -t 60 "+cmp.Or(name, "clip.flv"))
}

var (
	beepStart   = regexp.MustCompile(`silence_end: ([\d.]+)`)
	flashStart  = regexp.MustCompile(`black_end:([\d.]+)`)
	decodeError = regexp.MustCompile(`\[(error|fatal)\].*`)
)

// checkPulses decodes a recording of pulseClip. It must have at least want pulses, a second apart
// except at the given number of cuts, and each flash must be within 50 ms of its beep.
func checkPulses(t *testing.T, url string, audioOnly bool, want, cuts int) {
	t.Helper()
	args := []string{"-v", "level+info", "-nostats", "-copyts", "-i", url, "-af", "silencedetect=n=-25dB:d=0.1"}
	if !audioOnly {
		args = append(args, "-vf", "blackdetect=d=0.1", "-enc_time_base:v", "-1") // frames that pad a cut are one tick apart
	}
	out, err := exec.CommandContext(waitContext(t), "ffmpeg", append(args, "-f", "null", "-")...).CombinedOutput()
	if err != nil || decodeError.Match(out) {
		t.Fatalf("decode %s: %v\n%s", url, err, out)
	}
	times := func(re *regexp.Regexp) (all []float64) {
		for _, m := range re.FindAllSubmatch(out, -1) {
			at, _ := strconv.ParseFloat(string(m[1]), 64)
			all = append(all, at)
		}
		all = all[:max(0, len(all)-1)] // the filters also report the end of the file
		if len(all) < want || countCuts(all) > cuts {
			t.Fatalf("pulses at %v: want at least %d, a second apart except at %d cuts\n%s", all, want, cuts, out)
		}
		return all
	}
	beeps := times(beepStart)
	if audioOnly {
		return
	}
	flashes := times(flashStart)
	// A cut or the end can fall between a flash and its beep, which leaves one without the other.
	var offsets []float64
	for _, flash := range flashes {
		if i := slices.IndexFunc(beeps, func(beep float64) bool { return math.Abs(beep-flash) <= 0.05 }); i >= 0 {
			offsets = append(offsets, math.Round((beeps[i]-flash)*1000))
		}
	}
	if len(offsets) < len(flashes)-cuts-1 {
		t.Errorf("audio and video differ by more than 50 ms: flashes at %v, beeps at %v", flashes, beeps)
	}
	t.Logf("audio follows video by %v ms", offsets)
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
