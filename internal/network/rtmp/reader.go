package rtmp

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// ErrProtocol means that the server violated the protocol or exceeded the client's limits.
var ErrProtocol = errors.New("RTMP protocol violation by server")

// Limits on what a server may send. A publisher receives only small replies and status messages.
const (
	maxMessage = 1 << 20
	maxStreams = 64
)

// reader reassembles messages from chunks. It is not safe for concurrent use.
type reader struct {
	r         *bufio.Reader
	bytesRead uint32 // bytes read, modulo 2^32, as acknowledgements count them
	chunkSize int
	streams   map[uint32]*partialMessage
}

// partialMessage is a message that is still being reassembled.
type partialMessage struct {
	message
	length   int
	extended bool
}

func newReader(r io.Reader) *reader {
	return &reader{r: bufio.NewReaderSize(r, 4<<10), chunkSize: 128, streams: map[uint32]*partialMessage{}}
}

func (r *reader) read(b []byte) error {
	n, err := io.ReadFull(r.r, b)
	r.bytesRead += uint32(n)
	return err
}

// next returns the next complete message. It does not track timestamps, which a publisher does not
// need.
func (r *reader) next() (message, error) {
	for {
		p, err := r.readChunk()
		if err != nil {
			return message{}, err
		}
		if len(p.body) < p.length {
			continue
		}
		m := p.message
		p.body = nil
		if m.typ == SetChunkSize {
			if len(m.body) < 4 {
				return message{}, fmt.Errorf("%w: truncated Set Chunk Size message", ErrProtocol)
			}
			r.chunkSize = int(binary.BigEndian.Uint32(m.body) & 0x7fffffff) // the size has 31 bits
			if r.chunkSize == 0 {
				return message{}, fmt.Errorf("%w: chunk size 0", ErrProtocol)
			}
		}
		return m, nil
	}
}

// readChunk reads one chunk and returns the message that it belongs to (section 5.3.1).
func (r *reader) readChunk() (*partialMessage, error) {
	var b [11]byte
	if err := r.read(b[:1]); err != nil {
		return nil, err
	}
	format, id := b[0]>>6, uint32(b[0]&0x3f)
	if id < 2 { // the chunk stream ID is in the next one or two bytes
		n := int(id) + 1
		if err := r.read(b[:n]); err != nil {
			return nil, err
		}
		id = 64 + uint32(b[0])
		if n == 2 {
			id += uint32(b[1]) << 8
		}
	}
	p := r.streams[id]
	if p == nil {
		if format != 0 {
			return nil, fmt.Errorf("%w: chunk stream %d begins with a compressed header", ErrProtocol, id)
		}
		if len(r.streams) == maxStreams {
			return nil, fmt.Errorf("%w: more than %d chunk streams", ErrProtocol, maxStreams)
		}
		p = &partialMessage{}
		r.streams[id] = p
	}
	// The format selects the header's size. The header has a 3-byte timestamp, then a 3-byte length
	// and the type, then the message stream ID. Omitted fields keep their previous values.
	if size := [...]int{11, 7, 3, 0}[format]; size > 0 {
		if err := r.read(b[:size]); err != nil {
			return nil, err
		}
		p.body = nil
		p.extended = b[0] == 0xff && b[1] == 0xff && b[2] == 0xff
		if size >= 7 {
			p.length = int(b[3])<<16 | int(b[4])<<8 | int(b[5])
			p.typ = Type(b[6])
		}
		if size == 11 {
			p.stream = binary.LittleEndian.Uint32(b[7:])
		}
	}
	if p.length > maxMessage {
		return nil, fmt.Errorf("%w: message too large (%d bytes)", ErrProtocol, p.length)
	}
	// Skip the extended timestamp.
	if p.extended {
		if err := r.read(b[:4]); err != nil {
			return nil, err
		}
	}
	return p, r.readPayload(p)
}

// readPayload reads one chunk's payload. The buffer grows with the actual data, not the declared
// length.
func (r *reader) readPayload(p *partialMessage) error {
	for remaining := min(p.length-len(p.body), r.chunkSize); remaining > 0; {
		n := min(remaining, 4<<10)
		offset := len(p.body)
		p.body = append(p.body, make([]byte, n)...)
		if err := r.read(p.body[offset:]); err != nil {
			return err
		}
		remaining -= n
	}
	return nil
}
