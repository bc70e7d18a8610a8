package encoder

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// ErrFLV means that the input is not an FLV file or has no frames.
var ErrFLV = errors.New("not an FLV file with audio or video")

// flvReader reads the tags of an FLV file (Adobe Flash Video File Format 10.1, annex E).
type flvReader struct{ r *bufio.Reader }

func newFLVReader(r io.Reader) (*flvReader, error) {
	f := &flvReader{bufio.NewReader(r)}
	var h [9]byte
	if _, err := io.ReadFull(f.r, h[:]); err != nil {
		return nil, errors.Join(ErrFLV, err)
	}
	if string(h[:3]) != "FLV" {
		return nil, ErrFLV
	}
	// Skip the rest of a longer header, and PreviousTagSize0.
	headerSize := int64(binary.BigEndian.Uint32(h[5:]))
	skip := headerSize - int64(len(h)) + 4
	if headerSize < int64(len(h)) {
		return nil, fmt.Errorf("%w: header of %d bytes", ErrFLV, headerSize)
	}
	if _, err := io.CopyN(io.Discard, f.r, skip); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrFLV, err)
	}
	return f, nil
}

// next returns the next tag. It returns io.EOF at the end, and io.ErrUnexpectedEOF if the file is
// truncated.
func (f *flvReader) next() (Tag, error) {
	// A tag's header holds the type, the size (3 bytes), the time (3 bytes, and then its highest
	// byte) and a stream ID (3 bytes, always 0).
	var h [11]byte
	if _, err := io.ReadFull(f.r, h[:]); err != nil {
		return Tag{}, err
	}
	size := int64(h[1])<<16 | int64(h[2])<<8 | int64(h[3])
	var body bytes.Buffer // grows with the actual data, not the declared size
	// The body is followed by the 4-byte PreviousTagSize. A file may end without that field.
	if n, err := io.CopyN(&body, f.r, size+4); err != nil && n < size {
		return Tag{}, io.ErrUnexpectedEOF
	}
	const typeBits = 0x1f // the higher bits are reserved or the unused Filter flag
	return Tag{
		Type: Type(h[0] & typeBits),
		Time: int64(h[7])<<24 | int64(h[4])<<16 | int64(h[5])<<8 | int64(h[6]),
		Data: body.Bytes()[:size:size],
	}, nil
}

// appendTag appends a tag and its PreviousTagSize.
func appendTag(b []byte, t Tag) []byte {
	size, ms := len(t.Data), uint32(t.Time)
	b = append(b, byte(t.Type), byte(size>>16), byte(size>>8), byte(size),
		byte(ms>>16), byte(ms>>8), byte(ms), byte(ms>>24), 0, 0, 0)
	b = append(b, t.Data...)
	return binary.BigEndian.AppendUint32(b, uint32(11+size))
}

// appendHeader appends the file header and PreviousTagSize0.
func appendHeader(b []byte, audio, video bool) []byte {
	var flags byte
	if audio {
		flags |= 4
	}
	if video {
		flags |= 1
	}
	// The signature is followed by version 1, the flags, the header's size (9) and
	// PreviousTagSize0.
	return append(b, 'F', 'L', 'V', 1, flags, 0, 0, 0, 9, 0, 0, 0, 0)
}

// ReadFLV calls the given function for every tag of an FLV file of any length. If the function
// returns an error, ReadFLV stops and returns that error. It returns ErrFLV if the input is not
// FLV, and io.ErrUnexpectedEOF if it is truncated.
func ReadFLV(r io.Reader, visit func(Tag) error) error {
	f, err := newFLVReader(r)
	if err != nil {
		return err
	}
	for {
		t, err := f.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := visit(t); err != nil {
			return err
		}
	}
}
