package transport

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// A control stream is a sequence of frames, each starting with a type byte. A heartbeat consists of
// only that byte, and the other types have a length (uvarint) and a body. Each side's first frame
// is a hello, and the dialer sends first.
//
// A service stream starts with the length of the service's name (one byte) and the name.
const (
	frameHeartbeat = 1
	frameSoftState = 2
	frameHello     = 3
	// frameLossy reports that packet loss limits QUIC, so that media should move to separate TCP
	// connections (lanes).
	frameLossy = 4 // has an empty body, and older nodes take it for a heartbeat

	maxHelloSize       = 256
	maxServiceNameSize = 64
)

// hello is the first frame that each side sends.
type hello struct {
	wireMin, wireMax uint64
	generation       uint64
	instance         uint64 // random per Transport, so it changes when the peer restarts
}

// append appends the encoded frame to b.
func (h hello) append(b []byte) []byte {
	body := make([]byte, 0, 32)
	body = binary.AppendUvarint(body, h.wireMin)
	body = binary.AppendUvarint(body, h.wireMax)
	body = binary.AppendUvarint(body, h.generation)
	body = binary.BigEndian.AppendUint64(body, h.instance)
	b = append(b, frameHello)
	b = binary.AppendUvarint(b, uint64(len(body)))
	return append(b, body...)
}

// commonVersion returns the highest wire version that both sides support, or 0 if there is none.
func (h hello) commonVersion() uint64 {
	version := min(h.wireMax, WireMax)
	if version < max(h.wireMin, WireMin) {
		return 0
	}
	return version
}

// parseHello decodes a hello's body. It ignores trailing bytes, which later versions may add.
func parseHello(b []byte) (hello, error) {
	var h hello
	for _, field := range []*uint64{&h.wireMin, &h.wireMax, &h.generation} {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			return hello{}, errors.New("truncated hello message")
		}
		*field, b = v, b[n:]
	}
	if len(b) < 8 {
		return hello{}, errors.New("truncated hello message")
	}
	h.instance = binary.BigEndian.Uint64(b)
	if h.wireMin == 0 || h.wireMin > h.wireMax {
		return hello{}, fmt.Errorf("invalid version range in hello message: %d to %d", h.wireMin, h.wireMax)
	}
	return h, nil
}

// readFrame reads a frame into a new buffer. A frame of an unknown type is assumed to have a body
// of at most MaxSoft bytes.
func readFrame(r *bufio.Reader) (kind byte, body []byte, err error) {
	kind, err = r.ReadByte()
	if err != nil {
		return kind, nil, err
	}
	if kind == frameHeartbeat {
		return kind, nil, nil
	}
	n, err := binary.ReadUvarint(r)
	if err != nil {
		return 0, nil, unexpectedEOF(err)
	}
	limit := uint64(MaxSoft)
	if kind == frameHello {
		limit = maxHelloSize
	}
	if n > limit {
		return 0, nil, fmt.Errorf("frame of type %d has %d bytes, exceeding the limit of %d", kind, n, limit)
	}
	body = make([]byte, n)
	if _, err := io.ReadFull(r, body); err != nil {
		return 0, nil, unexpectedEOF(err)
	}
	return kind, body, nil
}

// appendSoftState appends a soft state frame to b.
func appendSoftState(b, soft []byte) []byte {
	b = append(b, frameSoftState)
	b = binary.AppendUvarint(b, uint64(len(soft)))
	return append(b, soft...)
}

// appendService appends a service stream's header to b.
func appendService(b []byte, service string) ([]byte, error) {
	if len(service) == 0 || len(service) > maxServiceNameSize {
		return nil, fmt.Errorf("service name must be 1 to %d bytes long, got %d", maxServiceNameSize, len(service))
	}
	return append(append(b, byte(len(service))), service...), nil
}

// readService reads a service stream's header, without reading ahead.
func readService(r io.Reader) (string, error) {
	var b [maxServiceNameSize]byte
	if _, err := io.ReadFull(r, b[:1]); err != nil {
		return "", err
	}
	n := int(b[0])
	if n == 0 || n > maxServiceNameSize {
		return "", fmt.Errorf("service name must be 1 to %d bytes long, got %d", maxServiceNameSize, n)
	}
	if _, err := io.ReadFull(r, b[:n]); err != nil {
		return "", unexpectedEOF(err)
	}
	return string(b[:n]), nil
}

func unexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
