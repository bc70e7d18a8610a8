package wire

import (
	"encoding/binary"
	"errors"
)

// FragmentSize is the payload size, in bytes, of every Data frame except a part's last frame. It
// keeps messages under the 16 KiB that all browsers accept.
const FragmentSize = 16000

const (
	headerSize     = 5  // the kind (1 byte) and the sequence number (4)
	dataHeaderSize = 10 // the same, then the part's size (4) and the fragment's index (1)
)

// Kind is the type of a Frame.
type Kind uint8

// The kinds of frames.
const (
	Data Kind = iota + 1 // a fragment of a part
	Ack                  // the whole part has arrived
	Pull                 // requests a part
	Miss                 // refuses a Pull, or tells a child that the part is late
)

// Frame is one data channel message.
type Frame struct {
	Kind Kind
	Seq  uint32

	// The remaining fields are used only by Data frames.
	Size    int // size of the whole part
	Index   int // index of the fragment
	Payload []byte
}

// Fragments returns the number of Data frames for a part of the given size.
func Fragments(size int) int { return (size + FragmentSize - 1) / FragmentSize }

// Split encodes a part as Data frames.
func Split(seq uint32, data []byte) [][]byte {
	frames := make([][]byte, Fragments(len(data)))
	for i := range frames {
		payload := data[i*FragmentSize : min((i+1)*FragmentSize, len(data))]
		frames[i] = Frame{Data, seq, len(data), i, payload}.Encode()
	}
	return frames
}

// Encode returns the frame's bytes.
func (f Frame) Encode() []byte {
	b := append(make([]byte, 0, dataHeaderSize+len(f.Payload)), byte(f.Kind))
	b = binary.BigEndian.AppendUint32(b, f.Seq)
	if f.Kind != Data {
		return b
	}
	b = binary.BigEndian.AppendUint32(b, uint32(f.Size))
	return append(append(b, byte(f.Index)), f.Payload...)
}

// ParseFrame decodes and validates a frame. The payload shares b's memory.
func ParseFrame(b []byte) (Frame, error) {
	if len(b) < headerSize {
		return Frame{}, errors.New("frame is truncated")
	}
	f := Frame{Kind: Kind(b[0]), Seq: binary.BigEndian.Uint32(b[1:])}
	if f.Kind >= Ack && f.Kind <= Miss && len(b) == headerSize {
		return f, nil
	}
	if f.Kind != Data || len(b) <= dataHeaderSize {
		return Frame{}, errors.New("invalid frame kind or length")
	}
	size := binary.BigEndian.Uint32(b[headerSize:])
	if size > MaxPartSize {
		return Frame{}, errors.New("part is too large")
	}
	f.Size, f.Index, f.Payload = int(size), int(b[dataHeaderSize-1]), b[dataHeaderSize:]
	if len(f.Payload) != min(FragmentSize, f.Size-f.Index*FragmentSize) {
		return Frame{}, errors.New("fragment does not fit its part")
	}
	return f, nil
}
