package transport

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// What is said on a control stream is a sequence of frames: a type of one byte; a beat has nothing else, the others have
// a length (uvarint) and a body. Each side's first frame is its hello, the dialer's first. A service's stream begins with
// the service's name: its length in one byte, and the bytes.
const (
	frameBeat  = 1
	frameSoft  = 2
	frameHello = 3

	maxHello   = 256
	maxService = 64
)

// hello is the first thing each side says on a connection.
type hello struct {
	wireMin, wireMax uint64
	generation       uint64
	instance         uint64 // random for each Transport: a peer that was started anew has another one
}

// append writes the frame.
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

// agree is the version that both sides speak; 0 if there is none.
func (h hello) agree() uint64 {
	version := min(h.wireMax, WireMax)
	if version < max(h.wireMin, WireMin) {
		return 0
	}
	return version
}

// parseHello reads a hello's body; bytes after what is known are of a later version, and skipped.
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

// readFrame reads a frame; the body is the caller's. Types that are not known are read like those with a body, bounded.
func readFrame(r *bufio.Reader) (kind byte, body []byte, err error) {
	kind, err = r.ReadByte()
	if err != nil || kind == frameBeat {
		return kind, nil, err
	}
	n, err := binary.ReadUvarint(r)
	if err != nil {
		return 0, nil, unexpected(err)
	}
	limit := uint64(MaxSoft)
	if kind == frameHello {
		limit = maxHello
	}
	if n > limit {
		return 0, nil, fmt.Errorf("frame of type %d has %d bytes, exceeding the limit of %d", kind, n, limit)
	}
	body = make([]byte, n)
	if _, err := io.ReadFull(r, body); err != nil {
		return 0, nil, unexpected(err)
	}
	return kind, body, nil
}

// appendSoft writes a frame of soft state.
func appendSoft(b, soft []byte) []byte {
	b = append(b, frameSoft)
	b = binary.AppendUvarint(b, uint64(len(soft)))
	return append(b, soft...)
}

// appendService writes the head of a service's stream.
func appendService(b []byte, service string) ([]byte, error) {
	if len(service) == 0 || len(service) > maxService {
		return nil, fmt.Errorf("service name must be 1 to %d bytes long, got %d", maxService, len(service))
	}
	return append(append(b, byte(len(service))), service...), nil
}

// readService reads the head of a service's stream, and not a byte more.
func readService(r io.Reader) (string, error) {
	var b [maxService]byte
	if _, err := io.ReadFull(r, b[:1]); err != nil {
		return "", err
	}
	n := int(b[0])
	if n == 0 || n > maxService {
		return "", fmt.Errorf("service name must be 1 to %d bytes long, got %d", maxService, n)
	}
	if _, err := io.ReadFull(r, b[:n]); err != nil {
		return "", unexpected(err)
	}
	return string(b[:n]), nil
}

func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
