package capture

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// Real devices are tested in the appliance image: see firmware/image/test/capture.sh.

var capturer = &Capturer{Sandbox: sandbox.New(slog.New(slog.DiscardHandler))}

func TestFind(t *testing.T) {
	list := func(devices ...Device) []Device { assignIDs(devices); return devices }
	left, right := newDevice("Webcam", "", "1-1:1.0", 0), newDevice("Webcam", "", "1-2:1.0", 0)
	first, second := newDevice("Mixer", "A1", "1-1:1.0", 0), newDevice("Mixer", "B2", "1-2:1.0", 0)
	moved := newDevice("Mixer", "A1", "1-4:1.0", 0)
	for _, tc := range []struct {
		name      string
		then, now []Device // the first of then was chosen
		port      string
		err       error
	}{
		{"another port", list(left), list(right), right.port, nil},
		{"serial numbers", list(first, second), list(second, moved), moved.port, nil},
		{"twins in another order", list(left, right), list(right, left), left.port, nil},
		{"the other twin is gone", list(left, right), list(left), left.port, nil},
		{"only the other twin", list(left, right), list(right), "", ErrNotConnected},
		{"a twin appeared", list(left), list(left, right), "", ErrAmbiguous},
	} {
		d, err := Devices{}.find(tc.now, tc.then[0].ID)
		if !errors.Is(err, tc.err) || err == nil && d.port != tc.port {
			t.Errorf("%s: got %+v, %v; want port %q, %v", tc.name, d, err, tc.port, tc.err)
		}
	}
}

func TestBestMode(t *testing.T) {
	webcam := []cameraMode{
		{"yuyv422", 640, 360, 30},
		{"yuyv422", 1280, 720, 10},
		{"mjpeg", 640, 360, 30},
		{"mjpeg", 960, 720, 30},
		{"mjpeg", 1280, 720, 30},
		{"mjpeg", 1920, 1080, 30},
	}
	for _, tc := range []struct {
		modes        []cameraMode
		height, rate int
		want         cameraMode
	}{
		{webcam, 720, 30, cameraMode{"mjpeg", 1280, 720, 30}},
		{webcam, 720, 10, cameraMode{"yuyv422", 1280, 720, 10}},
		{webcam, 180, 30, cameraMode{"yuyv422", 640, 360, 30}},
		{webcam[:2], 720, 30, cameraMode{"yuyv422", 640, 360, 30}},
		{append([]cameraMode{{"h264", 1280, 720, 30}}, webcam...), 720, 30, cameraMode{"h264", 1280, 720, 30}},
	} {
		if got := bestMode(tc.modes, tc.height, tc.rate); got != tc.want {
			t.Errorf("%dp%d of %v: got %v, want %v", tc.height, tc.rate, tc.modes, got, tc.want)
		}
	}
}

// recorder is a session that keeps its packets.
type recorder struct {
	packets   map[media.Kind][]ingest.Packet
	onPacket  func()
	departure broadcast.DisconnectReason
}

func (r *recorder) Announce(ingest.Announcement)       {}
func (r *recorder) Done() <-chan struct{}              { return nil }
func (r *recorder) Close(d broadcast.DisconnectReason) { r.departure = d }

func (r *recorder) Packet(p ingest.Packet) error {
	r.packets[p.Kind] = append(r.packets[p.Kind], p)
	r.onPacket()
	return nil
}

func newRecorder(onPacket func()) (*recorder, Target) {
	r := &recorder{packets: map[media.Kind][]ingest.Packet{}, onPacket: onPacket}
	return r, Target{
		Open:      func(context.Context) (ingest.Session, error) { return r, nil },
		Departure: func() broadcast.DisconnectReason { return broadcast.CleanStop },
	}
}

// testPlan has a camera and a sound card whose device file can be removed.
func testPlan(t *testing.T) commandPlan {
	testenv.Program(t, "ffmpeg")
	file := filepath.Join(t.TempDir(), "device")
	assert.NoError(t, os.WriteFile(file, nil, 0o644))
	return commandPlan{
		Setting: Setting{Height: 90, FrameRate: 10}, encoder: ffmpeg.Software(),
		audio: &Device{Name: "Card", files: []string{file}, card: 31},
		video: &Device{Name: "Camera", files: []string{file}, modes: []cameraMode{{format: "yuyv422"}}},
	}
}

// generators stand in for devices. Audio starts half a second after video.
func generators(options string) func(time.Time) []string {
	return func(time.Time) []string {
		return strings.Fields(fmt.Sprintf("%[1]s -itsoffset 1 -f lavfi -i testsrc=s=320x180:r=30,format=yuyv422 "+
			"%[1]s -itsoffset 1.5 -f lavfi -i sine=r=44100", options))
	}
}

func TestSpeechOutput(t *testing.T) {
	r, to := newRecorder(func() {})
	plan := testPlan(t)
	plan.video, plan.Setting = nil, Setting{Channels: "left", speech: true}
	inputs := func(time.Time) []string { return strings.Fields("-itsoffset 1.5 -f lavfi -i sine=r=44100:d=1") }
	if started, err := capturer.runFFmpeg(t.Context(), plan, inputs, to); !started {
		t.Fatal(err)
	}
	packets := r.packets[media.Audio]
	if _, ok := packets[0].Codec.(*codec.Opus); !ok || len(packets) < 51 || len(packets) > 53 {
		t.Fatalf("got %d packets of %T, want a header and one second of Opus", len(packets), packets[0].Codec)
	}
	for i, p := range packets[1:] {
		const mono20ms = 0xf8 // RFC 6716, section 3.1
		if p.Time != uint32(20*i) || p.Data[0]&^3 != mono20ms {
			t.Errorf("packet %d: time %d, TOC byte %#x", i, p.Time, p.Data[0])
		}
	}
}

func TestOutput(t *testing.T) {
	r, to := newRecorder(func() {})
	started, err := capturer.runFFmpeg(t.Context(), testPlan(t), generators("-t 3"), to)
	if !started || !errors.Is(err, ErrStalled) || r.departure != broadcast.Lost {
		t.Fatalf("started %v, error %v, departure %v", started, err, r.departure)
	}
	video, audio := r.packets[media.Video], r.packets[media.Audio]
	h264 := video[0].Codec.(*codec.H264)
	var keys []uint32
	for _, p := range video[1:] {
		if a, _ := h264.Access(p.Data); a.Key {
			keys = append(keys, p.Time-video[1].Time)
		}
	}
	if frames := len(video) - 1; h264.Height() != 90 || frames < 30 || frames > 34 || len(keys) != 2 || keys[1] > 2100 {
		t.Errorf("got %d frames of %d lines with keyframes at %v ms", frames, h264.Height(), keys)
	}
	// The first AAC frame precedes the first sample by its own length.
	if offset := int(audio[2].Time) - int(video[1].Time); offset < 495 || offset > 505 {
		t.Errorf("audio starts %d ms after video, want 500", offset)
	}
}

func TestGainAndChannels(t *testing.T) {
	program := testenv.Program(t, "ffmpeg")
	for s, want := range map[Setting][2]byte{
		{Channels: "stereo", Gain: 20}: {25, 85},
		{Channels: "left"}:             {2, 2},
		{Channels: "right", Gain: -6}:  {4, 4},
		{Channels: "mono"}:             {5, 5},
	} {
		pcm, err := exec.CommandContext(t.Context(), program, "-f", "lavfi", "-i", "aevalsrc=2.52/128|8.52/128:s=48000:d=0.1",
			"-af", s.audioFilter(), "-f", "s16be", "-").Output()
		if err != nil || len(pcm) < 1004 {
			t.Fatalf("%+v: got %d bytes, %v", s, len(pcm), err)
		}
		if got := [2]byte{pcm[1000], pcm[1002]}; got != want { // the high bytes of one sample
			t.Errorf("%+v: got the levels %v, want %v", s, got, want)
		}
	}
}

func TestEnd(t *testing.T) {
	t.Run("unplugged", func(t *testing.T) {
		p := testPlan(t)
		r, to := newRecorder(func() { _ = os.Remove(p.audio.files[0]) })
		if _, err := capturer.runFFmpeg(t.Context(), p, generators("-re"), to); !errors.Is(err, ErrNotConnected) || r.departure != broadcast.Lost {
			t.Errorf("error %v, departure %v", err, r.departure)
		}
	})
	t.Run("turned off", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		r, to := newRecorder(cancel)
		if _, err := capturer.runFFmpeg(ctx, testPlan(t), generators("-re"), to); !errors.Is(err, context.Canceled) || r.departure != broadcast.CleanStop {
			t.Errorf("error %v, departure %v", err, r.departure)
		}
	})
}

// ffmpeg must accept the input options, and get as far as opening the device.
func TestBrokenDeviceStartsNoBroadcast(t *testing.T) {
	camera, card := testPlan(t), testPlan(t)
	camera.audio, card.video = nil, nil
	for want, p := range map[string]commandPlan{"Inappropriate ioctl": camera, "cannot open audio device": card} {
		r, to := newRecorder(func() {})
		started, err := capturer.runFFmpeg(t.Context(), p, p.inputArgs, to)
		if started || r.departure != 0 || !strings.Contains(err.Error(), want) && !strings.Contains(err.Error(), "Permission denied") {
			t.Errorf("started %v, error %v, want %q", started, err, want)
		}
	}
}
