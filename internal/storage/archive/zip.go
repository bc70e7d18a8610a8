package archive

import (
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"time"
)

// file is an entry of a ZIP file. Its size must be known before it is written.
type file struct {
	name     string
	size     int64
	modified time.Time
	write    func(io.Writer) error
}

// zipSize returns the number of bytes that writeZIP writes, without reading the files.
func zipSize(files []file) int64 {
	out := &countingWriter{w: io.Discard}
	skip := func(f file) (uint32, error) {
		out.n += deflatedSize(f.size)
		return 0, nil
	}
	_ = writeRecords(out, files, skip) // writeZIP reports a name that is too long
	return out.n
}

// writeZIP streams the files without compression. It fails if one does not have its planned size.
func writeZIP(w io.Writer, files []file) error {
	out := &countingWriter{w: w}
	return writeRecords(out, files, func(f file) (uint32, error) {
		checksum := crc32.NewIEEE()
		blocks := &blockWriter{w: out, remaining: f.size}
		if err := f.write(io.MultiWriter(blocks, checksum)); err != nil {
			return 0, err
		}
		return checksum.Sum32(), blocks.finish()
	})
}

// writeRecords writes everything but the files' contents. It leaves those to writeContents, which
// returns their checksum.
func writeRecords(out *countingWriter, files []file, writeContents func(file) (uint32, error)) error {
	var directory []byte
	for _, f := range files {
		if len(f.name) > math.MaxUint16 {
			return fmt.Errorf("a file name has %d bytes", len(f.name))
		}
		e := entry{file: f, offset: out.n}
		if _, err := out.Write(e.localHeader()); err != nil {
			return err
		}
		var err error
		if e.checksum, err = writeContents(f); err != nil {
			return fmt.Errorf("write %q: %w", f.name, err)
		}
		if _, err := out.Write(e.descriptor()); err != nil {
			return err
		}
		directory = append(directory, e.directoryHeader()...)
	}
	end := directoryEnd(len(files), int64(len(directory)), out.n)
	_, err := out.Write(append(directory, end...))
	return err
}

type countingWriter struct {
	w io.Writer
	n int64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}
