package codec

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"shoal/internal/media"
)

// OBU types and header flags (AV1 specification, sections 5.3.2 and 6.2.2).
const (
	obuSequenceHeader    = 1
	obuTemporalDelimiter = 2
	obuFrameHeader       = 3
	obuFrame             = 6
	obuTileList          = 8
	obuPadding           = 15

	obuHasExtension = 4
	obuHasSize      = 2
)

// obu is an open bitstream unit (OBU), the basic element of an AV1 stream. This package parses OBUs
// itself, because mediacommon's reader copies every unit and rejects the extension header. Encoders
// with temporal layers write that header.
type obu struct{ header, payload []byte }

func (o obu) kind() byte { return o.header[0] >> 3 }

// appendTo appends the unit with a size field.
func (o obu) appendTo(b []byte) []byte {
	b = append(append(b, o.header[0]|obuHasSize), o.header[1:]...)
	return append(binary.AppendUvarint(b, uint64(len(o.payload))), o.payload...)
}

// cutOBU returns the first unit of data, which must not be empty. A unit without a size field
// extends to the end.
func cutOBU(data []byte) (o obu, rest []byte, err error) {
	headerSize := 1
	if data[0]&obuHasExtension != 0 {
		headerSize = 2
	}
	const forbiddenBit = 0x80
	if data[0]&forbiddenBit != 0 || len(data) < headerSize {
		return obu{}, nil, errors.New("invalid OBU header")
	}
	o.header, rest = data[:headerSize], data[headerSize:]
	size := uint64(len(rest))
	if data[0]&obuHasSize != 0 {
		var fieldLength int
		size, fieldLength = binary.Uvarint(rest)
		if fieldLength <= 0 || size > uint64(len(rest)-fieldLength) {
			return obu{}, nil, errors.New("truncated OBU")
		}
		rest = rest[fieldLength:]
	}
	o.payload = rest[:size]
	return o, rest[size:], nil
}

// Access reads a temporal unit in the low-overhead format and returns it as the ISOBMFF binding
// requires (section 2.4): without delimiters and padding, and with the sequence header before each
// keyframe. The error wraps ErrAV1Unit or ErrAV1Config.
func (c *AV1) Access(data []byte) (media.ParsedUnit, error) {
	var access media.ParsedUnit
	active, hasFrame := c, false
	out := make([]byte, 0, len(data))
	for len(data) > 0 {
		o, rest, err := cutOBU(data)
		if err != nil {
			return media.ParsedUnit{}, fmt.Errorf("%w: %w", ErrAV1Unit, err)
		}
		data = rest
		switch o.kind() {
		case obuTemporalDelimiter, obuTileList, obuPadding:
			continue
		case obuSequenceHeader:
			// A changed sequence header replaces the codec. The header is not copied here, because
			// it is put before each keyframe below.
			if access.Next == nil && !bytes.Equal(o.payload, c.header) {
				if active, err = newAV1(o.payload); err != nil {
					return media.ParsedUnit{}, err
				}
				access.Next = active
			}
			continue
		case obuFrame, obuFrameHeader:
			if !hasFrame && len(o.payload) > 0 {
				hasFrame = true
				// A keyframe starts with the bits 0001: show_existing_frame = 0,
				// frame_type = KEY_FRAME, show_frame = 1. A still picture is always a keyframe.
				access.Key = o.payload[0]>>4 == 1 || active.info.ReducedStillPictureHeader
			}
		}
		out = o.appendTo(out)
	}
	if access.Key {
		// After its fixed header, the av1C record holds the sequence header as a complete OBU.
		out = append(bytes.Clone(active.config[av1CHeaderSize:]), out...)
	}
	if hasFrame {
		access.Payload = out
	}
	return access, nil
}
