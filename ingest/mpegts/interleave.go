package mpegts

import (
	"slices"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
)

const (
	// videoLeadMillis is how far video may run ahead of audio, in ms.
	videoLeadMillis = 100
	// maxAudioLagMillis is how far audio may be behind before video stops waiting for it, in ms.
	maxAudioLagMillis = 1500
	// maxConversionLagMillis replaces maxAudioLagMillis for transcoded audio. maxStartLagMillis
	// applies until the first transcoded frame, because ffmpeg starts slowly on a busy Raspberry Pi.
	maxConversionLagMillis, maxStartLagMillis = 3000, 10_000
	maxHeldFrames, maxHeldBytes               = 1024, 16 << 20
)

// interleaver holds video back until audio has caught up. Muxers batch up to half a second of
// audio per payload, so audio arrives later than video. Without the interleaver, the session would
// treat that delay as a gap and insert silence.
type interleaver struct {
	sink          Sink
	err           error // the first error from the sink
	expectAudio   bool
	maxLag        int64 // ms; 0 for maxAudioLagMillis
	codecDeclared bool  // the last audio packet declared a codec
	videoStarted  bool  // video has been sent

	held         []ingest.Packet
	heldBytes    int
	hasAudioTime bool
	audioTime    int64 // decode time that audio has reached, in ms
}

// setExpectAudio sets whether the program has audio.
func (v *interleaver) setExpectAudio(audio bool) {
	v.hasAudioTime = v.hasAudioTime && v.expectAudio
	v.expectAudio = audio
}

func (v *interleaver) writeVideo(p ingest.Packet) error {
	t := decodeMillis(p)
	if !v.hasAudioTime { // the first frame waits too, so that the broadcast starts with both tracks
		v.hasAudioTime, v.audioTime = true, t-videoLeadMillis-1
	}
	jumpedBack := len(v.held) > 0 && t < decodeMillis(v.held[len(v.held)-1])
	stalled := t-v.audioTime > max(v.maxLag, maxAudioLagMillis)
	v.held, v.heldBytes = append(v.held, p), v.heldBytes+len(p.Data)
	if !v.expectAudio || stalled || jumpedBack || len(v.held) > maxHeldFrames || v.heldBytes > maxHeldBytes {
		v.flush()
	}
	v.release()
	return v.err
}

func (v *interleaver) writeAudio(p ingest.Packet) {
	firstAfterCodecChange := v.codecDeclared
	if v.codecDeclared = p.Codec != nil; v.codecDeclared {
		v.send(p)
		return
	}
	v.hasAudioTime, v.audioTime, v.maxLag = true, decodeMillis(p), min(v.maxLag, maxConversionLagMillis)
	// The session switches to a new audio codec at the next keyframe. The first audio frame with
	// that codec must therefore be sent before the held video.
	if firstAfterCodecChange && v.videoStarted {
		defer v.release()
	} else {
		v.release()
	}
	v.send(p)
}

// release sends the held video frames that are at most videoLeadMillis ahead of the audio.
func (v *interleaver) release() {
	n := 0
	for ; n < len(v.held) && decodeMillis(v.held[n]) <= v.audioTime+videoLeadMillis; n++ {
		v.send(v.held[n])
		v.heldBytes -= len(v.held[n].Data)
	}
	v.held = slices.Delete(v.held, 0, n)
}

// flush sends all held video without waiting for audio.
func (v *interleaver) flush() {
	for _, p := range v.held {
		v.send(p)
	}
	v.held, v.heldBytes = slices.Delete(v.held, 0, len(v.held)), 0
}

func (v *interleaver) send(p ingest.Packet) {
	if v.err == nil {
		p.Arrival, v.videoStarted = time.Now(), v.videoStarted || p.Kind == media.Video && p.Codec == nil
		v.err = v.sink.Packet(p)
	}
}

func decodeMillis(p ingest.Packet) int64 {
	t, _ := p.Millis()
	return t
}
