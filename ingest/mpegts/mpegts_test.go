package mpegts

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"shoal/ingest"
	"shoal/ingest/convert"
	"shoal/ingest/normalize"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/clips"
)

const (
	x264       = "-c:v libx264 -preset ultrafast -g 10 -bf 2 "
	clipFrames = 50
)

var converter = convert.New(sandbox.New(slog.New(slog.DiscardHandler)))

// encode returns two seconds of MPEG-TS.
func encode(tb testing.TB, options string) []byte {
	tb.Helper()
	return clips.Encode(tb, "-f lavfi -i testsrc2=s=64x64:r=25:d=2 -f lavfi -i sine=r=48000:d=2 "+options+" -f mpegts -")
}

// result is what a normalizer makes of a stream.
type result struct {
	runs         []media.Begin
	video, audio []media.Unit
	silent       int
	announced    ingest.Announcement
}

// session passes packets to a normalizer, and keeps the announcement.
type session struct {
	*normalize.Normalizer
	result *result
}

func (s session) Announce(a ingest.Announcement) { s.result.announced = a; s.Normalizer.Announce(a) }

func (r *result) Begin(b media.Begin) error { r.runs = append(r.runs, b); return nil }

func (r *result) Unit(u media.Unit) error {
	if u.Track == normalize.VideoTrack {
		r.video = append(r.video, u)
	} else {
		r.audio = append(r.audio, u)
	}
	return nil
}

// Packet lets each packet arrive when it is due, however fast the test runs.
func (s session) Packet(p ingest.Packet) error {
	p.Arrival = time.Unix(1e9, 0).Add(media.TicksToDuration(p.DTS, p.Timescale))
	return s.Normalizer.Packet(p)
}

func demux(t *testing.T, in io.Reader) (*result, error) {
	r := &result{}
	n := normalize.New(r, normalize.Config{})
	err := Demux(t.Context(), in, session{n, r}, converter)
	if err == nil {
		err = n.Drain()
	}
	r.silent = int(n.Stats().Silent)
	return r, err
}

func TestCodecs(t *testing.T) {
	for _, tc := range []struct {
		name, options, codecs string
		audioFrames           int
	}{
		{"low-rate AAC, many frames per payload", x264 + "-c:a aac -b:a 24k", "H.264 AAC", 93},
		{"timestamps wrap, constant rate", x264 + "-c:a aac -output_ts_offset 95441.5 -muxrate 1M", "H.264 AAC", 93},
		{"H.265 and Opus", "-c:v libx265 -preset ultrafast -x265-params log-level=none:pools=none -c:a libopus", "H.265 Opus", 100},
		{"MP3", x264 + "-c:a libmp3lame", "H.264 MP3", 83},
		{"MP3 at 24 kHz", x264 + "-c:a libmp3lame -ar 24000", "H.264 MP3", 83},
		{"MP2", x264 + "-c:a mp2", "H.264 AAC", 93},
		{"AC-3 in DVB", "-vn -c:a ac3 -mpegts_flags system_b", "AAC", 93},
		{"E-AC-3", "-vn -c:a eac3", "AAC", 93},
		{"AAC in LATM", x264 + "-c:a aac -mpegts_flags latm", "H.264 AAC", 93},
		{"radio before television", x264 + "-map 1 -map 0 -map 1 -c:a aac -program st=0 -program st=1:st=2", "H.264 AAC", 93},
		{"no audio", x264 + "-an", "H.264", 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r, err := demux(t, bytes.NewReader(encode(t, tc.options)))
			if err != nil || len(r.runs) != 1 {
				t.Fatalf("got %d runs and error %v", len(r.runs), err)
			}
			var names []string
			for _, track := range r.runs[0].Tracks {
				names = append(names, track.Codec.Name())
			}
			if got := strings.Join(names, " "); got != tc.codecs {
				t.Errorf("codecs are %q, want %q", got, tc.codecs)
			}
			if strings.HasPrefix(tc.codecs, "H.") && len(r.video) != clipFrames {
				t.Errorf("got %d video frames, want %d", len(r.video), clipFrames)
			}
			// Encoders add a few frames of padding.
			if n := len(r.audio); n < tc.audioFrames || n > tc.audioFrames+4 || r.silent > 0 {
				t.Errorf("got %d audio frames, %d of them filled in; want %d", n, r.silent, tc.audioFrames)
			}
		})
	}
}

// editPackets returns a stream in which edit has changed each packet.
func editPackets(stream []byte, edit func(packet)) []byte {
	stream = slices.Clone(stream)
	for p := range slices.Chunk(stream, packetSize) {
		edit(p)
	}
	return stream
}

func TestTablesChange(t *testing.T) {
	const (
		h264  = "-c:v libx264 -preset ultrafast -g 25 "
		h265  = "-c:v libx265 -preset ultrafast -x265-params log-level=none:pools=none:bframes=0 "
		first = "-output_ts_offset 1 "
		next  = "-output_ts_offset 3 "
	)
	usual, mp2 := encode(t, h264+first+"-c:a aac"), encode(t, h264+first+"-c:a mp2")
	later, silent := encode(t, h264+next+"-c:a aac"), encode(t, h264+first+"-an")
	for name, tc := range map[string]struct {
		first, second []byte
		runs, audio   int // audio is in frames of 21 ms
	}{
		"audio is added":    {silent, later, 2, 93},
		"audio is removed":  {usual, encode(t, h264+next+"-an"), 1, 93},
		"new PIDs":          {usual, encode(t, h264+next+"-c:a aac -mpegts_start_pid 481"), 1, 186},
		"new program":       {usual, encode(t, h264+next+"-c:a aac -mpegts_start_pid 481 -mpegts_service_id 7 -mpegts_pmt_start_pid 99"), 1, 186},
		"MP2, then AC-3":    {mp2, encode(t, h264+next+"-c:a ac3"), 1, 186},
		"MP2, then AAC":     {mp2, later, 2, 140}, // other parameters apply from the next keyframe
		"H.265, then H.264": {encode(t, h265+first+"-c:a aac"), later, 2, 186},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := demux(t, bytes.NewReader(slices.Concat(tc.first, tc.second)))
			if audio := len(r.audio) - r.silent; err != nil || len(r.runs) != tc.runs || len(r.video) != 2*clipFrames || audio < tc.audio-4 {
				t.Errorf("got %d runs, %d video frames, %d audio frames and error %v", len(r.runs), len(r.video), audio, err)
			}
		})
	}
	for name, tc := range map[string]struct {
		edit  func(packet)
		audio bool
	}{
		"listed audio never comes": {edit: func(p packet) {
			if p.pid() == 0x101 {
				p[1], p[2] = 0x1f, 0xff
			}
		}},
		"H.264 listed as H.265": {audio: true, edit: func(p packet) {
			if p.pid() == 0x1000 {
				section := p[5 : 5+3+sectionLength(p[6:])-crcSize]
				section[12] = 0x24
				binary.BigEndian.PutUint32(p[5+len(section):], crc(section))
			}
		}},
	} {
		r, err := demux(t, bytes.NewReader(editPackets(usual, tc.edit)))
		if err != nil || len(r.video) != clipFrames || len(r.audio) > 0 != tc.audio || !r.announced.Audio {
			t.Errorf("%s: got %d video frames, %d audio frames, %+v and error %v", name, len(r.video), len(r.audio), r.announced, err)
		}
	}
}

func TestRejections(t *testing.T) {
	clip := encode(t, x264+"-an")
	endless := append(slices.Clone(clip), syncByte, 0x41, 0, 0x1f, 0, 0, 1, 0xe0)
	endless = append(endless, make([]byte, packetSize-8)...)
	for i := range maxUnfinishedBytes/(packetSize-4) + 1 {
		endless = append(append(endless, syncByte, 1, 0, 0x10|byte(i&15)), make([]byte, packetSize-4)...)
	}
	for name, tc := range map[string]struct {
		in   []byte
		want vitals.Rejection
	}{
		"MPEG-2 video":  {encode(t, "-c:v mpeg2video -an"), vitals.Rejection{Code: vitals.RejectedVideoCodec, Format: "MPEG-2"}},
		"unknown video": {encode(t, "-c:v mjpeg -c:a aac"), vitals.Rejection{Code: vitals.RejectedVideoCodec}},
		"not MPEG-TS":   {bytes.Repeat([]byte("GET is no packet"), 8000), vitals.Rejection{Code: vitals.RejectedMalformed}},
		"endless frame": {endless, vitals.Rejection{Code: vitals.RejectedFrameSize}},
	} {
		_, err := demux(t, bytes.NewReader(tc.in))
		if e, ok := errors.AsType[*Error](err); !ok || e.Rejection != tc.want {
			t.Errorf("%s: got error %v, want %+v", name, err, tc.want)
		}
	}
}

func TestDamage(t *testing.T) {
	clip := encode(t, x264+"-an")
	whole, _ := demux(t, bytes.NewReader(clip))
	// A packet in the middle of a frame, with neither a start indicator nor an adaptation field.
	at := len(clip) / packetSize / 3 * packetSize
	for clip[at+1] != 1 || clip[at+2] != 0 || clip[at+3]&0x20 != 0 {
		at += packetSize
	}
	for name, tc := range map[string]struct {
		in       io.Reader
		min, max int
	}{
		"junk between packets": {iotest.OneByteReader(bytes.NewReader(slices.Concat(clip[:at], []byte("junk"), clip[at:]))), clipFrames, clipFrames},
		"lost packet":          {bytes.NewReader(slices.Concat(clip[:at], clip[at+packetSize:])), clipFrames - 11, clipFrames - 1},
		"cut off":              {bytes.NewReader(clip[:at+packetSize]), 10, clipFrames - 1},
	} {
		r, err := demux(t, tc.in)
		if err != nil || len(r.video) < tc.min || len(r.video) > tc.max {
			t.Errorf("%s: got %d frames and error %v, want %d to %d frames", name, len(r.video), err, tc.min, tc.max)
		}
		previous := -1
		for _, u := range r.video {
			i := slices.IndexFunc(whole.video, func(w media.Unit) bool { return bytes.Equal(w.Payload, u.Payload) })
			if i < 0 || i != previous+1 && !u.Key {
				t.Errorf("%s: the frame after frame %d is damaged or lacks its reference", name, previous)
			}
			previous = i
		}
	}
}

type packets []ingest.Packet

func (*packets) Announce(ingest.Announcement)    {}
func (ps *packets) Packet(p ingest.Packet) error { *ps = append(*ps, p); return nil }

// adtsFrame is 20 bytes of AAC-LC at 48 kHz, which last 1,920 ticks.
var adtsFrame = append([]byte{0xff, 0xf1, 0x4c, 0x80, 0x02, 0x9f, 0xfc}, make([]byte, 13)...)

func TestAudioFrameSpansPayloads(t *testing.T) {
	var got packets
	a := audioTrack{out: &interleaver{sink: &got}}
	stream := bytes.Repeat(adtsFrame, 3)
	if err := errors.Join(a.writeFrames(0, stream[:30]), a.writeFrames(3840, stream[30:])); err != nil || len(got) != 4 {
		t.Fatalf("got %d packets and error %v, want the codec and three frames", len(got), err)
	}
	for i, p := range got[1:] {
		if p.DTS != int64(i)*1920 || !bytes.Equal(p.Data, adtsFrame) {
			t.Errorf("frame %d is %x at %d", i, p.Data, p.DTS)
		}
	}
}

func FuzzDemux(f *testing.F) {
	f.Add(encode(f, x264+"-t 0.1 -c:a libopus"))
	f.Add(encode(f, "-vn -t 0.1 -c:a aac -mpegts_flags latm"))
	f.Fuzz(func(t *testing.T, data []byte) {
		// No input may start ffmpeg, but the fuzzing workers need it for the seeds.
		t.Setenv("PATH", "")
		readTracks(data) // few mutations get past the CRC
		var got packets
		err := demultiplex(t.Context(), bytes.NewReader(data), &got, converter) // Demux would recover from a panic
		if _, ok := errors.AsType[*Error](err); err != nil && !ok {
			t.Fatalf("error without a finding: %v", err)
		}
	})
}

func FuzzAudio(f *testing.F) {
	f.Add(adtsFrame[:9], slices.Concat(adtsFrame[9:], adtsFrame))
	f.Add([]byte{0x0b, 0x77, 0, 0, 0, 0x40, 0, 0}, []byte{0x0b, 0x77, 0, 3, 0x34, 0x80, 0, 0})
	f.Setenv("PATH", "")
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var got packets
		a := audioTrack{ctx: t.Context(), converter: converter, out: &interleaver{sink: &got}}
		if a.writeFrames(0, first) == nil {
			_ = a.writeFrames(3000, second)
		}
		size := 0
		for _, p := range got {
			size += len(p.Data)
		}
		if size > len(first)+len(second) || len(a.partial) > maxAudioFrameSize {
			t.Fatalf("emitted %d bytes and kept %d", size, len(a.partial))
		}
	})
}
