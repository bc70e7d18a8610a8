package normalize

import (
	"bytes"
	"os/exec"
	"slices"
	"testing"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/testkit/testenv"
)

type unitList []media.Unit

func (*unitList) Begin(media.Begin) error   { return nil }
func (l *unitList) Unit(u media.Unit) error { *l = append(*l, u); return nil }

// normalizeAudio sends frames at the given times, in samples after a distant origin.
func normalizeAudio(t *testing.T, c media.Codec, rate int64, frames [][]byte, times []int64) (units unitList) {
	t.Helper()
	const origin = 1 << 45
	n := New(&units, Config{})
	n.Announce(ingest.Announcement{Audio: true})
	_ = n.Packet(ingest.Packet{Kind: media.Audio, Codec: c, Arrival: startTime})
	for i, at := range times {
		_ = n.Packet(ingest.Packet{
			Kind: media.Audio, Timescale: uint32(rate), DTS: origin + at, PTS: origin + at, Data: frames[i],
			Arrival: startTime.Add(time.Duration(at) * time.Second / time.Duration(rate)),
		})
	}
	must(0, n.Drain())
	if runs := n.Stats().Runs; runs != 1 {
		t.Errorf("%d runs", runs)
	}
	for i := 1; i < len(units); i++ {
		if end := units[i-1].DTS + units[i-1].Duration; units[i].DTS != end {
			t.Errorf("unit %d starts at %d, want %d", i, units[i].DTS, end)
		}
	}
	return units
}

func TestOpusFramesKeepTheirDurations(t *testing.T) {
	c, _ := codec.NewOpus(1)
	short, long := []byte{0xf0, 1}, []byte{0x18, 1} // 10 ms and 60 ms
	// The encoder sends nothing for 400 ms, as with discontinuous transmission.
	units := normalizeAudio(t, c, 48000, [][]byte{short, long, short, long}, []int64{0, 480, 3360, 3840 + 19200})
	var got []int64
	for _, u := range units {
		got = append(got, u.Duration)
	}
	if want := slices.Concat([]int64{480, 2880, 480}, slices.Repeat([]int64{960}, 20), []int64{2880}); !slices.Equal(got, want) {
		t.Errorf("durations %v, want %v", got, want)
	}
}

func TestMP3GapBecomesDecodableSilence(t *testing.T) {
	c, _ := codec.NewMP3([]byte{0xff, 0xfb, 0x90, 0x64})
	frame := append([]byte{0xff, 0xfb, 0x90, 0x64}, make([]byte, 413)...)
	units := normalizeAudio(t, c, 44100, [][]byte{slices.Concat(frame, frame), frame}, []int64{0, 12 * 1152})
	var stream []byte
	for _, u := range units {
		stream = append(stream, u.Payload...)
	}
	if !bytes.Equal(stream, slices.Concat(frame, frame, bytes.Repeat(c.Silence(), 10), frame)) {
		t.Fatalf("got %d frames in %d bytes", len(units), len(stream))
	}
	cmd := exec.CommandContext(t.Context(), testenv.Program(t, "ffmpeg"), "-v", "error", "-xerror", "-f", "mp3", "-i", "-", "-f", "s16le", "-")
	cmd.Stdin = bytes.NewReader(stream)
	if pcm, err := cmd.Output(); err != nil || !bytes.Equal(pcm, make([]byte, 13*1152*4)) {
		t.Errorf("ffmpeg decoded %d bytes: %v", len(pcm), err)
	}
}
