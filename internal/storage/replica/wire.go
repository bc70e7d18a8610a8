package replica

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"time"

	"shoal/internal/storage/recording"
)

// Request types. A request is one line of JSON. A response is one line of JSON, followed by a body
// of Size bytes in blocks. Each block has a length and a CRC-32C (32 bits each, big-endian) and
// then its bytes. A stream carries requests sequentially.
const (
	askOutline = "outline" // a session's runs, as JSON
	askIndex   = "index"   // a run's Listing
	askBytes   = "bytes"   // Size bytes of a run's media file, from Offset
	askSummary = "summary" // a session's Summary, as JSON; works while it grows
	askAble    = "able"    // whether the node could store a session's recording
	askPicture = "picture" // a video's thumbnail
	askTake    = "take"    // makes the node fetch a video's thumbnail
	askMovie   = "movie"   // the size of a session's MP4 download, as JSON
	askSizes   = "sizes"   // a session's FileSizes, as JSON
	askClip    = "clip"    // a segment from which to capture a thumbnail
)

const (
	maxLine  = 4 << 10
	maxBlock = 64 << 10
	// maxRuns limits the runs in an outline. An encoder that reconnects every 10 s for a day
	// creates about 17,000.
	maxRuns    = 32 << 10
	maxOutline = 160 * maxRuns
	maxAnswer  = 64 << 10 // for a summary and other short responses
	maxPicture = 4 << 20
	// maxRead is the maximum Size of an askBytes request.
	maxRead = 16 << 20

	idleFor  = time.Minute      // timeout between requests
	stallFor = 20 * time.Second // timeout for progress within a request or response
)

type request struct {
	Ask     string `json:"ask"`
	Session string `json:"session,omitempty"`
	Run     string `json:"run,omitempty"`
	Offset  int64  `json:"offset,omitempty"`
	Size    int64  `json:"size,omitempty"`
	Video   string `json:"video,omitempty"`
	Version int64  `json:"version,omitempty"`
	Picture string `json:"picture,omitempty"`
	Growing bool   `json:"growing,omitempty"` // also return the outline of a growing recording
	// Section limits the answers that describe a video: its sizes and its clip.
	Section recording.Section `json:"section,omitzero"`
}

// answer is the header of a response.
type answer struct {
	Error string `json:"error,omitempty"` // one of the codes below, or text for the log
	Size  int64  `json:"size,omitempty"`
}

// Error codes in responses.
const (
	notHere = "not_here"
	grows   = "grows" // the recording is being written
	busy    = "busy"
)

var (
	errNotHere = errors.New("not found on the remote node")
	errGrows   = errors.New("remote node is still recording")
	errBusy    = errors.New("remote node is busy")
	errBroken  = errors.New("invalid response")
)

func (a *answer) err() error {
	switch a.Error {
	case "":
		return nil
	case notHere:
		return errNotHere
	case grows:
		return errGrows
	case busy:
		return errBusy
	}
	return fmt.Errorf("remote node error: %s", a.Error)
}

// outline identifies a run's contents without its index.
type outline struct {
	Run      string `json:"run"`
	Segments int    `json:"segments"`
	Sum      uint32 `json:"sum"` // checksum of the index
}

func outlineOf(all []recording.Listing) []outline {
	out := make([]outline, len(all))
	for i := range all {
		out[i] = outline{all[i].Run.Name, all[i].Len(), all[i].Sum()}
	}
	return out
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// line reads and decodes one line of JSON.
func line(r *bufio.Reader, into any) error {
	b, err := r.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		return fmt.Errorf("line exceeds %d bytes: %w", maxLine, errBroken)
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, into); err != nil {
		return fmt.Errorf("%w: %w", errBroken, err)
	}
	return nil
}

// say writes v as one line of JSON.
func say(w io.Writer, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	_, err = w.Write(append(b, '\n'))
	return err
}

// block reads and verifies a block of at most left bytes. buf must hold maxBlock bytes.
func block(r io.Reader, buf []byte, left int64) ([]byte, error) {
	var head [8]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n == 0 || n > maxBlock || int64(n) > left {
		return nil, fmt.Errorf("invalid block size %d: %w", n, errBroken)
	}
	b := buf[:n]
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	if crc32.Checksum(b, castagnoli) != binary.BigEndian.Uint32(head[4:]) {
		return nil, fmt.Errorf("block checksum mismatch: %w", errBroken)
	}
	return b, nil
}

// send writes size bytes as blocks.
func send(c net.Conn, from io.Reader, size int64) (sent int64, err error) {
	buf := make([]byte, 8+maxBlock)
	for sent < size {
		b := buf[8 : 8+min(size-sent, maxBlock)]
		if _, err := io.ReadFull(from, b); err != nil {
			return sent, err
		}
		binary.BigEndian.PutUint32(buf, uint32(len(b)))
		binary.BigEndian.PutUint32(buf[4:], crc32.Checksum(b, castagnoli))
		if err := c.SetWriteDeadline(time.Now().Add(stallFor)); err != nil {
			return sent, err
		}
		if _, err := c.Write(buf[:8+len(b)]); err != nil {
			return sent, err
		}
		sent += int64(len(b))
	}
	return sent, nil
}
