package rtp

import (
	"bytes"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/pion/rtp"

	"shoal/ingest"
	"shoal/ingest/convert"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/sys/sandbox"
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
			if err != nil {
				t.Fatal(err)
			}
			r.Tracks[1].TrustPackets(nil)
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
			if d := media.Ticks(video[packets-1].PTS, videoRate) - media.Ticks(audio[len(audio)-1].PTS, convert.OutputRate); d.Abs() > 150*time.Millisecond {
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
		if err := r.Tracks[0].WriteRTP(packet(n, uint32(frame*3600), true, 0x65, 0x88), epoch.Add(at)); err != nil {
			t.Fatal(err)
		}
		if video := got[media.Video]; video[n].PTS-video[0].PTS != int64(frame*3600) {
			t.Fatalf("frame %d has PTS %d", frame, video[n].PTS)
		}
	}
}

// stalledDecoder is a conversion that has not started yet.
type stalledDecoder struct {
	decoder
	track *Track
}

func (d stalledDecoder) write(_ *rtp.Packet, pts int64, _ bool, at time.Time) error {
	d.track.observe(pts, at)
	return nil
}

func TestStartWaitsForConversion(t *testing.T) {
	r, got := newTestReceiver(t, Options{}, testH264(), &format.Opus{ChannelCount: 2})
	r.Tracks[1].decoder = stalledDecoder{r.Tracks[1].decoder, r.Tracks[1]}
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
