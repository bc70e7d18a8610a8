package ladder

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"shoal/ingest"
	"shoal/ingest/normalize"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
)

var box = sandbox.New(slog.New(slog.DiscardHandler))

func newWorker(t testing.TB) *Worker {
	testenv.Program(t, "ffmpeg")
	w := NewWorker(box, ffmpeg.NewEncoders(box, slog.New(slog.DiscardHandler)))
	t.Cleanup(w.Close)
	return w
}

// newLadder returns a Ladder with peers that serve as given. A busy test machine fails no rung.
func newLadder(t testing.TB, peers map[string]func(string, net.Conn)) *Ladder {
	l := New(Options{
		Worker: newWorker(t),
		Peers: func() (names []string) {
			for name := range peers {
				names = append(names, name)
			}
			return names
		},
		Open: func(_ context.Context, node, _ string) (net.Conn, error) {
			client, server := net.Pipe()
			go peers[node]("", server)
			return client, nil
		},
	})
	l.limits.maxLag, l.limits.offerTimeout, l.limits.flushTimeout = time.Hour, time.Minute, time.Minute
	return l
}

// clip returns the packets of a video that ffmpeg makes with the given options.
func clip(t testing.TB, options string) (packets []ingest.Packet) {
	out := clips.Encode(t, "-f lavfi -i "+options+" -f mp4 -movflags delay_moov+default_base_moof+frag_keyframe -")
	var header fmp4.Init
	var parts fmp4.Parts
	assert.NoError(t, errors.Join(header.Unmarshal(bytes.NewReader(out)), parts.Unmarshal(out)))
	c, err := codec.FromSampleEntry(header.Tracks[0].Codec)
	assert.NoError(t, err)
	timescale := header.Tracks[0].TimeScale
	dts := 5000 * int64(timescale)
	packets = []ingest.Packet{{Kind: media.Video, Codec: c, Timescale: timescale, DTS: dts, PTS: dts}}
	for _, part := range parts {
		for _, s := range part.Tracks[0].Samples {
			packets = append(packets, ingest.Packet{
				Kind: media.Video, Timescale: timescale, DTS: dts, PTS: dts + int64(s.PTSOffset), Data: s.Payload,
			})
			dts += int64(s.Duration)
		}
	}
	return packets
}

// session is a normalizer with a tap, which records the presentation times of both.
type session struct {
	*Tap
	normalizer *normalize.Normalizer
	origin     time.Duration
	source     timeline
	rung       timeline
	codec      media.Codec // of the rung
}

// timeline has presentation times in milliseconds.
type timeline struct{ frames, keys []int64 }

func (l *timeline) add(pts int64, key bool) {
	if l.frames = append(l.frames, pts); key {
		l.keys = append(l.keys, pts)
	}
}

func newSession(l *Ladder) *session {
	s := &session{Tap: l.Tap("stream")}
	s.normalizer = normalize.New(s, normalize.Config{})
	s.normalizer.Announce(ingest.Announcement{Video: true})
	return s
}

func (s *session) Begin(b media.Begin) error {
	s.origin = b.Origin
	s.Tap.Begin(b)
	return nil
}

func (s *session) Unit(u media.Unit) error {
	s.source.add(s.origin.Milliseconds()+(u.PTS+45)/90, u.Independent())
	s.Tap.Unit(u)
	return nil
}

func (s *session) receive(p ingest.Packet) error {
	if p.Codec != nil {
		s.codec = p.Codec
	} else if !p.End {
		a, _ := s.codec.Access(p.Data)
		s.rung.add(p.PTS/90, a.Key)
	}
	return nil
}

func (s *session) send(t testing.TB, packets []ingest.Packet) {
	for _, p := range packets {
		assert.NoError(t, s.normalizer.Packet(p))
		s.Drain(s.receive)
	}
}

// job is one call of Ladder.Run.
type job struct {
	waiting chan struct{}
	running chan struct{}
	result  chan error
}

func (j job) Waiting() { j.waiting <- struct{}{} }
func (j job) Running() { j.running <- struct{}{} }

func startJob(t testing.TB, l *Ladder, size int) job {
	j := job{make(chan struct{}, 10), make(chan struct{}, 10), make(chan error, 1)}
	go func() { j.result <- l.Run(t.Context(), "stream", size, j) }()
	return j
}

func (j job) waitRunning(t testing.TB) {
	t.Helper()
	select {
	case <-j.running:
	case err := <-j.result:
		t.Fatal(err)
	}
}

const (
	irregularKeys = "testsrc2=s=160x90:r=25:d=4 -g 1000 -force_key_frames 0,1.08,2.4,3.6 "
	smallClip     = irregularKeys + "-c:v libx264 -preset ultrafast -bf 2"
)

func TestRungMatchesSource(t *testing.T) {
	t.Run("H.264", func(t *testing.T) { testRungMatchesSource(t, clip(t, smallClip)) })
	for name, options := range map[string]string{
		"H.264 with open GOPs": "-c:v libx264 -x264-params open-gop=1:scenecut=0",
		"H.265":                "-c:v libx265 -preset ultrafast -tag:v hvc1",
		"AV1":                  "-c:v libaom-av1 -usage realtime -cpu-used 8",
	} {
		t.Run(name, func(t *testing.T) {
			testenv.SoakOnly(t)
			testRungMatchesSource(t, clip(t, irregularKeys+options))
		})
	}
}

func testRungMatchesSource(t *testing.T, packets []ingest.Packet) {
	l := newLadder(t, nil)
	s, j := newSession(l), startJob(t, l, 54)
	s.send(t, packets[:30])
	j.waitRunning(t)
	s.send(t, packets[30:])
	s.Close(s.receive)

	slices.Sort(s.source.frames)
	if len(s.source.keys) != 4 || !slices.Equal(s.rung.keys, s.source.keys) || !slices.Equal(s.rung.frames, s.source.frames) {
		t.Errorf("rung:   %v\nsource: %v", s.rung, s.source)
	}
	if c := s.codec.(*codec.H264); c.DisplayWidth() != 96 || c.Height() != 54 {
		t.Errorf("the rung is %dx%d, want 96x54", c.DisplayWidth(), c.Height())
	}

	// The job outlives the session.
	s = newSession(l)
	s.send(t, packets[:30])
	j.waitRunning(t)
	s.Close(s.receive)
}

func TestPlacement(t *testing.T) {
	packets := clip(t, smallClip)
	idle := newWorker(t)
	l := newLadder(t, map[string]func(string, net.Conn){
		"idle": idle.Serve,
		"old":  func(_ string, c net.Conn) { _ = c.Close() },
	})
	idle.loadAverage, l.opts.Worker.loadAverage = func() float64 { return 0 }, func() float64 { return 8 }
	s, j := newSession(l), startJob(t, l, 54)
	s.send(t, packets[:30])
	j.waitRunning(t)
	if idle.Running() != 1 {
		t.Fatal("the rung is not on the idle node")
	}

	idle.Close()
	if err := <-j.result; err == nil {
		t.Fatal("the rung outlived its node")
	}
	j = startJob(t, l, 54)
	j.waitRunning(t)
	s.send(t, packets[30:])
	s.Close(s.receive)
	if got, want := s.rung.frames[len(s.rung.frames)-1], slices.Max(s.source.frames); got != want {
		t.Errorf("the rung ends at %d, the source at %d", got, want)
	}
}

func TestSourceNeverWaits(t *testing.T) {
	// Shorter than bitRateSpan, after which the rung could restart with another bit rate.
	packets := clip(t, "color=s=64x64:r=200:d=6.25 -c:v libx264 -preset ultrafast -g 25")
	accepted, release := make(chan struct{}), make(chan struct{})
	l := newLadder(t, map[string]func(string, net.Conn){"frozen": func(_ string, c net.Conn) {
		_ = writeJSON(c, msgLoad, -1)
		_, err := readMessage(c, msgRequest)
		err = errors.Join(err, writeMessage(c, msgAccepted))
		close(accepted)
		for <-release; err == nil; {
			_, err = readMessage(c, msgInput)
		}
	}})
	s, j := newSession(l), startJob(t, l, 32)
	s.send(t, packets[:10])
	<-accepted
	s.send(t, packets[10:]) // more than the queue holds
	close(release)
	if err := <-j.result; !errors.Is(err, ErrOverloaded) || len(s.source.frames) != 1250 {
		t.Errorf("got %v and %d source frames, want ErrOverloaded and 1250", err, len(s.source.frames))
	}
	if !l.failedRecently("frozen") {
		t.Error("the node is not avoided")
	}
}

func TestRungThatCannotRun(t *testing.T) {
	l := newLadder(t, nil)
	s := newSession(l)
	s.send(t, clip(t, smallClip))
	select {
	case <-startJob(t, l, 90).waiting:
	case <-time.After(time.Minute):
		t.Error("a rung of the source's size does not wait for a larger one")
	}
	t.Setenv("PATH", t.TempDir())
	if err := <-startJob(t, l, 54).result; !errors.Is(err, ErrNoWorker) || !strings.Contains(err.Error(), "apt install ffmpeg") {
		t.Errorf("without ffmpeg: got %v", err)
	}
}

func TestNewRequest(t *testing.T) {
	for _, tc := range []struct {
		track media.Track
		want  request
	}{
		{media.Track{Width: 1280, Height: 720, FrameRate: 30}, request{640, 360, 769_000, true}},
		{media.Track{Width: 720, Height: 1280, FrameRate: 30}, request{360, 640, 769_000, true}},
		{media.Track{Width: 854, Height: 480}, request{640, 360, 769_000, false}},
		{media.Track{Width: 1280, Height: 720, Bitrate: 1_000_000}, request{640, 360, 353_553, true}},
	} {
		if got := newRequest(&videoRun{tap: &Tap{}, track: tc.track}, 360); got != tc.want {
			t.Errorf("%+v: got %+v, want %+v", tc.track, got, tc.want)
		}
	}
}

func TestUnwrap(t *testing.T) {
	for _, ms := range []int64{0, 1<<31 - 1, 1 << 31, 1<<32 + 5} {
		if got := unwrapFLVTime(uint32(ms)&(1<<31-1), ms+300); got != ms {
			t.Errorf("got %d, want %d", got, ms)
		}
	}
}

func FuzzReadMessage(f *testing.F) {
	f.Add([]byte("F\x00\x00\x00\x05\x00\x00\x00\x01\x17"))
	f.Add([]byte("E\x00\x00\x00\x01x"))
	f.Fuzz(func(t *testing.T, data []byte) {
		body, err := readMessage(bytes.NewReader(data), msgFrame)
		if err != nil {
			return
		}
		var again bytes.Buffer
		if err := writeMessage(&again, msgFrame, body[:4], body[4:]); err != nil || !bytes.HasPrefix(data, again.Bytes()) {
			t.Errorf("%q was read as %q", data, body)
		}
	})
}
