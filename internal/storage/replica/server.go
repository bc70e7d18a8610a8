package replica

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"shoal/internal/network/uplink"
	"shoal/internal/storage/blob"
)

// maxConcurrentRequests limits concurrent requests from other nodes. Each request uses about 150
// KB. The limit exceeds the number of nodes in a typical cluster.
const maxConcurrentRequests = 16

// Handle is the transport's handler for Service. It serves requests until the stream ends, and then
// closes it.
func (m *Manager) Handle(_ string, conn net.Conn) {
	defer conn.Close()
	reader := bufio.NewReaderSize(conn, maxLine)
	for {
		if conn.SetReadDeadline(time.Now().Add(idleTimeout)) != nil {
			return
		}
		var r request
		if readJSONLine(reader, &r) != nil || m.serve(conn, &r) != nil {
			return // the peer has closed the stream or sent garbage
		}
	}
}

// serve answers one request. It returns an error only if the stream is no longer usable.
func (m *Manager) serve(conn net.Conn, r *request) error {
	// Reset the connection's priority, which an earlier request may have lowered. Only the class
	// Replay can be refused, so this cannot fail.
	_ = uplink.Classify(conn, uplink.Repair)
	select {
	case m.serveSlots <- struct{}{}:
		defer func() { <-m.serveSlots }()
	default:
		return m.respond(conn, nil, 0, errBusy)
	}
	if r.Type == requestBytes {
		// The media of a finished recording has a lower priority, and may be refused while the
		// node uses its fallback Internet connection.
		isFinished := !r.Growing && !m.store.IsGrowing(r.Session)
		if isFinished && uplink.Classify(conn, uplink.Replay) != nil {
			return m.respond(conn, nil, 0, errBusy)
		}
		f, err := m.openRunFile(r)
		if err != nil {
			return m.respond(conn, nil, 0, err)
		}
		defer f.Close()
		return m.respond(conn, io.NewSectionReader(f, r.Offset, r.Size), r.Size, nil)
	}
	b, err := m.buildResponse(r)
	return m.respond(conn, bytes.NewReader(b), int64(len(b)), err)
}

// respond sends size bytes of body, or an error code if err is not nil.
func (m *Manager) respond(conn net.Conn, body io.Reader, size int64, err error) error {
	header := responseHeader{Size: size}
	switch {
	case err == nil:
	case errors.Is(err, errBusy):
		header = responseHeader{Error: statusBusy}
	case errors.Is(err, errGrowing):
		header = responseHeader{Error: statusGrowing}
	case errors.Is(err, blob.ErrNotFound), errors.Is(err, blob.ErrInvalidID), errors.Is(err, os.ErrNotExist):
		header = responseHeader{Error: statusNotFound}
	default:
		header = responseHeader{Error: "read failed"}
		m.log.Warn("failed to send recording to node", "error", err)
	}
	if err := conn.SetWriteDeadline(time.Now().Add(stallTimeout)); err != nil {
		return err
	}
	if err := writeJSONLine(conn, header); err != nil {
		return err
	}
	if body == nil || header.Error != "" {
		return nil
	}
	n, err := writeBlocks(conn, body, size)
	m.metrics.sent.Add(float64(n))
	return err
}

// openRunFile opens a run's media file and checks the requested range.
func (m *Manager) openRunFile(r *request) (*os.File, error) {
	rec, err := m.store.Open(r.Session)
	if err != nil {
		return nil, err
	}
	run, ok := rec.Run(r.Run)
	if !ok {
		return nil, os.ErrNotExist
	}
	f, err := rec.File(run)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && !r.hasValidRange(info.Size()) {
		err = errBadResponse
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// hasValidRange reports whether the requested bytes lie within a file, and number at most maxRead.
func (r *request) hasValidRange(fileSize int64) bool {
	return r.Offset >= 0 && r.Size >= 0 && r.Size <= maxRead && r.Offset <= fileSize-r.Size
}

// buildResponse builds the response to any request other than requestBytes.
func (m *Manager) buildResponse(r *request) ([]byte, error) {
	switch r.Type {
	case requestCanStore:
		return json.Marshal(m.canStore(r.Session, r.Size))
	case requestInventory:
		return json.Marshal(m.localInventory())
	case requestThumbnail:
		path, err := m.store.Poster(r.Video, r.Version, blob.PosterSize(r.PosterSize))
		if err != nil {
			return nil, err
		}
		return os.ReadFile(path)
	case requestFetchThumbnail:
		// The other node asks this one to store a thumbnail. Poster fetches it if it is missing.
		_, err := m.Poster(r.Video, r.Version, blob.PosterSize(r.PosterSize))
		return nil, err
	}
	return m.describeRecording(r)
}

// describeRecording builds the response to a request for the sizes, summary or indexes of a recording.
func (m *Manager) describeRecording(r *request) ([]byte, error) {
	rec, err := m.openSection(r.Session, r.Section)
	if err != nil {
		return nil, err
	}
	switch r.Type {
	case requestDownloadSize, requestClip:
		return downloadResponse(rec, r.Type)
	case requestSizes:
		return json.Marshal(fileSizes(rec))
	case requestSummary:
		return json.Marshal(rec.Summary())
	case requestOutline:
		// r.Growing means that the other node also accepts a recording that is still being written.
		if m.store.IsGrowing(r.Session) && !r.Growing {
			return nil, errGrowing
		}
		list := rec.Listings
		if r.Languages {
			list = rec.LanguageListings
		}
		all, _, err := list()
		if err != nil {
			return nil, err
		}
		return json.Marshal(outlineOf(all))
	case requestIndex:
		l, err := rec.Listing(r.Run)
		if err != nil {
			return nil, err
		}
		b, err := l.Append(nil)
		if err != nil {
			return nil, err
		}
		return b[min(max(r.Offset, 0), int64(len(b))):], nil
	}
	return nil, errBadResponse
}
