package mpegaudio

import (
	"bufio"
	"bytes"
	"errors"
	"io"
)

const (
	// confirmations is how many further frame headers must follow before a sync word is accepted.
	confirmations = 2
	// maxJunk is the maximum number of bytes to skip between two frames, not counting ID3v2 tags.
	maxJunk = 1 << 20
	// bufferSize is large enough to check those headers even at the largest frame size, 8,191
	// bytes.
	bufferSize = 32 << 10

	id3HeaderSize = 10
)

// ErrNoFrames is returned if a megabyte of input contains no frame.
var ErrNoFrames = errors.New("no MP3 or AAC frames found")

// Reader splits a stream into frames. It skips ID3v2 tags, junk and the tag frames of MP3 files.
type Reader struct {
	in     *bufio.Reader
	format Format // format of the previous frame; zero while searching
	err    error  // read error of the input, returned once the buffer is used up
}

// NewReader returns a Reader for r.
func NewReader(r io.Reader) *Reader { return &Reader{in: bufio.NewReaderSize(r, bufferSize)} }

// Next returns the next frame, which the caller owns. An incomplete last frame is dropped.
func (r *Reader) Next() (Header, []byte, error) {
	for junk := 0; junk <= maxJunk; {
		b := r.peek(id3HeaderSize)
		if len(b) < HeaderSize {
			return Header{}, nil, r.err // peek returns too few bytes only after an error, such as io.EOF
		}
		if size := id3Size(b); size > 0 {
			r.discard(size)
			continue
		}
		h, ok := ParseHeader(b)
		// Skip one byte unless a whole frame starts here. Junk can look like a header, so a frame
		// whose format differs from the previous frame must be confirmed by those that follow.
		isNewFormat := h.Format != r.format
		if !ok || len(r.peek(h.Size)) < h.Size || isNewFormat && !r.confirm(h) {
			r.format = Format{}
			r.discard(1)
			junk++
			continue
		}
		r.format = h.Format
		frame := bytes.Clone(r.peek(h.Size))
		r.discard(h.Size)
		if !isInfoFrame(h, frame) {
			return h, frame, nil
		}
	}
	return Header{}, nil, ErrNoFrames
}

// confirm reports whether frames of the same format, or the end of the input, follow h.
func (r *Reader) confirm(h Header) bool {
	at := h.Size
	for range confirmations {
		b := r.peek(at + HeaderSize)
		if len(b) == at { // the input ends exactly after a frame
			return true
		}
		next, ok := ParseHeader(b[min(at, len(b)):])
		if !ok || next.Format != h.Format {
			return false
		}
		at += next.Size
	}
	return true
}

// peek returns up to n bytes. It does not read again after an error.
func (r *Reader) peek(n int) []byte {
	if r.err != nil {
		n = min(n, r.in.Buffered())
	}
	b, err := r.in.Peek(n)
	if err != nil {
		r.err = err
	}
	return b
}

// discard skips up to n bytes. Like peek, it stores a read error in r.err and does not read again.
func (r *Reader) discard(n int) {
	if r.err != nil {
		n = min(n, r.in.Buffered())
	}
	if _, err := r.in.Discard(n); err != nil {
		r.err = err
	}
}

// id3Size returns the size of the ID3v2 tag at the start of b, or 0 (ID3v2.4, section 3.1).
func id3Size(b []byte) int {
	// The header is "ID3", a major version from 2 to 4, revision 0, flags, and the size in four
	// bytes of seven bits each.
	if len(b) < id3HeaderSize || string(b[:3]) != "ID3" || b[3] < 2 || b[3] > 4 || b[4] != 0 || (b[6]|b[7]|b[8]|b[9])&0x80 != 0 {
		return 0
	}
	size := id3HeaderSize + int(b[6])<<21 + int(b[7])<<14 + int(b[8])<<7 + int(b[9])
	if hasFooter := b[5]&0x10 != 0; hasFooter {
		size += id3HeaderSize
	}
	return size
}
