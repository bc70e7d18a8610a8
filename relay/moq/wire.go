package moq

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/quic-go/quic-go/quicvarint"
)

// The supported versions of draft-lcurley-moq-lite, by subprotocol name.
const (
	lite03 = "moq-lite-03"
	lite04 = "moq-lite-04"
	lite05 = "moq-lite-05"
)

// Protocols returns the supported subprotocols, newest first.
func Protocols() []string { return []string{lite05, lite04, lite03} }

// Types of the bidirectional streams that a subscriber opens.
const (
	streamAnnounce  = 1
	streamSubscribe = 2
	streamTrack     = 6
)

// Types of the unidirectional streams that a publisher opens.
const (
	streamGroup = 0
	streamSetup = 1
	// streamAdvice is Shoal's extension. It is empty, and advises the player to move to WebSocket.
	streamAdvice = 0x3f
)

const (
	maxMessageSize = 1024
	timescale      = 1_000_000 // frame timestamps are in microseconds
)

var (
	errMalformed   = errors.New("malformed moq-lite message")
	errUnsupported = errors.New("unsupported stream type")
)

// request is the first message on a subscriber's stream.
type request struct {
	kind  uint64
	id    uint64 // ID of a subscription
	path  string // a broadcast's name, or a prefix for streamAnnounce
	track string
	start startPoint // meaningful only with session.choosesStart
}

func readRequest(r quicvarint.Reader, protocol string) (req request, err error) {
	if req.kind, err = quicvarint.Read(r); err != nil {
		return req, err
	}
	// Announce and subscribe requests exist in all versions, and track requests only in version 05.
	if req.kind != streamAnnounce && req.kind != streamSubscribe && (req.kind != streamTrack || protocol != lite05) {
		return req, errUnsupported
	}
	body, err := readMessage(r)
	if err != nil {
		return req, err
	}
	d := decoder{rest: body}
	switch req.kind {
	case streamAnnounce:
		req.path = d.string()
		if protocol != lite03 {
			d.number() // hop to exclude
		}
	case streamTrack:
		req.path, req.track = d.string(), d.string()
	case streamSubscribe:
		req.id, req.path, req.track = d.number(), d.string(), d.string()
		d.bytes(2) // priority, ordered
		// Shoal's player gives these two fields other meanings. maxLatency is how many milliseconds of
		// past media it wants, and firstGroup is the timestamp at which it resumes.
		maxLatency, firstGroup := min(d.number(), uint64(maxBacklog.Milliseconds())), d.number()
		req.start = startPoint{backlog: time.Duration(maxLatency) * time.Millisecond, from: int64(firstGroup)}
		d.number() // last group
	}
	if d.truncated || len(d.rest) > 0 {
		return req, fmt.Errorf("%w: its fields do not match its length", errMalformed)
	}
	return req, nil
}

func readMessage(r quicvarint.Reader) ([]byte, error) {
	size, err := quicvarint.Read(r)
	if err != nil {
		return nil, err
	}
	if size > maxMessageSize {
		return nil, fmt.Errorf("%w: larger than %d bytes", errMalformed, maxMessageSize)
	}
	body := make([]byte, size)
	_, err = io.ReadFull(r, body)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("%w: truncated", errMalformed)
	}
	return body, err
}

// decoder reads the fields of a message. It sets truncated if the message is too short.
type decoder struct {
	rest      []byte
	truncated bool
}

func (d *decoder) number() uint64 {
	v, n, err := quicvarint.Parse(d.rest)
	if err != nil {
		d.truncated = true
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) bytes(n uint64) (b []byte) {
	if n > uint64(len(d.rest)) {
		d.truncated = true
		return nil
	}
	b, d.rest = d.rest[:n], d.rest[n:]
	return b
}

func (d *decoder) string() string { return string(d.bytes(d.number())) }

// encodeVarints encodes varints. It is also used for one-byte fields, because a varint below 64
// takes one byte and all such fields here are below 64.
func encodeVarints(values ...uint64) (b []byte) {
	for _, v := range values {
		b = quicvarint.Append(b, v)
	}
	return b
}

// lengthPrefixed encodes a message or a string: its length, then its fields.
func lengthPrefixed(fields ...[]byte) []byte {
	body := bytes.Join(fields, nil)
	return append(encodeVarints(uint64(len(body))), body...)
}

// setupMessage returns the setup stream's content, which has no parameters.
func setupMessage() []byte {
	return append(encodeVarints(streamSetup), lengthPrefixed(encodeVarints(0))...)
}

// announcement encodes the list of active broadcasts. Each suffix is a broadcast's name without the
// requested prefix.
func announcement(protocol string, serverID uint64, suffixes ...string) (b []byte) {
	const active = 1
	// hops describes the servers that the broadcast has passed through. Version 03 sends only their
	// count, and 04 the count and their IDs. Version 05 names this server once, in a leading message,
	// and its list of further servers is empty.
	hops := encodeVarints(1)
	switch protocol {
	case lite04:
		hops = encodeVarints(1, serverID)
	case lite05:
		b, hops = lengthPrefixed(encodeVarints(serverID, uint64(len(suffixes)))), encodeVarints(0)
	}
	for _, suffix := range suffixes {
		b = append(b, lengthPrefixed(encodeVarints(active), lengthPrefixed([]byte(suffix)), hops)...)
	}
	return b
}

// trackInfo returns the reply to a request on a streamTrack stream.
func trackInfo() []byte {
	// The fields are the priority, the "ordered" flag, the maximum latency and the timescale.
	return lengthPrefixed(encodeVarints(0, 0, uint64(maxLag.Milliseconds()), timescale))
}

// subscribeReply returns SUBSCRIBE_START, or SUBSCRIBE_OK before version 05.
func subscribeReply(protocol string, firstGroup uint64) []byte {
	body := encodeVarints(firstGroup)
	if protocol != lite05 {
		// The fields are the priority, the "ordered" flag, the maximum latency, and the first and last
		// groups, which are left unspecified.
		body = encodeVarints(0, 0, uint64(maxLag.Milliseconds()), 0, 0)
	}
	const messageType = 0
	return append(encodeVarints(messageType), lengthPrefixed(body)...)
}

func groupHeader(subscription, sequence uint64) []byte {
	return append(encodeVarints(streamGroup), lengthPrefixed(encodeVarints(subscription, sequence))...)
}

// frameHeader returns the header for a frame. The size is in bytes, and delta is the time since the
// group's previous frame, in microseconds. Versions before 05 have no timestamp, and use the short
// form.
func frameHeader(delta int64, size int) (header, short []byte) {
	// The delta is zigzag-encoded, because it can be negative.
	timestamp := uint64(delta<<1 ^ delta>>63)
	header = encodeVarints(timestamp, uint64(size))
	return header, header[quicvarint.Len(timestamp):]
}
