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
	requestOutline        = "outline"   // a runOutline for each of a session's runs, as JSON
	requestIndex          = "index"     // a run's Listing; since Shoal 0.7.0 from the byte at Offset
	requestBytes          = "bytes"     // Size bytes of a run's media file, from Offset
	requestSummary        = "summary"   // a session's Summary, as JSON, even while it is recorded
	requestCanStore       = "able"      // whether the node could store a session's recording
	requestThumbnail      = "picture"   // a video's thumbnail
	requestFetchThumbnail = "take"      // makes the node fetch a video's thumbnail
	requestDownloadSize   = "movie"     // the size of a session's MP4 download, as JSON
	requestSizes          = "sizes"     // a session's FileSizes, as JSON
	requestClip           = "clip"      // a segment from which to capture a thumbnail
	requestInventory      = "inventory" // the node's inventory, as JSON; since Shoal 0.7.0
)

const (
	maxLine  = 4 << 10  // bytes in a request or a response header
	maxBlock = 64 << 10 // bytes in one block of a response body
	// maxRuns limits the runs in an outline. An encoder that reconnects every 10 s for a day
	// creates about 17,000.
	maxRuns      = 32 << 10
	maxOutline   = 160 * maxRuns // allows 160 bytes of JSON per run
	maxResponse  = 64 << 10      // for a summary and other short responses
	maxThumbnail = 4 << 20
	// maxRead is the maximum Size of a requestBytes request.
	maxRead = 16 << 20

	idleTimeout  = time.Minute      // timeout between requests
	stallTimeout = 20 * time.Second // timeout for progress within a request or response
)

// request is a request to another node. Its type determines which fields are used.
type request struct {
	Type       string `json:"ask"`
	Session    string `json:"session,omitempty"`
	Run        string `json:"run,omitempty"`
	Offset     int64  `json:"offset,omitempty"`
	Size       int64  `json:"size,omitempty"`
	Video      string `json:"video,omitempty"`
	Version    int64  `json:"version,omitempty"`
	PosterSize string `json:"picture,omitempty"`
	Growing    bool   `json:"growing,omitempty"` // also return the outline of a growing recording
	// Languages limits an outline to the runs of languages. Nodes before Shoal 0.7.0 ignore it.
	Languages bool `json:"languages,omitempty"`
	// Section is the part of the recording that remains after trimming. It applies to requests for
	// sizes and clips.
	Section recording.Section `json:"section,omitzero"`
}

// responseHeader is the header of a response.
type responseHeader struct {
	Error string `json:"error,omitempty"` // one of the codes below, or text for the log
	Size  int64  `json:"size,omitempty"`
}

// Error codes in responses.
const (
	statusNotFound = "not_here"
	statusGrowing  = "grows" // the recording is being written
	statusBusy     = "busy"
)

var (
	errNotFound    = errors.New("not found on the remote node")
	errGrowing     = errors.New("remote node is still recording")
	errBusy        = errors.New("remote node is busy")
	errBadResponse = errors.New("invalid response")
)

func (h *responseHeader) err() error {
	switch h.Error {
	case "":
		return nil
	case statusNotFound:
		return errNotFound
	case statusGrowing:
		return errGrowing
	case statusBusy:
		return errBusy
	}
	return fmt.Errorf("remote node error: %s", h.Error)
}

// runOutline is a short summary of a run. Nodes compare outlines first, and transfer a run's index
// only if the outlines differ.
type runOutline struct {
	Run      string `json:"run"`
	Segments int    `json:"segments"`
	Sum      uint32 `json:"sum"` // checksum of the index
}

// outlineOf returns the outline of each run.
func outlineOf(all []recording.Listing) []runOutline {
	out := make([]runOutline, len(all))
	for i := range all {
		out[i] = runOutline{all[i].Run.Name, all[i].Len(), all[i].Sum()}
	}
	return out
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// readJSONLine reads and decodes one line of JSON.
func readJSONLine(r *bufio.Reader, dst any) error {
	b, err := r.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		return fmt.Errorf("line exceeds %d bytes: %w", maxLine, errBadResponse)
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, dst); err != nil {
		return fmt.Errorf("%w: %w", errBadResponse, err)
	}
	return nil
}

// writeJSONLine writes v as one line of JSON.
func writeJSONLine(w io.Writer, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	_, err = w.Write(append(b, '\n'))
	return err
}

// readBlock reads and verifies a block of at most remaining bytes. buf must hold maxBlock bytes.
func readBlock(r io.Reader, buf []byte, remaining int64) ([]byte, error) {
	var head [8]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n == 0 || n > maxBlock || int64(n) > remaining {
		return nil, fmt.Errorf("invalid block size %d: %w", n, errBadResponse)
	}
	b := buf[:n]
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	if crc32.Checksum(b, castagnoli) != binary.BigEndian.Uint32(head[4:]) {
		return nil, fmt.Errorf("block checksum mismatch: %w", errBadResponse)
	}
	return b, nil
}

// writeBlocks writes size bytes as blocks.
func writeBlocks(conn net.Conn, body io.Reader, size int64) (sent int64, err error) {
	buf := make([]byte, 8+maxBlock) // the block's length and checksum, then its bytes
	for sent < size {
		b := buf[8 : 8+min(size-sent, maxBlock)]
		if _, err := io.ReadFull(body, b); err != nil {
			return sent, err
		}
		binary.BigEndian.PutUint32(buf, uint32(len(b)))
		binary.BigEndian.PutUint32(buf[4:], crc32.Checksum(b, castagnoli))
		if err := conn.SetWriteDeadline(time.Now().Add(stallTimeout)); err != nil {
			return sent, err
		}
		if _, err := conn.Write(buf[:8+len(b)]); err != nil {
			return sent, err
		}
		sent += int64(len(b))
	}
	return sent, nil
}
