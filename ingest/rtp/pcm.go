package rtp

import (
	"cmp"
	"context"
	"time"

	"github.com/pion/rtp"

	"shoal/ingest"
	"shoal/ingest/convert"
)

// pcmDepacketizer converts G.711 and linear PCM to AAC.
type pcmDepacketizer struct {
	track      *Track
	stream     *convert.Stream
	sampleSize int   // bytes per sample of all channels
	err        error // the first error from the session
}

func newPCM(ctx context.Context, t *Track, in convert.Input, bits int) (*pcmDepacketizer, error) {
	d := &pcmDepacketizer{track: t, sampleSize: in.Channels * bits / 8}
	var err error
	d.stream, err = t.receiver.opts.Converter.Start(ctx, in, func(p ingest.Packet) {
		d.err = cmp.Or(d.err, t.send(p))
	})
	return d, err
}

func (d *pcmDepacketizer) write(p *rtp.Packet, pts int64, _ bool, at time.Time) error {
	// Track.observe relates timestamps to arrival times. For other codecs, it gets the timestamp of
	// a packet's last frame. PCM has no frames, so assume that the last frame is as long as a video
	// frame.
	packetSamples := int64(len(p.Payload) / d.sampleSize)
	frameSamples := assumedFrameTicks * int64(d.track.clock.rate) / videoClockRate
	lastFrameStart := pts + max(packetSamples-frameSamples, 0)
	d.track.observe(lastFrameStart, at)
	err := d.stream.WriteSamples(pts, p.Payload)
	return cmp.Or(d.err, err)
}

func (d *pcmDepacketizer) reordered() bool { return false }

func (d *pcmDepacketizer) close() { _ = d.stream.Close() } // at worst, the last frames are missing
