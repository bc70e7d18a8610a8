package backup

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"io/fs"
	"time"
)

// Errors returned when reading a backup.
var (
	ErrNotBackup = errors.New("not a Shoal backup")
	ErrDamaged   = errors.New("backup is corrupt or truncated; use another backup")
	ErrTooNew    = errors.New("backup was created by a newer version of Shoal; upgrade to that version or later")
)

const (
	magic = "SHOALBAK"
	// formatVersion is the version that this program writes, and the highest that it reads. Version
	// 1 had no thumbnails.
	formatVersion = 2
	// Maximum content sizes in bytes: maxDataRecord for section data, and maxSmallRecord for all
	// other records.
	maxSmallRecord = 64 << 10
	maxDataRecord  = 1 << 20
)

// Record kinds. A backup consists of the magic bytes, a kindHeader record, the sections, and a
// kindLast record with the SHA-256 of everything before it. Each section consists of a kindSection
// record, any number of kindData records, and a kindEnd record (the trailer).
const (
	kindHeader  byte = 'H'
	kindSection byte = 'S'
	kindData    byte = 'D'
	kindEnd     byte = 'Z'
	kindLast    byte = 'E'
)

// Header is the first record of a backup.
type Header struct {
	Format     int       `json:"format"`
	Cluster    string    `json:"cluster"` // "" if the node was not in a cluster
	Generation uint64    `json:"generation"`
	Made       time.Time `json:"made"`    // creation time
	Program    string    `json:"program"` // the version that wrote the backup
	// Settings is Source.Settings, and may hold secrets. It is not a section, because earlier releases
	// refuse an unknown section.
	Settings string `json:"settings,omitempty"`
}

// Section types.
const (
	stateSection            = "state"
	secretSection           = "secret"
	thumbnailSection        = "picture"    // one thumbnail
	thumbnailSummarySection = "pictures"   // summary of the thumbnails, as JSON
	recordingsSection       = "recordings" // one Recording per line, as JSON
	fileSection             = "file"       // one file of a recording
)

// section is the header of a section.
type section struct {
	What string `json:"what"`           // the section type
	Name string `json:"name,omitempty"` // path of a file or thumbnail
}

// sectionEnd is the trailer of a section.
type sectionEnd struct {
	Bytes int64  `json:"bytes"`
	Index uint64 `json:"index,omitempty"` // log index of the last command in the state
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// recordHeaderSize is the length of a record's header: the kind (1 byte), the length of the content
// (4 bytes), and a CRC-32C of the kind, the length and the content (4 bytes).
const recordHeaderSize = 1 + 4 + 4

// recordHeader returns a record's header.
func recordHeader(kind byte, content []byte) [recordHeaderSize]byte {
	var h [recordHeaderSize]byte
	h[0] = kind
	binary.BigEndian.PutUint32(h[1:], uint32(len(content)))
	sum := crc32.Update(crc32.Checksum(h[:5], castagnoli), castagnoli, content)
	binary.BigEndian.PutUint32(h[5:], sum)
	return h
}

// writer writes the records of a backup, and keeps a running SHA-256 for the final record.
type writer struct {
	ctx  context.Context
	w    io.Writer
	hash hash.Hash
}

func newWriter(ctx context.Context, w io.Writer) (*writer, error) {
	bw := &writer{ctx, w, sha256.New()}
	return bw, bw.write([]byte(magic))
}

func (bw *writer) write(p []byte) error {
	if err := bw.ctx.Err(); err != nil {
		return err
	}
	bw.hash.Write(p)
	if _, err := bw.w.Write(p); err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	return nil
}

func (bw *writer) writeRecord(kind byte, content []byte) error {
	h := recordHeader(kind, content)
	if err := bw.write(h[:]); err != nil {
		return err
	}
	return bw.write(content)
}

func (bw *writer) writeJSON(kind byte, content any) error {
	raw, err := json.Marshal(content)
	if err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	return bw.writeRecord(kind, raw)
}

// writeSection writes a complete section. The fill function writes the data and returns the
// trailer. writeSection sets the trailer's Bytes field.
func (bw *writer) writeSection(s section, fill func(io.Writer) (sectionEnd, error)) (sectionEnd, error) {
	if err := bw.writeJSON(kindSection, s); err != nil {
		return sectionEnd{}, err
	}
	data := &sectionDataWriter{records: bw}
	w := bufio.NewWriterSize(data, maxDataRecord)
	trailer, err := fill(w)
	if err == nil {
		err = w.Flush()
	}
	if err != nil {
		return trailer, err
	}
	trailer.Bytes = data.writtenBytes
	return trailer, bw.writeJSON(kindEnd, trailer)
}

// writeLast writes the final record.
func (bw *writer) writeLast() error { return bw.writeRecord(kindLast, bw.hash.Sum(nil)) }

// sectionDataWriter splits a section's bytes into data records.
type sectionDataWriter struct {
	records      *writer
	writtenBytes int64
}

func (p *sectionDataWriter) Write(content []byte) (n int, err error) {
	for len(content) > 0 {
		chunk := content[:min(len(content), maxDataRecord)]
		if err := p.records.writeRecord(kindData, chunk); err != nil {
			return n, err
		}
		n += len(chunk)
		p.writtenBytes += int64(len(chunk))
		content = content[len(chunk):]
	}
	return n, nil
}

// reader reads records and verifies their checksums.
type reader struct {
	ctx    context.Context
	r      *bufio.Reader
	hash   hash.Hash
	buffer []byte
}

// newReader reads the magic bytes and the header.
func newReader(ctx context.Context, r io.Reader) (*reader, Header, error) {
	br := &reader{ctx: ctx, r: bufio.NewReader(r), hash: sha256.New()}
	var h Header
	prefix := make([]byte, len(magic))
	// A file that ends too early is no read error. It fails the comparison with the magic bytes below.
	if _, err := io.ReadFull(br.r, prefix); err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, h, fmt.Errorf("read backup: %w", err)
	}
	if string(prefix) != magic {
		return nil, h, ErrNotBackup
	}
	br.hash.Write(prefix)
	kind, content, err := br.next()
	switch {
	case err != nil:
		return nil, h, err
	case kind != kindHeader:
		return nil, h, damagedError("missing header")
	}
	// Read the format version first, because a newer format may change every other field.
	var version struct {
		Format int `json:"format"`
	}
	if err := json.Unmarshal(content, &version); err != nil {
		return nil, h, damagedError("invalid header: %v", err)
	}
	if version.Format > formatVersion {
		return nil, h, fmt.Errorf("%w (format %d; this version supports up to %d)", ErrTooNew, version.Format, formatVersion)
	}
	if err := json.Unmarshal(content, &h); err != nil {
		return nil, h, damagedError("invalid header")
	}
	if h.Format < 1 {
		return nil, h, damagedError("invalid header")
	}
	return br, h, nil
}

func damagedError(detail string, args ...any) error {
	return fmt.Errorf("%w (%s)", ErrDamaged, fmt.Sprintf(detail, args...))
}

// next reads a record, whose content is valid until the next call. At the last record it verifies
// the checksum of the whole backup.
func (br *reader) next() (kind byte, content []byte, err error) {
	if err := br.ctx.Err(); err != nil {
		return 0, nil, err
	}
	var h [recordHeaderSize]byte
	if err := br.readFull(h[:]); err != nil {
		return 0, nil, err
	}
	kind = h[0]
	length, limit := binary.BigEndian.Uint32(h[1:]), uint32(maxSmallRecord)
	if kind == kindData {
		limit = maxDataRecord
	}
	if length > limit {
		return 0, nil, damagedError("record is too large")
	}
	if uint32(cap(br.buffer)) < length {
		br.buffer = make([]byte, max(length, maxSmallRecord))
	}
	content = br.buffer[:length]
	if err := br.readFull(content); err != nil {
		return 0, nil, err
	}
	if recordHeader(kind, content) != h {
		return 0, nil, damagedError("record checksum mismatch")
	}
	if kind == kindLast {
		if string(content) != string(br.hash.Sum(nil)) {
			return 0, nil, damagedError("file checksum mismatch")
		}
		return kind, nil, nil
	}
	br.hash.Write(h[:])
	br.hash.Write(content)
	return kind, content, nil
}

func (br *reader) readFull(p []byte) error {
	switch _, err := io.ReadFull(br.r, p); {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return damagedError("unexpected end of file")
	case err != nil:
		return fmt.Errorf("read backup: %w", err)
	}
	return nil
}

// walk reads all sections after the header, and copies each to the writer that openSection returns.
func (br *reader) walk(openSection func(section) (io.WriteCloser, error)) error {
	for {
		kind, content, err := br.next()
		switch {
		case err != nil:
			return err
		case kind == kindLast:
			return br.expectEOF()
		case kind != kindSection:
			return damagedError("expected a section header")
		}
		s, err := parseSectionHeader(content)
		if err != nil {
			return err
		}
		w, err := openSection(s)
		if err != nil {
			return err
		}
		if err := errors.Join(br.copySection(w), w.Close()); err != nil {
			return err
		}
	}
}

// expectEOF checks that the file ends after its last record.
func (br *reader) expectEOF() error {
	_, err := br.r.ReadByte()
	if errors.Is(err, io.EOF) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read backup: %w", err)
	}
	return damagedError("unexpected trailing data")
}

// parseSectionHeader parses a kindSection record. It rejects a file name that is not a path below a
// directory.
func parseSectionHeader(content []byte) (section, error) {
	var s section
	if err := json.Unmarshal(content, &s); err != nil {
		return s, damagedError("invalid section header: %v", err)
	}
	needsName := s.What == fileSection || s.What == thumbnailSection
	isValidName := fs.ValidPath(s.Name) && s.Name != "."
	if needsName && !isValidName {
		return s, damagedError("invalid file name %q", s.Name)
	}
	return s, nil
}

// copySection copies a section to w. If w has a method named end, copySection calls it with the
// section's trailer.
func (br *reader) copySection(w io.Writer) error {
	var size int64
	for {
		kind, content, err := br.next()
		switch {
		case err != nil:
			return err
		case kind == kindData:
			size += int64(len(content))
			if _, err := w.Write(content); err != nil {
				return err
			}
		case kind == kindEnd:
			var end sectionEnd
			if err := json.Unmarshal(content, &end); err != nil {
				return damagedError("invalid section trailer")
			}
			if end.Bytes != size {
				return damagedError("invalid section trailer")
			}
			if e, ok := w.(interface{ end(sectionEnd) }); ok {
				e.end(end)
			}
			return nil
		default:
			return damagedError("missing section trailer")
		}
	}
}
