package rtp

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/bluenviron/gortsplib/v4/pkg/description"
	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/bluenviron/gortsplib/v4/pkg/sdp"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

var (
	testSPS = []byte{
		0x67, 0x42, 0xc0, 0x0b, 0xda, 0x0a, 0x37, 0xe4, 0xc0, 0x44, 0, 0, 3, 0, 4, 0, 0, 3, 0, 0xc8, 0x3c, 0x50, 0xaa, 0x80,
	}
	testPPS = []byte{0x68, 0xce, 0x0f, 0xc8}
	epoch   = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
)

func testH264() format.Format { return &format.H264{SPS: testSPS, PPS: testPPS, PacketizationMode: 1} }

// recorder keeps the frames of each kind.
type recorder map[media.Kind][]ingest.Packet

func (recorder) Announce(ingest.Announcement) {}

func (r recorder) Packet(p ingest.Packet) error {
	if p.Codec == nil {
		r[p.Kind] = append(r[p.Kind], p)
	}
	return nil
}

func newTestReceiver(t *testing.T, opts Options, formats ...format.Format) (*Receiver, recorder) {
	t.Helper()
	got := recorder{}
	r, err := NewReceiver(t.Context(), got, formats, opts)
	assert.NoError(t, err)
	return r, got
}

func packet(seq int, stamp uint32, marker bool, payload ...byte) *rtp.Packet {
	return &rtp.Packet{Header: rtp.Header{SequenceNumber: uint16(seq), Timestamp: stamp, Marker: marker}, Payload: payload}
}

func TestLossAndReordering(t *testing.T) {
	// Ten frames of two packets each, with a keyframe every five. Sequence numbers wrap.
	for name, tc := range map[string]struct {
		change   func([]*rtp.Packet) []*rtp.Packet
		frames   []byte
		lost     int
		requests bool
	}{
		"reordered": {
			change: func(p []*rtp.Packet) []*rtp.Packet { p[3], p[6] = p[6], p[3]; return p },
			frames: []byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9},
		},
		"duplicated": {
			change: func(p []*rtp.Packet) []*rtp.Packet { return slices.Insert(p, 4, p[2], p[5]) },
			frames: []byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9},
		},
		"lost": {
			change: func(p []*rtp.Packet) []*rtp.Packet { return slices.Delete(p, 4, 5) },
			frames: []byte{0, 1, 5, 6, 7, 8, 9}, lost: 1, requests: true,
		},
		"no marker": {
			change: func(p []*rtp.Packet) []*rtp.Packet {
				for _, p := range p[:19] {
					p.Marker = false
				}
				return p
			},
			frames: []byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var packets []*rtp.Packet
			for n := range 10 {
				nal := byte(1)
				if n%5 == 0 {
					nal = 5
				}
				packets = append(packets,
					packet(65530+2*n, uint32(n*3600), false, 0x7c, 0x80|nal, 0x88),
					packet(65531+2*n, uint32(n*3600), true, 0x7c, 0x40|nal, byte(n)))
			}
			lost, requests := 0, false
			r, got := newTestReceiver(t, Options{
				ReorderDelay: 100 * time.Millisecond, OnLoss: func(n int) { lost += n }, OnKeyframeNeeded: func() { requests = true },
			}, testH264())
			for i, p := range tc.change(packets) {
				assert.NoError(t, r.Tracks[0].WriteRTP(p, epoch.Add(time.Duration(i)*20*time.Millisecond)))
			}
			var frames []byte
			for _, p := range got[media.Video] {
				n := p.Data[len(p.Data)-1]
				frames = append(frames, n)
				if pts := p.PTS - got[media.Video][0].PTS; pts != int64(n)*3600 || len(p.Data) != 7 {
					t.Errorf("frame %d: PTS %d, data %x", n, pts, p.Data)
				}
			}
			if !bytes.Equal(frames, tc.frames) || lost != tc.lost || requests != tc.requests {
				t.Errorf("frames %v, lost %d, keyframe requested %v; want %v, %d, %v", frames, lost, requests, tc.frames, tc.lost, tc.requests)
			}
		})
	}
}

func TestDecodeTimes(t *testing.T) {
	pyramid := []int64{0, 4, 2, 1, 3, 8, 6, 5, 7, 12, 10, 9, 11, 16, 14, 13, 15}
	for _, declared := range []int{2, 0} {
		d, last := dtsExtractor{depth: declared}, int64(-1<<62)
		for i, frame := range pyramid {
			dts := d.extract(frame * 3000)
			// A stream that does not declare its depth needs a few frames to reveal it.
			if settled := declared > 0 || i > 8; dts <= last || settled && dts != int64(i-2)*3000 {
				t.Errorf("declared depth %d: frame %d has DTS %d after %d", declared, i, dts, last)
			}
			last = dts
		}
	}
}

func TestAlignment(t *testing.T) {
	const length = 2 * time.Minute
	for name, tc := range map[string]struct {
		videoDelay  time.Duration // on top of audio's, from capture to arrival
		firstReport time.Duration // negative for none
		reportError time.Duration // of video
		audioDrift  float64
		rtpInfo     bool
		reset       time.Duration // when the video timestamps jump
		from        time.Duration // when the tracks must be aligned
		tolerance   time.Duration
	}{
		"reports":       {videoDelay: 400 * time.Millisecond, tolerance: 3 * time.Millisecond},
		"late reports":  {videoDelay: 400 * time.Millisecond, firstReport: 3 * time.Second, from: 8 * time.Second, tolerance: 3 * time.Millisecond},
		"RTP-Info":      {videoDelay: 400 * time.Millisecond, firstReport: 10 * time.Second, rtpInfo: true, tolerance: 3 * time.Millisecond},
		"no reports":    {firstReport: -1, tolerance: 25 * time.Millisecond},
		"wrong reports": {reportError: time.Hour, tolerance: 25 * time.Millisecond},
		"fast audio":    {firstReport: -1, audioDrift: 0.002, tolerance: 50 * time.Millisecond},
		"slow audio":    {firstReport: -1, audioDrift: -0.002, tolerance: 50 * time.Millisecond},
		"clock reset":   {reset: 31 * time.Second, tolerance: 25 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			r, got := newTestReceiver(t, Options{}, testH264(), &format.Opus{ChannelCount: 2})
			if tc.rtpInfo {
				r.Tracks[0].SetStart(0xffff0000 - 90000)
				r.Tracks[1].SetStart(12345 + 1<<32 - 48000)
			}
			type event struct {
				at  time.Duration
				run func(time.Time) error
			}
			var events []event
			for n := range int(length / (40 * time.Millisecond)) {
				captured := time.Duration(n) * 40 * time.Millisecond
				stamps := []uint32{0xffff0000 + uint32(n*3600), 12345 + uint32(float64(n*1920)*(1+tc.audioDrift))}
				if tc.reset > 0 && captured >= tc.reset {
					stamps[0] += 1 << 30
				}
				for i, track := range r.Tracks {
					jitter := time.Duration(n*(i+3)%7) * 2 * time.Millisecond
					events = append(events, event{captured + jitter + tc.videoDelay*time.Duration(1-i), func(at time.Time) error {
						if since := captured - tc.firstReport; tc.firstReport >= 0 && since >= 0 && since%(5*time.Second) == 0 {
							wall := time.Hour + captured + tc.reportError*time.Duration(1-i)
							track.WriteRTCP(&rtcp.SenderReport{NTPTime: uint64(wall.Seconds() * (1 << 32)), RTPTime: stamps[i]})
						}
						return track.WriteRTP(packet(n, stamps[i], true, 0x65, 0x88), at)
					}})
				}
			}
			slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
			for _, e := range events {
				assert.NoError(t, e.run(epoch.Add(e.at)))
			}
			video, audio := got[media.Video], got[media.Audio]
			if len(video) != len(events)/2 || len(audio) != len(video) {
				t.Fatalf("got %d video and %d audio frames of %d", len(video), len(audio), len(events)/2)
			}
			for n := max(int(tc.from/(40*time.Millisecond)), 1); n < len(video); n++ {
				if d := media.TicksToDuration(video[n].PTS, 90000) - media.TicksToDuration(audio[n].PTS, 48000); d.Abs() > tc.tolerance || video[n].DTS <= video[n-1].DTS {
					t.Fatalf("frame %d: video is %v after audio, DTS %d follows %d", n, d, video[n].DTS, video[n-1].DTS)
				}
			}
		})
	}
}

// A camera that is already running is joined at any frame, and may send no report for 10 s.
func TestAlignmentAmongBFrames(t *testing.T) {
	const keyframe = 29
	shown := func(n int) int { // in groups of a P-frame and three B-frames
		if n == keyframe {
			return n
		} else if n > keyframe {
			return n + []int{3, 0, -2, -1}[(n-keyframe-1)%4]
		}
		return n + []int{-1, 3, 0, -2}[n%4]
	}
	for join := 1; join <= 4; join++ {
		r, got := newTestReceiver(t, Options{}, testH264(), &format.Opus{ChannelCount: 2})
		r.Tracks[0].depacketizer.(*videoDepacketizer).dts.depth = 2 // as an SPS would declare
		for n := join; n < 100; n++ {
			nal, at := byte(0x41), epoch.Add(time.Duration(n)*40*time.Millisecond)
			if n == keyframe {
				nal = 0x65
			}
			err := errors.Join(
				r.Tracks[1].WriteRTP(packet(n, uint32((n-2)*1920), true, 1), at),
				r.Tracks[0].WriteRTP(packet(n, uint32(shown(n)*3600), true, nal, 0x88), at))
			assert.NoError(t, err)
		}
		// Each frame was sent with the audio of its decode time.
		video, audio := got[media.Video], got[media.Audio]
		for i, v := range video {
			a := audio[len(audio)-len(video)+i]
			if d := media.TicksToDuration(v.DTS, 90000) - media.TicksToDuration(a.PTS, 48000); d.Abs() > time.Millisecond {
				t.Fatalf("joined at frame %d: frame %d is %v after its audio", join, keyframe+i, d)
			}
		}
		if len(video) != 100-keyframe {
			t.Errorf("joined at frame %d: got %d frames", join, len(video))
		}
	}
}

// packetList keeps frames in the order of delivery.
type packetList []ingest.Packet

func (*packetList) Announce(ingest.Announcement) {}

func (l *packetList) Packet(p ingest.Packet) error {
	if p.Codec == nil {
		*l = append(*l, p)
	}
	return nil
}

func TestStartBurstIsInterleaved(t *testing.T) {
	var got packetList
	r, err := NewReceiver(t.Context(), &got, []format.Format{testH264(), &format.Opus{ChannelCount: 2}}, Options{})
	assert.NoError(t, err)
	for n := range 50 {
		err = errors.Join(err, r.Tracks[1].WriteRTP(packet(n, uint32(n*1920), true, 1), epoch))
	}
	for n := range 50 {
		err = errors.Join(err, r.Tracks[0].WriteRTP(packet(n, uint32(n*3600), true, 0x65, 0x88), epoch))
	}
	r.Close()
	sorted := slices.IsSortedFunc(got, func(a, b ingest.Packet) int {
		return cmp.Compare(media.TicksToDuration(a.DTS, a.Timescale), media.TicksToDuration(b.DTS, b.Timescale))
	})
	if err != nil || len(got) != 100 || !sorted {
		t.Errorf("got %d frames, sorted %v, error %v; want 100 in order", len(got), sorted, err)
	}
}

func TestStartWaitsForKeyframe(t *testing.T) {
	r, got := newTestReceiver(t, Options{}, testH264(), &format.Opus{ChannelCount: 2})
	for n := range 151 {
		if len(got) > 0 {
			t.Fatalf("media was sent before frame %d", n)
		}
		nal, at := byte(0x41), epoch.Add(time.Duration(n)*40*time.Millisecond)
		if n == 150 {
			nal = 0x65
		}
		err := errors.Join(r.Tracks[1].WriteRTP(packet(n, uint32(n*1920), true, 1), at), r.Tracks[0].WriteRTP(packet(n, uint32(n*3600), true, nal, 0x88), at))
		assert.NoError(t, err)
	}
	if video, audio := len(got[media.Video]), len(got[media.Audio]); video != 1 || audio != 26 {
		t.Errorf("got %d video and %d audio frames, want the keyframe and the last second of audio", video, audio)
	}
}

func TestSelect(t *testing.T) {
	const (
		h264     = "m=video 0 RTP/AVP 96\r\na=rtpmap:96 H264/90000\r\n"
		mjpeg    = "m=video 0 RTP/AVP 26\r\n"
		g711     = "m=audio 0 RTP/AVP 8\r\n"
		g726     = "m=audio 0 RTP/AVP 97\r\na=rtpmap:97 G726-32/8000\r\n"
		metadata = "m=application 0 RTP/AVP 107\r\na=rtpmap:107 vnd.onvif.metadata/90000\r\n"
	)
	for medias, want := range map[string]string{
		metadata + g711 + h264:         "H264 G711 ",
		mjpeg + h264:                   "H264 ",
		h264 + g726 + "a=sendonly\r\n": "H264 ",
		h264 + g726:                    "unsupported G726",
		mjpeg + g711:                   "unsupported M-JPEG",
		metadata:                       "",
	} {
		var text sdp.SessionDescription
		var session description.Session
		assert.NoError(t, errors.Join(text.Unmarshal([]byte("v=0\r\ns=x\r\nt=0 0\r\n"+medias)), session.Unmarshal(&text)))
		selected, err := Select(&session, media.Video, media.Audio)
		got := ""
		for _, s := range selected {
			got += s.Format.Codec() + " "
		}
		if e, ok := errors.AsType[*UnsupportedError](err); ok {
			got = "unsupported " + e.Name
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", medias, got, want)
		}
	}
}

func TestGStreamerLATM(t *testing.T) {
	// rtpmp4apay ends the configuration after the AudioSpecificConfig, with or without an extension.
	for _, config := range []string{"40002310", "40002310adca00"} {
		var text sdp.SessionDescription
		var session description.Session
		track := "m=audio 0 RTP/AVP 96\r\na=rtpmap:96 MP4A-LATM/48000\r\na=fmtp:96 cpresent=0;config=" + config + "\r\n"
		assert.NoError(t, errors.Join(text.Unmarshal([]byte("v=0\r\ns=x\r\nt=0 0\r\n"+track)), session.Unmarshal(&text)))
		r, got := newTestReceiver(t, Options{}, session.Medias[0].Formats[0])
		frame := bytes.Repeat([]byte{0xff}, 400)
		err := r.Tracks[0].WriteRTP(packet(1, 0, true, slices.Concat([]byte{255, 145}, frame, []byte{1, 7})...), epoch)
		if a := got[media.Audio]; err != nil || len(a) != 2 || !bytes.Equal(a[0].Data, frame) || a[1].DTS-a[0].DTS != 1024 {
			t.Errorf("config %s: got %d frames, %v", config, len(a), err)
		}
	}
}

// FuzzReceiver reads its input as packets: length, sequence step, timestamp step and marker, payload.
func FuzzReceiver(f *testing.F) {
	aac := &mpeg4audio.AudioSpecificConfig{Type: 2, SampleRate: 48000, ChannelConfig: 2}
	formats := []format.Format{
		testH264(), &format.H264{}, &format.H265{}, &format.AV1{}, &format.MPEG1Audio{}, &format.MPEG4AudioLATM{CPresent: true},
		&format.MPEG4AudioLATM{StreamMuxConfig: &mpeg4audio.StreamMuxConfig{Programs: []*mpeg4audio.StreamMuxConfigProgram{
			{Layers: []*mpeg4audio.StreamMuxConfigLayer{{AudioSpecificConfig: aac}}},
		}}},
		&format.MPEG4Audio{Config: aac, SizeLength: 13, IndexLength: 3, IndexDeltaLength: 3},
	}
	for i := range formats {
		f.Add(byte(i), []byte{2, 1, 1, 0x65, 0x88, 6, 1, 3, 0, 16, 0, 16, 1, 2, 3, 2, 4, 0x7c, 0x85, 0x88})
	}
	f.Fuzz(func(t *testing.T, which byte, data []byte) {
		r, got := newTestReceiver(t, Options{ReorderDelay: 50 * time.Millisecond}, formats[int(which)%len(formats)])
		defer r.Close()
		seq, stamp, at := 0, uint32(0), epoch
		for len(data) >= 3 && len(data) >= 3+int(data[0]) {
			seq, stamp, at = seq+int(int8(data[1])), stamp+uint32(int8(data[2])>>1)*3000, at.Add(10*time.Millisecond)
			end := 3 + int(data[0])
			if r.Tracks[0].WriteRTP(packet(seq, stamp, data[2]&1 != 0, data[3:end:end]...), at) != nil {
				return
			}
			data = data[end:]
		}
		if !slices.IsSortedFunc(got[media.Video], func(a, b ingest.Packet) int { return cmp.Compare(a.DTS, b.DTS) }) {
			t.Error("video decode times go backwards")
		}
	})
}
