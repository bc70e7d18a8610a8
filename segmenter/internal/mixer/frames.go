package mixer

import (
	"time"

	"shoal/internal/media"
	"shoal/internal/media/codec"
)

const (
	opusRate = 48000
	// frameDuration is the usual duration of a packet, and that of converted and silent ones.
	frameDuration = 20 * time.Millisecond
	// maxDrift is how far the time at which a packet is played may differ from its own start time.
	maxDrift = 50 * time.Millisecond
	// margin is how far beyond a segment packets can be needed: maxDrift and the longest packet.
	margin = maxDrift + 120*time.Millisecond
)

// stereo is the codec of every language. A stereo decoder also accepts mono packets.
var stereo, _ = codec.NewOpus(2) // the channel count is valid

// frame is an Opus packet.
type frame struct {
	start time.Duration
	ticks int64
	data  []byte

	// An interpreter's start is on the parent's clock, and can change. These identify the packet.
	run       *run
	timestamp time.Duration
}

func (f *frame) end() time.Duration { return f.start + media.TicksToDuration(f.ticks, opusRate) }

// frames is in the order of the source.
type frames []frame

func isOpus(t *media.Track) bool { return t != nil && t.Codec.RFC6381() == stereo.RFC6381() }

func appendFrames(all frames, c *media.Chunk, from, to time.Duration) frames {
	for sample := range c.Samples() {
		start := media.TicksToDuration(sample.DTS, c.Timescale)
		unit, err := stereo.Access(sample.Payload)
		if err == nil && start >= from && start < to {
			all = append(all, frame{start: start, ticks: unit.Samples, data: sample.Payload})
		}
	}
	return all
}
