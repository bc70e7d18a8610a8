package peer

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
)

// Service is the name of the cluster service through which nodes request streams.
const Service = "peer"

// version is the first byte of a stream or parts request, and determines the format of the rest.
const version = 1

// Frame kinds. A frame is a 4-byte big-endian length of the remainder, a kind byte and a body.
// Numbers in the body are varints.
const (
	liveFrame      byte = 'Q' // request for a stream
	partsFrame     byte = 'F' // request for parts of a segment
	alternateFrame byte = 'V' // request for an alternate rendition
	notFoundFrame  byte = 'N' // not available, or not to this follower
	routeFrame     byte = 'R' // hop list; sent again when it changes
	snapshotFrame  byte = 'S' // a live.Snapshot
	initFrame      byte = 'B' // a media.Init
	chunkFrame     byte = 'C' // a media.Chunk, with or without its bytes
	interruptFrame byte = 'I' // the epoch that was interrupted
	endFrame       byte = 'E' // the epoch that ended
	partFrame      byte = 'P' // a part's number, and how many chunks follow
	heartbeatFrame byte = 'L' // heartbeat; before a snapshot, carries its groups
	ackFrame       byte = 'A' // total bytes received
	digestsFrame   byte = 'D' // requests digests, not chunks; a non-empty body disables batching
	digestFrame    byte = 'H' // the digest of a chunk frame's body
)

const (
	// maxMediaFrame limits chunk and snapshot frames. A keyframe at 100 Mbit/s is about 2 MB, and
	// the index of ten minutes about 200 KB.
	maxMediaFrame = 8 << 20
	// maxOtherFrame limits all other frames.
	maxOtherFrame   = 1 << 20
	maxHops         = 16
	frameHeaderSize = 5
)

// errFrame means that a peer violated the protocol.
var errFrame = errors.New("relay protocol error")

// writer writes frames. After an error, all later writes and Flush return it.
type writer struct {
	*bufio.Writer
	buf        []byte
	sentBytes  uint64   // total frame bytes written
	unrecorded []uint64 // the segments of the last unrecordedList
}

func newWriter(w io.Writer) *writer { return &writer{Writer: bufio.NewWriterSize(w, 32<<10)} }

// frame writes a frame of the given kind. The body consists of the bytes that appendFields appends,
// followed by the payload. Either may be nil. A large payload is not copied.
func (w *writer) frame(kind byte, appendFields func([]byte) []byte, payload []byte) error {
	w.buf = append(w.buf[:0], 0, 0, 0, 0, kind) // the four zeros are replaced with the length below
	if appendFields != nil {
		w.buf = appendFields(w.buf)
	}
	n := len(w.buf) - frameHeaderSize + 1 + len(payload) // the length includes the kind byte
	if n > maxMediaFrame {
		return fmt.Errorf("frame %q too large (%d bytes)", kind, n)
	}
	binary.BigEndian.PutUint32(w.buf, uint32(n))
	w.sentBytes += uint64(len(w.buf) + len(payload))
	_, _ = w.Write(w.buf) // the next Write reports any error
	_, err := w.Write(payload)
	return err
}

func (w *writer) chunk(c *media.Chunk) error {
	return w.frame(chunkFrame, func(b []byte) []byte { return appendChunk(b, c) }, c.Data)
}

// readFrame reads a frame. The caller owns the returned body.
func readFrame(r *bufio.Reader) (kind byte, body []byte, err error) {
	return readFrameUpTo(r, maxMediaFrame)
}

// readFrameUpTo is like readFrame, but rejects a body of more than limit bytes.
func readFrameUpTo(r *bufio.Reader, limit int) (kind byte, body []byte, err error) {
	var head [frameHeaderSize]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, nil, err
	}
	kind = head[4]
	if kind != chunkFrame && kind != snapshotFrame && kind != entryFrame {
		limit = min(limit, maxOtherFrame)
	}
	n := int64(binary.BigEndian.Uint32(head[:])) - 1 // without the kind byte, which has been read
	if n < 0 || n > int64(limit) {
		return 0, nil, fmt.Errorf("%w: frame %q has invalid size %d", errFrame, kind, n)
	}
	body = make([]byte, n)
	_, err = io.ReadFull(r, body)
	return kind, body, err
}

// streamRequest is a request for a stream.
type streamRequest struct {
	live media.LiveID
	path []string // nodes waiting for the stream, the requester first
	from *cursor  // the requester's position; nil if it has none
}

// partsRequest is a request for parts of a segment.
type partsRequest struct {
	live      media.LiveID
	rendition media.RenditionID
	epoch     media.Epoch
	segment   uint64
	parts     []uint32
	hops      uint64 // how many nodes have forwarded the request
}

// maxParts limits the parts in one request. A segment usually has a dozen, but can have about a
// hundred if the encoder is erratic.
const maxParts = 256

func (r *streamRequest) append(b []byte) []byte {
	b = appendText(append(b, version), string(r.live))
	b = appendTexts(b, r.path)
	b = appendFlag(b, r.from != nil)
	if r.from == nil {
		return b
	}
	return appendCursor(b, r.from)
}

func appendCursor(b []byte, c *cursor) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(appendEpoch(b, c.Epoch), uint64(c.Init)), c.Chunk)
}

func (r *reader) cursor() *cursor {
	return &cursor{Epoch: r.epoch(), Init: uint32(r.number(math.MaxUint32)), Chunk: r.number(math.MaxInt64)}
}

func readStreamRequest(b []byte) (*streamRequest, error) {
	r := &reader{b: b}
	if r.byte() != version {
		return nil, fmt.Errorf("%w: unsupported version", errFrame)
	}
	req := &streamRequest{live: r.live(), path: r.texts(maxHops)}
	if r.flag() {
		req.from = r.cursor()
	}
	return req, r.end("request")
}

func (r *partsRequest) append(b []byte) []byte {
	b = appendText(append(b, version), string(r.live))
	b = appendText(b, string(r.rendition))
	b = appendEpoch(b, r.epoch)
	b = binary.AppendUvarint(b, r.segment)
	b = binary.AppendUvarint(b, r.hops)
	b = binary.AppendUvarint(b, uint64(len(r.parts)))
	for _, n := range r.parts {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

func readPartsRequest(b []byte) (*partsRequest, error) {
	r := &reader{b: b}
	if r.byte() != version {
		return nil, fmt.Errorf("%w: unsupported version", errFrame)
	}
	req := &partsRequest{
		live:      r.live(),
		rendition: r.rendition(),
		epoch:     r.epoch(),
		segment:   r.number(math.MaxInt64),
		hops:      r.number(maxHops),
	}
	for range r.count(maxParts) {
		req.parts = append(req.parts, uint32(r.number(math.MaxUint32)))
	}
	return req, r.end("parts request")
}

// reader decodes a frame body. After the first error, it returns only zero values.
type reader struct {
	b      []byte
	failed bool
}

func (r *reader) fail() { r.b, r.failed = nil, true }

// end returns an error unless the body was valid and has been read completely.
func (r *reader) end(what string) error {
	if r.failed || len(r.b) > 0 {
		return fmt.Errorf("%w: malformed %s", errFrame, what)
	}
	return nil
}

func (r *reader) byte() byte {
	if len(r.b) == 0 {
		r.fail()
		return 0
	}
	v := r.b[0]
	r.b = r.b[1:]
	return v
}

func (r *reader) flag() bool {
	v := r.byte()
	if v > 1 {
		r.fail()
	}
	return v == 1
}

// number reads an unsigned varint, and fails if the value exceeds the limit.
func (r *reader) number(limit uint64) uint64 {
	v, n := binary.Uvarint(r.b)
	if n <= 0 || v > limit {
		r.fail()
		return 0
	}
	r.b = r.b[n:]
	return v
}

func (r *reader) signed() int64 {
	v, n := binary.Varint(r.b)
	if n <= 0 {
		r.fail()
		return 0
	}
	r.b = r.b[n:]
	return v
}

// count reads the length of a list whose elements take at least one byte each.
func (r *reader) count(limit int) int { return int(r.number(uint64(min(limit, len(r.b))))) }

func (r *reader) duration(limit time.Duration) time.Duration {
	return time.Duration(r.number(uint64(limit)))
}

// bytes reads a length-prefixed field. It returns a copy, so that the frame can be freed.
func (r *reader) bytes(limit int) []byte {
	n := int(r.number(uint64(limit)))
	if n > len(r.b) {
		r.fail()
		return nil
	}
	v := append([]byte(nil), r.b[:n]...)
	r.b = r.b[n:]
	return v
}

func (r *reader) text(limit int) string { return string(r.bytes(limit)) }

func (r *reader) texts(limit int) []string {
	var all []string
	for range r.count(limit) {
		all = append(all, r.text(64))
	}
	return all
}

// live reads a stream ID, which must be in canonical form.
func (r *reader) live() media.LiveID {
	text := r.text(36) // the length of a UUID
	id, err := media.ParseLiveID(text)
	if err != nil {
		r.fail()
	} else if string(id) != text {
		r.fail()
	}
	return id
}

func (r *reader) rendition() media.RenditionID {
	text := r.text(16)
	if !m3u8.IsRendition(text) {
		r.fail()
	}
	return media.RenditionID(text)
}

// epoch reads an epoch, and checks that it can be used in segment names.
func (r *reader) epoch() media.Epoch {
	e := media.Epoch{N: r.number(math.MaxInt64), P: uint32(r.number(math.MaxUint32)), Node: r.text(64)}
	n, ok := m3u8.ParseName(m3u8.Name{Sort: m3u8.SegmentFile, Rendition: media.Main, Epoch: e}.String())
	if !ok || n.Epoch != e {
		r.fail()
	}
	return e
}

func appendBytes(b, v []byte) []byte { return append(binary.AppendUvarint(b, uint64(len(v))), v...) }

func appendText(b []byte, v string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(v))), v...)
}

func appendTexts(b []byte, all []string) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, v := range all {
		b = appendText(b, v)
	}
	return b
}

func appendEpoch(b []byte, e media.Epoch) []byte {
	b = binary.AppendUvarint(b, e.N)
	b = binary.AppendUvarint(b, uint64(e.P))
	return appendText(b, e.Node)
}

func appendFlag(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}
