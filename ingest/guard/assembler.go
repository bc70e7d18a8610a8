package guard

import "encoding/binary"

// RTMP splits each message into chunks, and interleaves the chunks of several chunk streams on one
// connection. A chunk's format (0 to 3) says how much of the header it repeats. Format 0 has the
// full header with an absolute timestamp. Format 1 has a timestamp delta, the length and the type.
// Format 2 has only the delta, and format 3 has nothing. Omitted fields keep the values from the
// chunk stream's previous header.

const (
	maxChunkStreams  = 16       // per connection; encoders use up to 6
	defaultChunkSize = 128      // bytes (RTMP, section 5.4.1)
	maxChunkSize     = 4 << 20  // bytes; no message is larger, so larger chunk sizes are equivalent
	extendedMarker   = 0xffffff // a timestamp field with this value is followed by a 32-bit one
)

// messageHeaderSizes is the size of the message header of each chunk format (RTMP, section
// 5.3.1.2).
var messageHeaderSizes = [4]int{11, 7, 3, 0}

// memoryLimits bounds the memory that a connection's incomplete messages may use.
type memoryLimits struct {
	media       int // bytes of an audio, video or aggregate message
	other       int // bytes of any other message
	total       int // bytes for all messages together
	initialSize int // bytes allocated for a message before its data arrives
}

// chunkStream holds a chunk stream's last header and the message being received. A message that is
// being discarded has no buffer.
type chunkStream struct {
	id                   int    // of the chunk stream; unrelated to the message stream ID below
	timestamp            uint32 // timestamp of the message, in milliseconds
	delta                uint32 // added to timestamp for a message that starts with format 3
	extendedField        uint32 // extended timestamp field of the last header
	hasExtendedTimestamp bool
	length               int
	kind                 byte   // message type
	stream               uint32 // message stream ID

	receiving bool // a message is being received
	buffered  bool // the message is buffered instead of discarded
	received  int  // bytes of the message received so far
	buf       []byte
}

// assembler reassembles messages from chunks.
type assembler struct {
	in           *socketReader
	limits       memoryLimits
	shouldBuffer func(kind byte, stream uint32) bool // reports whether to buffer a message

	chunkSize    int // the sender's chunk size
	streams      []*chunkStream
	memoryBytes  int // capacity of all buffers
	partialBytes int // bytes received so far of incomplete messages that are buffered
	abortedCount int // aborted messages, which the caller counts and resets
}

// readChunk reads one chunk. It returns the chunk stream if the chunk completes a message, and nil
// otherwise. The caller takes the message's bytes with release.
func (a *assembler) readChunk() (*chunkStream, error) {
	b, err := a.in.peek(1)
	if err != nil {
		return nil, err
	}
	format, id, basicHeaderSize := b[0]>>6, int(b[0]&0x3f), 1
	// The values 0 and 1 are not IDs. They mean that the ID follows in one or two more bytes.
	if id < 2 {
		basicHeaderSize += id + 1
	}
	headerSize := basicHeaderSize + messageHeaderSizes[format]
	if b, err = a.in.peek(headerSize); err != nil {
		return nil, err
	}
	switch basicHeaderSize { // RTMP, section 5.3.1.1
	case 2:
		id = int(b[1]) + 64
	case 3:
		id = int(b[2])<<8 + int(b[1]) + 64
	}
	s, err := a.find(id, format)
	if err != nil {
		return nil, err
	}
	if s.receiving && format != 3 { // a new header aborts the incomplete message
		a.abort(s)
	}
	// stamp is the header's timestamp field: absolute for format 0, a delta for formats 1 and 2,
	// and 0 for format 3. beginMessage derives s.timestamp from it.
	stamp := s.applyHeader(format, b[basicHeaderSize:])
	a.in.discard(headerSize)
	if s.hasExtendedTimestamp {
		if stamp, err = a.extendedTimestamp(s, format, stamp); err != nil {
			return nil, err
		}
	}
	if !s.receiving {
		if err := a.beginMessage(s, format, stamp); err != nil {
			return nil, err
		}
	}
	if err := a.readPayload(s, min(s.length-s.received, a.chunkSize)); err != nil {
		return nil, err
	}
	if s.received < s.length {
		return nil, nil
	}
	s.receiving = false
	if s.buffered {
		a.partialBytes -= s.received
	}
	return s, nil
}

// find returns the chunk stream with the given ID. Only a full (format 0) header may create one.
func (a *assembler) find(id int, format byte) (*chunkStream, error) {
	for _, s := range a.streams {
		if s.id == id {
			return s, nil
		}
	}
	if format != 0 {
		return nil, violation(ReasonChunk, "chunk stream %d starts with a compressed header", id)
	}
	if len(a.streams) == maxChunkStreams {
		return nil, violation(ReasonChunkStreams, "more than %d chunk streams", maxChunkStreams)
	}
	s := &chunkStream{id: id}
	a.streams = append(a.streams, s)
	return s, nil
}

// applyHeader applies a message header to s and returns its timestamp field.
func (s *chunkStream) applyHeader(format byte, b []byte) uint32 {
	var stamp uint32
	if format < 3 {
		stamp = uint32(b[0])<<16 | uint32(b[1])<<8 | uint32(b[2])
		s.hasExtendedTimestamp = stamp == extendedMarker
	}
	if format < 2 {
		s.length = int(b[3])<<16 | int(b[4])<<8 | int(b[5])
		s.kind = b[6]
	}
	if format == 0 {
		s.stream = binary.LittleEndian.Uint32(b[7:])
	}
	return stamp
}

// extendedTimestamp reads the extended timestamp (RTMP, section 5.3.1.3).
//
// The specification and FFmpeg repeat the extended timestamp in format 3 chunks, but librtmp and
// versions of OBS before 2024 omit it. In such a chunk the field is therefore consumed only if it
// equals the last header's value or the message's timestamp. The comparison goes byte by byte,
// because a message's last chunk may be shorter than four bytes and further data may not arrive for
// a long time.
func (a *assembler) extendedTimestamp(s *chunkStream, format byte, stamp uint32) (uint32, error) {
	if format < 3 {
		b, err := a.in.peek(4)
		if err != nil {
			return 0, err
		}
		s.extendedField = binary.BigEndian.Uint32(b)
		a.in.discard(4)
		return s.extendedField, nil
	}
	for n := 1; n <= 4; n++ {
		b, err := a.in.peek(n)
		if err != nil {
			return 0, err
		}
		if !startsWith(s.extendedField, b) && !startsWith(s.timestamp, b) {
			return stamp, nil
		}
	}
	a.in.discard(4)
	return stamp, nil
}

// startsWith reports whether the big-endian form of v starts with b.
func startsWith(v uint32, b []byte) bool {
	shift := 32 - 8*len(b)
	var got uint32
	for _, c := range b {
		got = got<<8 | uint32(c)
	}
	return v>>shift == got
}

// beginMessage sets the timestamp of a new message, checks its size and decides whether to buffer
// it. A format 3 chunk after a full header starts a message with the same timestamp. The
// specification (section 5.3.1.2.4) uses the absolute timestamp as the delta there, but encoders
// and other servers ignore that rule.
func (a *assembler) beginMessage(s *chunkStream, format byte, stamp uint32) error {
	switch format {
	case 0:
		s.timestamp, s.delta = stamp, 0
	case 1, 2:
		s.delta = stamp
		s.timestamp += stamp
	case 3:
		s.timestamp += s.delta
	}
	limit := a.limits.other
	if s.kind == typeAudio || s.kind == typeVideo || s.kind == typeAggregate {
		limit = a.limits.media
	}
	if s.length > limit {
		return violation(ReasonMessage, "a message of type %d has %d bytes; the limit is %d", s.kind, s.length, limit)
	}
	s.receiving, s.received = true, 0
	s.buffered = a.shouldBuffer(s.kind, s.stream)
	return nil
}

// readPayload reads n bytes of a message.
func (a *assembler) readPayload(s *chunkStream, n int) error {
	if !s.buffered {
		s.received += n
		return a.in.skip(n)
	}
	for n > 0 {
		if s.received == cap(s.buf) {
			if err := a.grow(s); err != nil {
				return err
			}
		}
		k := min(n, cap(s.buf)-s.received)
		s.buf = s.buf[:s.received+k]
		if err := a.in.read(s.buf[s.received:]); err != nil {
			return err
		}
		s.received += k
		a.partialBytes += k
		n -= k
	}
	return nil
}

// grow doubles a message's buffer, starting at limits.initialSize and stopping at the message's
// length.
func (a *assembler) grow(s *chunkStream) error {
	size := min(s.length, max(2*cap(s.buf), a.limits.initialSize))
	a.memoryBytes += size - cap(s.buf)
	if a.memoryBytes > a.limits.total {
		return violation(ReasonMemory, "incomplete messages exceed the memory limit of %d bytes", a.limits.total)
	}
	buf := make([]byte, s.received, size)
	copy(buf, s.buf)
	s.buf = buf
	return nil
}

// release transfers ownership of a message's buffer to the caller.
func (a *assembler) release(s *chunkStream) []byte {
	b := s.buf
	a.memoryBytes -= cap(b)
	s.buf = nil
	return b
}

// abort discards an incomplete message.
func (a *assembler) abort(s *chunkStream) {
	s.receiving = false
	if s.buffered {
		a.partialBytes -= s.received
	}
	a.release(s)
	a.abortedCount++
}

// abortID discards the incomplete message on a chunk stream, if any (RTMP, section 5.4.2).
func (a *assembler) abortID(id uint32) {
	for _, s := range a.streams {
		if uint32(s.id) == id && s.receiving {
			a.abort(s)
		}
	}
}
