package rtmp

import (
	"context"
	"errors"

	"shoal/ingest"
	"shoal/ingest/convert"
	"shoal/ingest/flv"
	"shoal/ingest/guard"
	"shoal/internal/media"
)

// g711Conversion is the conversion of a connection's G.711 audio to AAC.
type g711Conversion struct {
	stream *convert.Stream // nil until G.711 arrives
	input  convert.Input
	time   int64 // decode time of the last tag in milliseconds, unwrapped
	err    error // the session's first error
}

// convertG711 passes an audio message to the converter if it holds G.711, and reports whether it
// did.
func (c *connection) convertG711(m guard.Message) (bool, error) {
	law, channels, samples := flv.G711(m.Payload)
	if m.Kind != guard.Audio || law == "" || c.server.Converter == nil {
		return false, nil
	}
	conversion := &c.g711
	in := convert.Input{Format: law, SampleRate: flv.G711Rate, Channels: channels}
	if conversion.stream == nil {
		// Server shutdown must not cancel the conversion, because closeSession still has to flush
		// it.
		stream, err := c.server.Converter.Start(context.WithoutCancel(c.server.ctx), in, c.sendConverted)
		if err != nil {
			unsupported := &flv.UnsupportedError{Kind: media.Audio, Codec: "G.711"}
			return true, c.refuse(mediaRefusal(errors.Join(unsupported, err)))
		}
		*conversion = g711Conversion{stream: stream, input: in, time: int64(m.Timestamp)}
	} else if in != conversion.input {
		// The running conversion has a fixed input format, so a tag in another one counts as
		// malformed.
		return true, c.handleParseError(flv.ErrMalformed)
	}
	// Extend the 32-bit timestamp to 64 bits by adding its signed difference from the last one.
	conversion.time += int64(int32(m.Timestamp - uint32(conversion.time)))
	c.malformedCount = 0
	writeErr := conversion.stream.WriteSamples(conversion.time*flv.G711Rate/1000, samples)
	// WriteSamples calls sendConverted, which leaves the session's error in conversion.err.
	if err := errors.Join(writeErr, conversion.err); err != nil {
		return true, c.refuse(packetRefusal(err))
	}
	return true, nil
}

// sendConverted passes an AAC packet from the converter to the session. It first converts the
// timestamp to RTMP's 32-bit millisecond clock, which the connection's video uses.
func (c *connection) sendConverted(p ingest.Packet) {
	ms, _ := p.Millis()
	p.Time, p.Timescale = uint32(ms), 0
	if c.g711.err == nil {
		c.server.packets[guard.Audio].Inc()
		c.g711.err = c.session.Packet(p)
	}
}

func (g *g711Conversion) close() {
	if g.stream != nil {
		_ = g.stream.Close() // the session is ending anyway
	}
}
