package repack

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os/exec"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"

	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
)

// mp3Segment returns a segment of 40 distinguishable frames, and the frames.
func mp3Segment(t testing.TB, header []byte, dts int64) (c *codec.MP3, segment []byte, frames [][]byte) {
	c, err := codec.NewMP3(header)
	assert.NoError(t, err)
	size, _ := codec.MP3FrameSize(header)
	step := c.FrameTicks(uint32(c.SampleRate()))
	for i := range 40 {
		frame := append(bytes.Clone(header), bytes.Repeat([]byte{byte(i)}, size-len(header))...)
		frames = append(frames, frame)
		track := fmp4.PartTrack{ID: 2, BaseTime: uint64(dts + int64(i)*step), Samples: []*fmp4.Sample{{Duration: uint32(step), Payload: frame}}}
		var chunk seekablebuffer.Buffer
		assert.NoError(t, (&fmp4.Part{Tracks: []*fmp4.PartTrack{&track}}).Marshal(&chunk))
		segment = append(segment, chunk.Bytes()...)
	}
	return c, segment, frames
}

func TestMPEGTS(t *testing.T) {
	const wrap = 1 << 33
	for name, tt := range map[string]struct {
		header  []byte
		seconds int64
	}{
		"128 kbit/s at 44.1 kHz": {[]byte{0xff, 0xfb, 0x90, 0x00}, 0},
		"320 kbit/s at 48 kHz":   {[]byte{0xff, 0xfb, 0xe4, 0x00}, 7},
		"after two days":         {[]byte{0xff, 0xfb, 0x14, 0x00}, 48 * 3600},
	} {
		t.Run(name, func(t *testing.T) {
			c, _, _ := mp3Segment(t, tt.header, 0)
			rate := int64(c.SampleRate())
			_, segment, want := mp3Segment(t, tt.header, tt.seconds*rate)
			cmd := exec.Command(testenv.Program(t, "ffprobe"), "-v", "quiet", "-f", "mpegts", "-show_packets", "-show_data_hash", "CRC32", "-of", "json", "-")
			cmd.Stdin = bytes.NewReader(MPEGTS(segment, uint32(rate)))
			var got struct {
				Packets []struct {
					PTS  int64
					Hash string `json:"data_hash"`
				}
			}
			if out, err := cmd.Output(); err != nil || json.Unmarshal(out, &got) != nil || len(got.Packets) != len(want) {
				t.Fatalf("ffprobe found %d frames, want %d: %v", len(got.Packets), len(want), err)
			}
			for i, p := range got.Packets {
				pts, hash := (tt.seconds*clockRate+int64(i)*1152*clockRate/rate)%wrap, fmt.Sprintf("CRC32:%08x", crc32.ChecksumIEEE(want[i]))
				if p.PTS < pts-1 || p.PTS > pts+1 || p.Hash != hash {
					t.Errorf("frame %d is %+v, want %s at %d", i, p, hash, pts)
				}
			}
		})
	}
}

func TestPacketStuffing(t *testing.T) {
	for size := 1; size <= 2*packetSize; size++ {
		var w tsWriter
		payload := bytes.Repeat([]byte{1}, size)
		rest := w.writePacket(audioPID, false, 0, nil, payload)
		start := 4
		if w.out[3]&0x20 != 0 {
			start += 1 + int(w.out[4])
		}
		if len(w.out) != packetSize || !bytes.Equal(append(w.out[start:], rest...), payload) {
			t.Fatalf("%d bytes give the packet %x", size, w.out)
		}
	}
}

func TestSilenceContinuesTheAudio(t *testing.T) {
	c, segment, frames := mp3Segment(t, []byte{0xff, 0xfb, 0x90, 0x00}, 44100)
	next := int64(44100 + len(frames)*1152)
	end := media.TicksToDuration(next, 44100) - 60*time.Millisecond // of the video
	f, err := NewFiller([]media.Track{{ID: 2, Codec: c, Timescale: 44100}}, segment, end)
	assert.NoError(t, err)
	for n := uint32(1); n <= 100; n++ {
		data, err := f.Segment(n, 2*time.Second)
		assert.NoError(t, err)
		for chunk := range media.Chunks(data) {
			for s := range chunk.Samples() {
				if s.DTS != next || !bytes.Equal(s.Payload, c.Silence()) {
					t.Fatalf("filler %d has a frame at %d, want silence at %d", n, s.DTS, next)
				}
				next += 1152
			}
		}
	}
	if got := media.TicksToDuration(next, 44100) - end; (got - 200*time.Second).Abs() > 27*time.Millisecond {
		t.Errorf("100 fillers last %v", got)
	}
}

// A decoder ignores timestamps, so the fillers must hold as many samples as their timeline lasts.
func TestDecodedSilenceFillsItsTime(t *testing.T) {
	const rate, fillers = 48000, 10
	aac, aacErr := codec.ParseAAC([]byte{0x11, 0x90})
	opus, opusErr := codec.NewOpus(2)
	mp3, mp3Err := codec.NewMP3([]byte{0xff, 0xfb, 0x94, 0x00})
	assert.NoError(t, errors.Join(aacErr, opusErr, mp3Err))
	decodedSamples := func(file []byte) int64 {
		return int64(len(clips.Convert(t, file, "-i input -ac 1 -f s8 -")))
	}
	for encoder, c := range map[string]media.Codec{"aac": aac, "libopus -frame_duration 60": opus, "libmp3lame -q:a 5": mp3} {
		file := clips.Encode(t, "-f lavfi -i sine=r=48000:d=1 -ac 2 -c:a "+encoder+" -movflags empty_moov+default_base_moof+skip_trailer clip.mp4")
		segment := file[bytes.Index(file, []byte("moof"))-4:]
		f, err := NewFiller([]media.Track{{ID: 1, Codec: c, Timescale: rate}}, segment, time.Second)
		assert.NoError(t, err)
		before, next := decodedSamples(file), f.tracks[0].end
		for n := uint32(1); n <= fillers; n++ {
			data, err := f.Segment(n, 2*time.Second)
			assert.NoError(t, err)
			file = append(file, data...)
			for chunk := range media.Chunks(data) {
				for s := range chunk.Samples() {
					if s.DTS != next {
						t.Fatalf("%s: filler %d has a frame at %d, want %d", c.Name(), n, s.DTS, next)
					}
					next += c.FrameTicks(rate)
				}
			}
		}
		if got, want := decodedSamples(file)-before, next-f.tracks[0].end; got != want || next < (1+2*fillers)*rate {
			t.Errorf("%s: the fillers end at %d and decode to %d samples, want %d", c.Name(), next, got, want)
		}
	}
}

func FuzzSegment(f *testing.F) {
	c, segment, _ := mp3Segment(f, []byte{0xff, 0xfb, 0x14, 0x00}, 0)
	f.Add(segment[:600])
	f.Fuzz(func(t *testing.T, segment []byte) {
		if ts := MPEGTS(segment, 48000); len(ts)%packetSize != 0 {
			t.Errorf("%d bytes are not whole packets", len(ts))
		}
		filler, err := NewFiller([]media.Track{{ID: 2, Codec: c, Timescale: 48000}}, segment, 2*time.Second)
		if err == nil {
			_, err = filler.Segment(1, 2*time.Second)
		}
		if err != nil {
			t.Error(err)
		}
	})
}
