package rtp

import (
	"bytes"
	"cmp"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/pion/rtp"

	"shoal/ingest"
	"shoal/ingest/convert"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

type announcements struct {
	recorder
	last ingest.Announcement
}

func (a *announcements) Announce(last ingest.Announcement) { a.last = last }

func TestG711FollowsThePackets(t *testing.T) {
	testenv.Program(t, "ffmpeg")
	const packets, interval = 200, 40 * time.Millisecond
	converter := convert.New(sandbox.New(slog.New(slog.DiscardHandler)))
	pcma := func(payloadType uint8, rate int) *format.G711 {
		return &format.G711{PayloadTyp: payloadType, SampleRate: rate, ChannelCount: 1}
	}
	for name, tc := range map[string]struct {
		declared    *format.G711
		payloadType uint8 // of A-law
		rate        int
		speedup     time.Duration // of both tracks' arrival
		mismatch    vitals.Mismatch
	}{
		"static type at 16 kHz": {declared: pcma(127, 16000), payloadType: 8, rate: 16000, speedup: 1},
		"described as µ-law":    {declared: &format.G711{MULaw: true, SampleRate: 8000, ChannelCount: 1}, payloadType: 8, rate: 8000, speedup: 1},
		"faster than described": {declared: pcma(8, 8000), payloadType: 8, rate: 16000, speedup: 1},
		"slower than described": {declared: pcma(127, 16000), payloadType: 8, rate: 8000, speedup: 1},
		"backlog":               {declared: pcma(8, 8000), payloadType: 8, rate: 8000, speedup: 2},
		"unsupported type":      {declared: pcma(8, 8000), payloadType: 9, rate: 8000, speedup: 1, mismatch: vitals.Mismatch{Format: "G.711", PayloadType: 9}},
	} {
		t.Run(name, func(t *testing.T) {
			got := &announcements{recorder: recorder{}}
			r, err := NewReceiver(t.Context(), got, []format.Format{testH264(), tc.declared}, Options{Converter: converter})
			assert.NoError(t, err)
			r.Tracks[1].EnableFormatDetection(nil)
			r.sync.released = true // the converter's arrival times are real
			for n, samples := 0, tc.rate/25; n < packets && err == nil; n++ {
				at, audio := epoch.Add(time.Duration(n)*interval/tc.speedup), packet(n, uint32(n*samples), true, bytes.Repeat([]byte{0xd5}, samples)...)
				audio.PayloadType = tc.payloadType
				if err = r.Tracks[0].WriteRTP(packet(n, uint32(n*3600), true, 0x65, 0x88), at); err == nil {
					err = r.Tracks[1].WriteRTP(audio, at)
				}
			}
			r.Close()
			video, audio := got.recorder[media.Video], got.recorder[media.Audio]
			if err != nil || len(video) != packets || got.last.AudioMismatch != tc.mismatch {
				t.Fatalf("got %d video frames, %+v and error %v", len(video), got.last, err)
			}
			if tc.mismatch.Format != "" {
				return
			}
			if f := r.Tracks[1].format.(*format.G711); f.MULaw || f.SampleRate != tc.rate || len(audio) == 0 {
				t.Fatalf("got %d audio frames, read as %+v", len(audio), f)
			}
			if d := media.TicksToDuration(video[packets-1].PTS, videoClockRate) - media.TicksToDuration(audio[len(audio)-1].PTS, convert.OutputRate); d.Abs() > 150*time.Millisecond {
				t.Errorf("video ends %v after audio", d)
			}
		})
	}
}

// A sender that drops frames after a stall has not changed its clock.
func TestSkippedBacklogIsNoJump(t *testing.T) {
	r, got := newTestReceiver(t, Options{}, testH264())
	for n := range 200 {
		frame, at := n, time.Duration(n)*40*time.Millisecond
		if n >= 125 {
			frame += 50
		}
		if n >= 100 {
			at = max(7*time.Second, time.Duration(frame)*40*time.Millisecond)
		}
		assert.NoError(t, r.Tracks[0].WriteRTP(packet(n, uint32(frame*3600), true, 0x65, 0x88), epoch.Add(at)))
		if video := got[media.Video]; video[n].PTS-video[0].PTS != int64(frame*3600) {
			t.Fatalf("frame %d has PTS %d", frame, video[n].PTS)
		}
	}
}

// stalledDecoder is a conversion that has not started yet.
type stalledDecoder struct {
	depacketizer
	track *Track
}

func (d stalledDecoder) write(_ *rtp.Packet, pts int64, _ bool, at time.Time) error {
	d.track.observe(pts, at)
	return nil
}

func TestStartWaitsForConversion(t *testing.T) {
	r, got := newTestReceiver(t, Options{}, testH264(), &format.Opus{ChannelCount: 2})
	r.Tracks[1].depacketizer = stalledDecoder{r.Tracks[1].depacketizer, r.Tracks[1]}
	for n := range 150 {
		waited := time.Duration(n) * 40 * time.Millisecond
		err := errors.Join(
			r.Tracks[1].WriteRTP(packet(n, uint32(n*1920), true, 1), epoch.Add(waited)),
			r.Tracks[0].WriteRTP(packet(n, uint32(n*3600), true, 0x65, 0x88), epoch.Add(waited)))
		if started := len(got[media.Video]) > 0; err != nil || started != (waited >= conversionTimeout) {
			t.Fatalf("after %v: started %v, error %v", waited, started, err)
		}
	}
}

func TestClockRateWithoutVideo(t *testing.T) {
	type phase struct{ seconds, speed float64 } // of arrival, relative to real time
	for name, tc := range map[string]struct {
		declared, actual int
		phases           []phase
		rates            []int // that the track uses, in order
	}{
		"congestion":               {44100, 44100, []phase{{20, 1}, {6, 0.73}, {20, 1}}, []int{44100}},
		"lasting congestion":       {44100, 44100, []phase{{5, 1}, {120, 0.73}}, []int{44100}},
		"congestion at the start":  {44100, 44100, []phase{{8, 0.73}, {20, 1}}, []int{44100}},
		"catching up":              {8000, 8000, []phase{{10, 1}, {12, 0.5}, {6, 2}, {20, 1}}, []int{8000}},
		"burst at the start":       {8000, 8000, []phase{{8, 2}, {20, 1}}, []int{8000}},
		"long burst at the start":  {8000, 8000, []phase{{13, 2}, {20, 1}}, []int{8000, 16000, 8000}},
		"wrong rate":               {8000, 16000, []phase{{20, 1}, {6, 0.5}, {20, 1}}, []int{8000, 16000}},
		"wrong rate after a burst": {16000, 8000, []phase{{0.1, 100}, {14, 1}}, []int{16000, 8000}},
	} {
		t.Run(name, func(t *testing.T) {
			r, _ := newTestReceiver(t, Options{}, &format.Opus{ChannelCount: 2})
			track := r.Tracks[0]
			track.EnableFormatDetection(nil)
			track.depacketizer = stalledDecoder{track.depacketizer, track}
			track.setRate(tc.declared)
			n, at, rates := 0, epoch, []int(nil)
			for _, p := range tc.phases {
				for range int(p.seconds * p.speed * 25) {
					assert.NoError(t, track.WriteRTP(packet(n, uint32(n*tc.actual/25), true, 1), at))
					n, at = n+1, at.Add(time.Duration(float64(40*time.Millisecond)/p.speed))
					rates = slices.Compact(append(rates, int(track.clock.rate)))
				}
			}
			if !slices.Equal(rates, tc.rates) {
				t.Errorf("used the rates %v, want %v", rates, tc.rates)
			}
		})
	}
}

// FuzzTrustPackets sends packets to a camera's two tracks. Each has six bytes before its payload:
// length, sequence step, timestamp step and marker, payload type and track, SSRC, and arrival step.
func FuzzTrustPackets(f *testing.F) {
	aac := &mpeg4audio.AudioSpecificConfig{Type: 2, SampleRate: 44100, ChannelConfig: 2}
	video := []format.Format{&format.H264{PayloadTyp: 96, SPS: testSPS, PPS: testPPS, PacketizationMode: 1}, &format.H265{PayloadTyp: 97}, &format.AV1{PayloadTyp: 98}}
	audio := []format.Format{
		&format.MPEG4Audio{PayloadTyp: 99, Config: aac, SizeLength: 13, IndexLength: 3, IndexDeltaLength: 3},
		&format.MPEG4AudioLATM{PayloadTyp: 100, CPresent: true}, &format.MPEG1Audio{}, &format.Opus{PayloadTyp: 101, ChannelCount: 2},
	}
	for which := range byte(16) {
		slice := []byte{2, 1, 1, 96, 0, 4, 0x65, 0x88, 2, 1, 1, 96, 0, 0, 0x65, 0x48, 3, 1, 3, 97, 1, 200, 0x40, 1, 0x0c}
		f.Add(which, slices.Concat(slice, bytes.Repeat([]byte{6, 1, 61, 128 + 99, 0, 100, 0, 16, 0, 16, 1, 2}, 14), slice))
	}
	f.Setenv("PATH", "") // no input may start ffmpeg
	converter := convert.New(sandbox.New(slog.New(slog.DiscardHandler)))
	f.Fuzz(func(t *testing.T, which byte, data []byte) {
		formats := []format.Format{audio[which%4]}
		if n := int(which / 4 % 4); n < len(video) {
			formats = append(formats, video[n])
		}
		r, got := newTestReceiver(t, Options{Converter: converter, ReorderDelay: time.Duration(which/16%2) * 50 * time.Millisecond}, formats...)
		defer r.Close()
		for _, track := range r.Tracks {
			track.EnableFormatDetection(slices.Concat(video, audio))
		}
		var seq [2]int
		var stamp [2]uint32
		for at := epoch; len(data) >= 6 && len(data) >= 6+int(data[0]); {
			n, end := int(^data[3]>>7)%len(r.Tracks), 6+int(data[0])
			seq[n], stamp[n] = seq[n]+int(int8(data[1])), stamp[n]+uint32(int8(data[2])>>1)*3000
			p := packet(seq[n], stamp[n], data[2]&1 != 0, data[6:end:end]...)
			p.PayloadType, p.SSRC, at = data[3]&0x7f, uint32(data[4]), at.Add(time.Duration(data[5])*10*time.Millisecond)
			if r.Tracks[n].WriteRTP(p, at) != nil {
				return
			}
			data = data[end:]
		}
		if !slices.IsSortedFunc(got[media.Video], func(a, b ingest.Packet) int { return cmp.Compare(a.DTS, b.DTS) }) {
			t.Error("video decode times go backwards")
		}
	})
}
