package qmux

import (
	"fmt"

	"github.com/quic-go/quic-go/quicvarint"
)

// Frame types of RFC 9000, section 19, and the frame types that QMux adds.
const (
	framePadding            = 0x00
	frameResetStream        = 0x04
	frameStopSending        = 0x05
	frameStream             = 0x08 // to 0x0f, with the flags below
	frameMaxData            = 0x10
	frameMaxStreamData      = 0x11
	frameMaxStreamsBidi     = 0x12
	frameMaxStreamsUni      = 0x13
	frameDataBlocked        = 0x14
	frameStreamDataBlocked  = 0x15
	frameStreamsBlockedBidi = 0x16
	frameStreamsBlockedUni  = 0x17
	frameConnectionClose    = 0x1c
	frameApplicationClose   = 0x1d
	frameParameters         = 0x3f5153300d0a0d0a
	framePing               = 0x348c67529ef8c7bd
	framePong               = 0x348c67529ef8c7be

	flagFin    = 0x01
	flagLength = 0x02
	flagOffset = 0x04
)

// Transport parameters of RFC 9000, section 18.2.
const (
	paramMaxData          = 0x04
	paramWindowBidiLocal  = 0x05
	paramWindowBidiRemote = 0x06
	paramWindowUni        = 0x07
	paramMaxStreamsBidi   = 0x08
	paramMaxStreamsUni    = 0x09
)

// frame is a decoded QUIC frame. Its kind determines which fields are set.
type frame struct {
	kind   uint64
	stream uint64
	value  uint64 // a limit, an error code or a ping's number
	data   []byte
	fin    bool
}

// parser reads a record, which is one WebSocket message with any number of frames. After an error
// it returns zero values.
type parser struct {
	rest []byte
	err  error
}

func (p *parser) fail(reason string) {
	p.rest, p.err = nil, fmt.Errorf("%w: %s", ErrProtocol, reason)
}

func (p *parser) number() uint64 {
	v, n, err := quicvarint.Parse(p.rest)
	p.rest = p.rest[n:]
	if err != nil {
		p.fail("truncated frame")
	}
	return v
}

func (p *parser) bytes() (b []byte) {
	n := p.number()
	if n > uint64(len(p.rest)) {
		p.fail("truncated frame")
		return nil
	}
	b, p.rest = p.rest[:n], p.rest[n:]
	return b
}

func (p *parser) frame() frame {
	f := frame{kind: p.number()}
	// The low three bits of a STREAM frame's type are flags, so eight types count as frameStream.
	flags := f.kind & (flagFin | flagLength | flagOffset)
	if f.kind-flags == frameStream {
		f.kind = frameStream
	}
	switch f.kind {
	case framePadding:
	case frameStream:
		f.stream, f.fin = p.number(), flags&flagFin != 0
		if flags&flagOffset != 0 {
			p.number() // skip the offset, because TCP delivers in order
		}
		if flags&flagLength != 0 {
			f.data = p.bytes()
		} else {
			f.data, p.rest = p.rest, nil
		}
	case frameResetStream:
		f.stream, f.value, _ = p.number(), p.number(), p.number() // the third is the final size
	case frameStopSending, frameMaxStreamData, frameStreamDataBlocked:
		f.stream, f.value = p.number(), p.number()
	case frameMaxData, frameMaxStreamsBidi, frameMaxStreamsUni, frameDataBlocked,
		frameStreamsBlockedBidi, frameStreamsBlockedUni, framePing, framePong:
		f.value = p.number()
	case frameParameters:
		f.data = p.bytes()
	case frameConnectionClose, frameApplicationClose:
		p.rest = nil
	default:
		p.fail(fmt.Sprintf("unknown frame type %#x", f.kind))
	}
	return f
}

// encode returns the values as QUIC varints.
func encode(values ...uint64) []byte { return appendNumbers(make([]byte, 0, 8*len(values)), values...) }

func appendNumbers(b []byte, values ...uint64) []byte {
	for _, v := range values {
		b = quicvarint.Append(b, v)
	}
	return b
}

// serverParameters returns the frame with the server's transport parameters.
func serverParameters() []byte {
	var b []byte
	for _, p := range [][2]uint64{
		{paramMaxData, 1 << 50}, // the limits on streams already bound memory
		{paramWindowBidiRemote, receiveWindow},
		{paramWindowUni, receiveWindow},
		{paramMaxStreamsBidi, maxStreams},
		{paramMaxStreamsUni, maxStreams},
	} {
		// A parameter is its ID, the length of its value, and the value.
		b = append(b, encode(p[0], uint64(quicvarint.Len(p[1])), p[1])...)
	}
	return append(encode(frameParameters, uint64(len(b))), b...)
}
