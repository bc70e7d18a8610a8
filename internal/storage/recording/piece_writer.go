package recording

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"shoal/internal/sys/atomicfile"
)

// PieceWriter receives a Piece into a staging directory, and resumes an interrupted transfer. It is
// not safe for concurrent use.
type PieceWriter struct {
	piece         *Piece
	staging       string
	file          *os.File
	receivedBytes int64 // bytes received so far
}

// OpenPieceWriter starts or resumes receiving p in the given staging directory. It creates the
// directory if necessary.
func OpenPieceWriter(staging string, p *Piece) (*PieceWriter, error) {
	if err := os.MkdirAll(staging, 0o750); err != nil {
		return nil, fmt.Errorf("create recording staging directory: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(staging, p.Run.Name+mediaExt), os.O_RDWR|os.O_CREATE, 0o640)
	if err != nil {
		return nil, fmt.Errorf("create recording piece: %w", err)
	}
	pw := &PieceWriter{piece: p, staging: staging, file: f}
	info, err := f.Stat()
	if err == nil {
		if pw.receivedBytes = info.Size(); pw.receivedBytes > p.Bytes() {
			// The file is left over from a different piece.
			pw.receivedBytes = 0
			err = f.Truncate(0)
		}
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("resume recording piece: %w", err), f.Close())
	}
	return pw, nil
}

// Received returns the number of bytes received so far.
func (pw *PieceWriter) Received() int64 { return pw.receivedBytes }

// Write appends b. It fails if that would exceed the piece's size.
func (pw *PieceWriter) Write(b []byte) (int, error) {
	if int64(len(b)) > pw.piece.Bytes()-pw.receivedBytes {
		return 0, fmt.Errorf("piece %s: data exceeds the declared size: %w", pw.piece.Run.Name, ErrDamaged)
	}
	n, err := pw.file.WriteAt(b, pw.receivedBytes)
	pw.receivedBytes += int64(n)
	if err != nil {
		err = fmt.Errorf("write recording piece: %w", err)
	}
	return n, err
}

// Close closes the file and keeps its contents, so that the transfer can resume.
func (pw *PieceWriter) Close() error { return pw.file.Close() }

// Finish verifies the media against the source's index, writes the piece's own index, and moves
// both into the recording in dir, which it creates if necessary. The index moves last, so the run
// appears atomically. Finish closes the writer. If verification fails, the piece is discarded and
// the error wraps ErrDamaged. After a success, Finish also fills the hash cache.
func (pw *PieceWriter) Finish(dir string) error {
	return pw.finish(dir, func(int64) error { return nil })
}

// finish is like Finish, and calls onVerified with the size of each segment that it has verified.
func (pw *PieceWriter) finish(dir string, onVerified func(int64) error) error {
	name := pw.piece.Run.Name
	path := filepath.Join(pw.staging, name)
	err := pw.writeIndex(path+indexExt, onVerified)
	err = errors.Join(err, pw.file.Close())
	if err == nil {
		if err = os.MkdirAll(dir, 0o750); err == nil {
			// Runs of the same name have the same bytes on every node (see Name), so an existing
			// file is safe to replace.
			err = os.Rename(path+mediaExt, filepath.Join(dir, name+mediaExt))
		}
		if err == nil {
			err = errors.Join(
				os.Rename(path+indexExt, filepath.Join(dir, name+indexExt)),
				atomicfile.Sync(dir),
				atomicfile.Sync(filepath.Dir(dir)),
			)
		}
	}
	if errors.Is(err, ErrDamaged) {
		err = errors.Join(err, removeIfExists(path+mediaExt), removeIfExists(path+indexExt))
	}
	if err != nil {
		return fmt.Errorf("commit recording piece %s: %w", name, err)
	}
	if r, err := Open(dir); err == nil {
		r.FillHashCache(context.Background())
	}
	return nil
}

// removeIfExists deletes a file if it exists.
func removeIfExists(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// writeIndex verifies the received media and writes its index to path.
func (pw *PieceWriter) writeIndex(path string, onVerified func(int64) error) (err error) {
	piece := pw.piece
	if pw.receivedBytes != piece.Bytes() {
		return fmt.Errorf("received %d of %d bytes: %w", pw.receivedBytes, piece.Bytes(), ErrDamaged)
	}
	if err := checkInit(pw.file, piece.Run.InitSize); err != nil {
		return err
	}
	indexFile, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o640)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, indexFile.Close()) }()
	header, err := appendHeader(nil, &piece.Run)
	if err != nil {
		return err
	}
	if _, err := indexFile.WriteAt(header, 0); err != nil {
		return err
	}
	// Use a Writer to build the index. The segments directly follow the init segment here, so their
	// offsets are lower than in the source run by shift.
	w := &Writer{run: piece.Run, media: pw.file, index: indexFile, hash: sha256.New(), mediaEnd: piece.Run.InitSize}
	s := &scanner{file: pw.file}
	shift := piece.entries[0].Offset - piece.Run.InitSize
	for i := range piece.entries {
		e := piece.entries[i]
		e.Offset -= shift
		e.priorCounts, e.peakBitRate = tally{}, 0 // these running totals refer to the source run
		if err := w.verifyEntry(s, &e); err != nil {
			return err
		}
		if err := w.writeEntry(&e); err != nil {
			return err
		}
		if err := onVerified(e.Size); err != nil {
			return err
		}
	}
	w.dirty = true // or Sync would do nothing
	return w.Sync()
}

// verifyEntry verifies an entry's media, and sets e.minDTS and e.maxEnd from its chunks.
func (w *Writer) verifyEntry(s *scanner, e *entry) error {
	if err := w.checkChunks(s, e); err != nil {
		return err
	}
	first := true
	for at := e.Offset; at < e.end(); {
		c, err := w.readChunk(s, at, e.end())
		if err != nil {
			return err
		}
		if first {
			e.minDTS, e.maxEnd, first = c.start, c.start+c.length, false
		}
		e.minDTS, e.maxEnd = min(e.minDTS, c.start), max(e.maxEnd, c.start+c.length+c.overhang)
		at += c.size
	}
	return nil
}

// checkInit verifies that f starts with an init segment of the given size.
func checkInit(f io.ReaderAt, size int64) error {
	b, err := readRange(f, 0, size)
	if err != nil {
		return err
	}
	all, err := parseBoxes(b)
	if err == nil {
		_, err = childBox(all, "moov")
	}
	if err != nil {
		return fmt.Errorf("init segment: %w", err)
	}
	return nil
}

// ApplyCuts truncates the runs of the recording in dir as listed in m.Cuts. The caller must already
// have added m.Pieces to the recording.
func (m *MergePlan) ApplyCuts(dir string) error {
	for _, c := range m.Cuts {
		if err := truncateRun(dir, &c.Run, c.N); err != nil {
			return fmt.Errorf("truncate recording run %s: %w", c.Run.Name, err)
		}
	}
	return nil
}
