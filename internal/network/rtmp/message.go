package rtmp

import "encoding/binary"

// Type is an RTMP message type (RTMP 1.0, sections 5.4, 6.2 and 7.1).
type Type byte

// The message types that a publisher uses.
const (
	SetChunkSize Type = 1
	Ack          Type = 3
	UserControl  Type = 4
	WindowAck    Type = 5
	Audio        Type = 8
	Video        Type = 9
	Data         Type = 18 // AMF0
	Command      Type = 20 // AMF0
)

// message is a complete RTMP message.
type message struct {
	typ    Type
	stream uint32 // message stream ID
	time   uint32 // milliseconds, modulo 2^32
	body   []byte
}

// chunkStream returns the chunk stream ID for a message type. Like other encoders, the client uses
// one chunk stream for each kind of message.
func chunkStream(t Type) byte {
	switch t {
	case Audio:
		return 4
	case Video:
		return 6
	case Command, Data:
		return 3
	}
	return 2 // protocol control (section 5.4)
}

// writer splits messages into chunks. It is not safe for concurrent use.
type writer struct {
	chunkSize   int
	fullHeaders bool // no compressed headers
	shortType3  bool // extended timestamps are not repeated in continuation chunks
	last        map[byte]*lastHeader
}

// lastHeader is the header of a chunk stream's previous message. A compressed header omits the
// fields that have not changed since that message.
type lastHeader struct {
	message
	size    int
	delta   uint32
	wasFull bool // it was a full header, so delta is not set
}

func newWriter(o Options) *writer {
	return &writer{chunkSize: o.ChunkSize, fullHeaders: o.FullHeaders, shortType3: o.ShortType3, last: map[byte]*lastHeader{}}
}

// extendedTimestamp is the timestamp value that signals an extended timestamp (section 5.3.1.3).
const extendedTimestamp = 0xffffff

// append appends the chunks of one message to b.
func (w *writer) append(b []byte, m message) []byte {
	cs := chunkStream(m.typ)
	format, timestamp := w.header(cs, m)
	b = append(b, format<<6|cs)
	shortTimestamp := min(timestamp, extendedTimestamp)
	// Each lower format adds fields: 2 has the time, 1 also the length and type, and 0 also the
	// message stream ID.
	if format < 3 {
		b = append(b, byte(shortTimestamp>>16), byte(shortTimestamp>>8), byte(shortTimestamp))
	}
	if format < 2 {
		b = append(b, byte(len(m.body)>>16), byte(len(m.body)>>8), byte(len(m.body)), byte(m.typ))
	}
	if format < 1 {
		b = binary.LittleEndian.AppendUint32(b, m.stream)
	}
	if shortTimestamp == extendedTimestamp {
		b = binary.BigEndian.AppendUint32(b, timestamp)
	}
	for body := m.body; ; {
		n := min(len(body), w.chunkSize)
		b = append(b, body[:n]...)
		body = body[n:]
		if len(body) == 0 {
			return b
		}
		// Each further chunk has a header of format 3, which repeats none of the fields.
		b = append(b, 3<<6|cs)
		if shortTimestamp == extendedTimestamp && !w.shortType3 {
			b = binary.BigEndian.AppendUint32(b, timestamp)
		}
	}
}

// header returns the shortest sufficient header format (section 5.3.1.2) and its time field, and
// remembers the header for the next message. Format 0 is the full header, with an absolute time.
// The others have a time delta: 1 omits the message stream ID, 2 also the length and type, and 3
// even the delta, which is then the previous one.
//
// Format 3 is never used right after a full header, because receivers disagree on the delta that it
// would repeat. Nor is it used for a delta that needs an extended timestamp.
func (w *writer) header(cs byte, m message) (format byte, timestamp uint32) {
	previous, known := w.last[cs]
	current := &lastHeader{message: message{typ: m.typ, stream: m.stream, time: m.time}, size: len(m.body), wasFull: true}
	w.last[cs] = current
	if w.fullHeaders || !known || previous.stream != m.stream || m.time < previous.time {
		return 0, m.time
	}
	current.wasFull, current.delta = false, m.time-previous.time
	switch {
	case previous.typ != m.typ || previous.size != current.size:
		return 1, current.delta
	case previous.wasFull || previous.delta != current.delta || current.delta >= extendedTimestamp:
		return 2, current.delta
	}
	return 3, current.delta
}
