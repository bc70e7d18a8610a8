package normalize

import (
	"time"

	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// videoTimescale is the number of ticks per second for video. At this rate, a millisecond and the
// frame durations of all common frame rates are whole numbers of ticks.
const videoTimescale = 90000

// run is a stretch of media with one clock and fixed codec parameters, opened by a media.Begin.
type run struct {
	open      bool
	origin    int64       // time 0, on the encoder's clock, in milliseconds
	video     media.Codec // nil if the run has no such track
	audio     media.Codec
	audioRate uint32 // the audio track's timescale
}

// beginRun opens a run whose time 0 is the given time of the encoder's clock.
func (n *Normalizer) beginRun(reason string, origin int64) error {
	if err := n.endRun(); err != nil {
		return err
	}
	// The new run may continue a GOP, so the decoder's state carries over.
	n.fill = videoFill{repeater: n.fill.repeater, backoffUntil: n.fill.backoffUntil}
	n.run = run{open: true, origin: origin, video: n.video.codec, audio: n.audio.codec}
	b := media.Begin{
		VideoExpected: n.announced.Video || n.video.codec != nil,
		Reason:        reason,
		Origin:        time.Duration(origin) * time.Millisecond,
	}
	if c := n.run.video; c != nil {
		t := media.Track{
			ID: VideoTrack, Codec: c, Timescale: videoTimescale, Language: "und",
			FrameRate: n.declaredFrameRate(), Bitrate: max(n.announced.VideoBitrate, 0),
		}
		if p, ok := c.(codec.Video); ok {
			t.Width, t.Height = p.DisplayWidth(), p.Height()
		}
		b.Tracks = append(b.Tracks, t)
	}
	if c := n.run.audio; c != nil {
		// Default to 48 kHz for codecs that report no sample rate (Opus).
		t := media.Track{ID: AudioTrack, Codec: c, Timescale: 48000, Language: "und", Bitrate: max(n.announced.AudioBitrate, 0)}
		if s, ok := c.(codec.Audio); ok && s.SampleRate() > 0 {
			t.Timescale, t.Channels = uint32(s.SampleRate()), s.Channels()
		}
		n.run.audioRate = t.Timescale
		b.Tracks = append(b.Tracks, t)
	}
	n.video.beginRun()
	n.audio.beginRun(n.run.audio, n.run.audioRate)
	n.stats.Runs++
	n.stats.LastReason = reason
	n.cfg.Metrics.countRun(reason)
	return n.sink.Begin(b)
}

// jumpReason returns the reason for a new run after a timestamp jump: "late" if the track really
// paused, or "clock" if only its clock moved. Segmentation does not depend on the reason.
func jumpReason(step int64, pause time.Duration) string {
	if step > 0 && pause >= time.Duration(step)*time.Millisecond/2 {
		return "late"
	}
	return "clock"
}

// emit sends a unit to the sink.
func (n *Normalizer) emit(s *sample, track uint32, dts, pts, duration int64) error {
	n.stats.track(s.kind).Units++
	n.cfg.Metrics.countUnit(s.kind)
	return n.sink.Unit(media.Unit{
		Track: track, DTS: dts, PTS: pts, Duration: duration, Key: s.key, Recovery: s.recovery,
		Filler: s.filler, Payload: s.payload, Arrival: s.arrival,
	})
}
