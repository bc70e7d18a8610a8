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
	extended bool // its chunks have an extended timestamp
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
	var buf [maxHeaderSize]byte
	format, id, err := r.readBasicHeader(&buf)
	if err != nil {
		return nil, err
	}
	p, err := r.messageOn(id, format)
	if err != nil {
		return nil, err
	}
	if err := r.readMessageHeader(&buf, format, p); err != nil {
		return nil, err
	}
	if p.length > maxMessage {
		return nil, fmt.Errorf("%w: message too large (%d bytes)", ErrProtocol, p.length)
	}
	// Skip the extended timestamp.
	if p.extended {
		if err := r.read(buf[:4]); err != nil {
			return nil, err
		}
	}
	return p, r.readPayload(p)
}

// maxHeaderSize is the size of a chunk's message header when no field is omitted.
const maxHeaderSize = 11

// readBasicHeader reads a chunk's header format and its chunk stream ID, using b as a buffer.
func (r *reader) readBasicHeader(b *[maxHeaderSize]byte) (format byte, id uint32, err error) {
	if err := r.read(b[:1]); err != nil {
		return 0, 0, err
	}
	format, id = b[0]>>6, uint32(b[0]&0x3f)
	if id >= 2 {
		return format, id, nil
	}
	// The values 0 and 1 mean that the ID is in the next one or two bytes.
	n := int(id) + 1
	if err := r.read(b[:n]); err != nil {
		return 0, 0, err
	}
	id = 64 + uint32(b[0])
	if n == 2 {
		id += uint32(b[1]) << 8
	}
	return format, id, nil
}

// messageOn returns a chunk stream's current message. It adds the chunk stream if that is new,
// which requires a full header (format 0).
func (r *reader) messageOn(id uint32, format byte) (*partialMessage, error) {
	if p := r.streams[id]; p != nil {
		return p, nil
	}
	if format != 0 {
		return nil, fmt.Errorf("%w: chunk stream %d begins with a compressed header", ErrProtocol, id)
	}
	if len(r.streams) == maxStreams {
		return nil, fmt.Errorf("%w: more than %d chunk streams", ErrProtocol, maxStreams)
	}
	p := &partialMessage{}
	r.streams[id] = p
	return p, nil
}

// readMessageHeader reads a chunk's message header into p, using b as a buffer. The format selects
// the header's size. The header has a 3-byte timestamp, then a 3-byte length and the type, then the
// message stream ID. Omitted fields keep their previous values.
func (r *reader) readMessageHeader(b *[maxHeaderSize]byte, format byte, p *partialMessage) error {
	size := [...]int{maxHeaderSize, 7, 3, 0}[format]
	if size == 0 {
		return nil
	}
	if err := r.read(b[:size]); err != nil {
		return err
	}
	p.body = nil
	p.extended = b[0] == 0xff && b[1] == 0xff && b[2] == 0xff
	if size >= 7 {
		p.length = int(b[3])<<16 | int(b[4])<<8 | int(b[5])
		p.typ = Type(b[6])
	}
	if size == maxHeaderSize {
		p.stream = binary.LittleEndian.Uint32(b[7:])
	}
	return nil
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
