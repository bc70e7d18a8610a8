package ladder

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
)

// Service is the name of the node-to-node service that transcodes one rung (a lower quality of a
// stream).
//
// A message is a type byte, a 32-bit big-endian length and a body. The worker sends its load. The
// client either closes the stream or sends a request, which the worker accepts or answers with an
// error. The client then sends the source's video, and the worker returns the transcoded frames.
const Service = "transcode/1"

const (
	msgLoad     = 'L' // a JSON number
	msgRequest  = 'R' // a JSON request
	msgAccepted = 'A' // no body
	msgInput    = 'I' // the source's video as fragmented MP4, or no body at its end
	msgFrame    = 'F' // a 32-bit time in milliseconds and the body of an FLV video tag
	msgError    = 'E' // an error text; no message follows

	headerSize     = 5
	maxMessageSize = 16 << 20
)

// request describes a rung to a worker.
type request struct {
	Width   int `json:"width"`
	Height  int `json:"height"`
	BitRate int `json:"bitRate"`
	// Parallel allows decoding on several threads, each of which adds a frame of latency.
	Parallel bool `json:"parallel"`
}

func (r request) validate() error {
	if min(r.Width, r.Height) < 2 || max(r.Width, r.Height) > 8192 || r.BitRate < 1000 {
		return fmt.Errorf("cannot encode %dx%d at %d bit/s", r.Width, r.Height, r.BitRate)
	}
	return nil
}

// workerError is an error that a worker reported.
type workerError string

func (e workerError) Error() string { return string(e) }

func writeMessage(w io.Writer, kind byte, parts ...[]byte) error {
	b := make([]byte, headerSize)
	for _, p := range parts {
		b = append(b, p...)
	}
	b[0] = kind
	binary.BigEndian.PutUint32(b[1:], uint32(len(b)-headerSize))
	_, err := w.Write(b)
	return err
}

// readMessage returns the body of the next message, which must have the given type.
func readMessage(r io.Reader, want byte) ([]byte, error) {
	var header [headerSize]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return nil, err
	}
	kind, size := header[0], binary.BigEndian.Uint32(header[1:])
	wrongKind := kind != want && kind != msgError
	lacksTimestamp := kind == msgFrame && size < 4
	if wrongKind || size > maxMessageSize || lacksTimestamp {
		return nil, fmt.Errorf("unexpected message %q of %d bytes", kind, size)
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil {
		return nil, err
	}
	if kind == msgError {
		return nil, workerError(body)
	}
	return body, nil
}

func writeJSON(w io.Writer, kind byte, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return writeMessage(w, kind, body)
}

func readJSON(r io.Reader, kind byte, v any) error {
	body, err := readMessage(r, kind)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, v)
}
