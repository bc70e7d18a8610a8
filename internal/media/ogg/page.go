// Package ogg reads and writes the pages of a live Ogg stream (RFC 3533). Unlike file readers, it
// resynchronizes after damage and leaves the handling of chained streams to the caller.
package ogg

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"math/bits"
)

// Magic starts every page.
const Magic = "OggS"

// Page flags.
const (
	Continued = 1 << iota // the page starts in the middle of a packet
	First                 // first page of a logical stream
)

const (
	headerSize  = 27
	crcOffset   = 22
	maxPageSize = headerSize + 255 + 255*255
	// maxJunk limits the bytes that are skipped or fail their checksum; see ErrNoPages.
	maxJunk = 1 << 20
)

// ErrNoPages is returned once the input has contained a megabyte more damaged data than valid data.
var ErrNoPages = errors.New("no valid Ogg pages found")

// Page is a whole page with a valid checksum.
type Page []byte

// Flags returns a combination of Continued and First.
func (p Page) Flags() byte { return p[5] & (Continued | First) }

// Serial identifies the page's logical stream.
func (p Page) Serial() uint32 { return binary.LittleEndian.Uint32(p[14:]) }

// Sequence is the page's number within its logical stream.
func (p Page) Sequence() uint32 { return binary.LittleEndian.Uint32(p[18:]) }

// Body returns the packet data.
// It follows the segment table, whose length is in byte 26.
func (p Page) Body() []byte { return p[headerSize+int(p[26]):] }

// lacing returns the segment table: the size of each segment of the body.
func (p Page) lacing() []byte { return p[headerSize : headerSize+int(p[26])] }

// MaxPagePacket is the size of the largest packet that fits in a page.
const MaxPagePacket = 255*255 - 1

// NewPage returns a page that holds one packet of at most MaxPagePacket bytes.
func NewPage(flags byte, serial, sequence uint32, granule int64, packet []byte) Page {
	p := append(Page(Magic), 0, flags)
	p = binary.LittleEndian.AppendUint64(p, uint64(granule))
	p = binary.LittleEndian.AppendUint32(p, serial)
	p = binary.LittleEndian.AppendUint32(p, sequence)
	// Append a placeholder for the checksum, the number of segments, and their sizes: 255 for each
	// full segment, and then the remainder, which may be 0.
	p = append(p, 0, 0, 0, 0, byte(len(packet)/255+1))
	p = append(p, bytes.Repeat([]byte{255}, len(packet)/255)...)
	p = append(append(p, byte(len(packet)%255)), packet...)
	binary.LittleEndian.PutUint32(p[crcOffset:], checksum(p))
	return p
}

// checksum is CRC-32 with the IEEE polynomial, but with the opposite bit order and no inversion.
func checksum(p Page) uint32 {
	// hash/crc32 implements only the usual variant. Reversing the bits of the input and of the
	// result changes the bit order, and the two ^ operators cancel its inversions. The checksum
	// field itself counts as zero.
	reversed := make([]byte, len(p))
	for i, b := range p {
		reversed[i] = bits.Reverse8(b)
	}
	clear(reversed[crcOffset : crcOffset+4])
	return bits.Reverse32(^crc32.Update(^uint32(0), crc32.IEEETable, reversed))
}

// Reader splits a stream into pages and skips damaged data.
type Reader struct {
	in   *bufio.Reader
	junk int
}

// NewReader returns a Reader for r.
func NewReader(r io.Reader) *Reader { return &Reader{in: bufio.NewReaderSize(r, maxPageSize)} }

// Next returns the next page, which the caller owns. An incomplete last page is dropped.
func (r *Reader) Next() (Page, error) {
	for r.junk <= maxJunk {
		p, err := r.peek()
		if err != nil {
			return nil, err
		}
		if p != nil && checksum(p) == binary.LittleEndian.Uint32(p[crcOffset:]) {
			// Valid data makes up for earlier damage, so that occasional errors never end a long
			// stream.
			r.junk = max(r.junk-len(p), 0)
			p = bytes.Clone(p)
			_, err = r.in.Discard(len(p))
			return p, err
		}
		// Skip only one byte, because a real page may start inside the rejected one. A page with a
		// wrong checksum still counts as junk with its whole length, so that maxJunk also bounds
		// the time spent on computing checksums.
		r.junk += 1 + len(p)
		_, _ = r.in.Discard(1) // cannot fail, because the byte is buffered
	}
	return nil, ErrNoPages
}

// peek returns the unverified page at the current position, or nil if none starts there.
func (r *Reader) peek() (Page, error) {
	b, err := r.in.Peek(headerSize)
	if err != nil {
		return nil, err
	}
	if string(b[:5]) != Magic+"\x00" { // the zero is the format's version
		return nil, nil
	}
	// Byte 26, the header's last, is the length of the segment table that follows.
	if b, err = r.in.Peek(headerSize + int(b[26])); err != nil {
		return nil, err
	}
	size := len(b)
	for _, n := range Page(b).lacing() {
		size += int(n)
	}
	return r.in.Peek(size)
}
