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
	// applies until the first transcoded frame, because ffmpeg starts slowly on a busy Raspberry
	// Pi.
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
	maxLagMillis  int64 // how far audio may be behind, in ms; 0 for maxAudioLagMillis
	codecDeclared bool  // the last audio packet declared a codec
	videoStarted  bool  // video has been sent

	held         []ingest.Packet
	heldBytes    int
	hasAudioTime bool
	audioMillis  int64 // decode time that audio has reached, in ms
}

// setExpectAudio sets whether the program has audio.
func (il *interleaver) setExpectAudio(audio bool) {
	// If the program had no audio so far, audioMillis is out of date.
	il.hasAudioTime = il.hasAudioTime && il.expectAudio
	il.expectAudio = audio
}

// writeVideo holds a video frame until the audio has caught up with it. It sends all held frames at
// once if waiting is pointless: there is no audio, the audio has stalled, the video's clock has
// jumped back, or too much is held.
func (il *interleaver) writeVideo(p ingest.Packet) error {
	t := decodeMillis(p)
	if !il.hasAudioTime {
		// Assume that the audio is just too far behind for this frame to be released. The first
		// frame then waits too, so that the broadcast starts with both tracks.
		il.hasAudioTime, il.audioMillis = true, t-videoLeadMillis-1
	}
	jumpedBack := len(il.held) > 0 && t < decodeMillis(il.held[len(il.held)-1])
	stalled := t-il.audioMillis > max(il.maxLagMillis, maxAudioLagMillis)
	il.held, il.heldBytes = append(il.held, p), il.heldBytes+len(p.Data)
	if !il.expectAudio || stalled || jumpedBack || len(il.held) > maxHeldFrames || il.heldBytes > maxHeldBytes {
		il.flush()
	}
	il.release()
	return il.err
}

func (il *interleaver) writeAudio(p ingest.Packet) {
	firstAfterCodecChange := il.codecDeclared
	il.codecDeclared = p.Codec != nil
	if il.codecDeclared {
		il.send(p)
		return
	}
	il.hasAudioTime, il.audioMillis = true, decodeMillis(p)
	il.maxLagMillis = min(il.maxLagMillis, maxConversionLagMillis) // ends the allowance for ffmpeg's start
	// The session switches to a new audio codec at the next keyframe. The first audio frame with
	// that codec must therefore be sent before the held video.
	if firstAfterCodecChange && il.videoStarted {
		defer il.release()
	} else {
		il.release()
	}
	il.send(p)
}

// release sends the held video frames that are at most videoLeadMillis ahead of the audio.
func (il *interleaver) release() {
	n := 0
	for ; n < len(il.held) && decodeMillis(il.held[n]) <= il.audioMillis+videoLeadMillis; n++ {
		il.send(il.held[n])
		il.heldBytes -= len(il.held[n].Data)
	}
	il.held = slices.Delete(il.held, 0, n)
}

// flush sends all held video without waiting for audio.
func (il *interleaver) flush() {
	for _, p := range il.held {
		il.send(p)
	}
	il.held, il.heldBytes = slices.Delete(il.held, 0, len(il.held)), 0
}

func (il *interleaver) send(p ingest.Packet) {
	if il.err == nil {
		p.Arrival = time.Now()
		il.videoStarted = il.videoStarted || p.Kind == media.Video && p.Codec == nil
		il.err = il.sink.Packet(p)
	}
}

func decodeMillis(p ingest.Packet) int64 {
	millis, _ := p.Millis()
	return millis
}
