package archive

import (
	"archive/zip"
	"fmt"
	"io"
	"time"
)

// file is an entry of a ZIP file. Its size must be known before it is written.
type file struct {
	name     string
	size     int64
	modified time.Time // must not be zero
	write    func(io.Writer) error
}

const (
	// hasDescriptor is the flag of an entry whose sizes follow its data (APPNOTE.TXT, section 4.4.4).
	hasDescriptor = 0x8
	// timestampExtraLen is the length of the extra field in which archive/zip stores Modified.
	timestampExtraLen = 9
)

// zipSize returns the number of bytes that writeZIP writes. The ZIP64 records differ between
// versions of Go, so it counts what archive/zip writes for placeholders. Raw entries are not
// checksummed, so their contents are never read.
func zipSize(files []file) int64 {
	// Writes to io.Discard cannot fail, and writeZIP reports a name that is too long.
	out := &countingWriter{w: io.Discard}
	z := zip.NewWriter(out)
	placeholder := make([]byte, 1<<20)
	for _, f := range files {
		entry, err := z.CreateRaw(&zip.FileHeader{
			Name:               f.name,
			Flags:              hasDescriptor,
			Extra:              make([]byte, timestampExtraLen),
			CompressedSize64:   uint64(f.size),
			UncompressedSize64: uint64(f.size),
		})
		for left := f.size; left > 0 && err == nil; left -= int64(len(placeholder)) {
			_, err = entry.Write(placeholder[:min(left, int64(len(placeholder)))])
		}
	}
	_ = z.Close()
	return out.n
}

// writeZIP streams the files without compression. It fails if one does not have its planned size.
func writeZIP(w io.Writer, files []file) error {
	z := zip.NewWriter(w)
	for _, f := range files {
		header := &zip.FileHeader{Name: f.name, Method: zip.Store, Modified: f.modified}
		header.SetMode(0o644) // or unzip takes the name to be in an MS-DOS code page
		entry, err := z.CreateHeader(header)
		if err != nil {
			return err
		}
		counted := &countingWriter{w: entry}
		if err := f.write(counted); err != nil {
			return fmt.Errorf("write %q: %w", f.name, err)
		}
		if counted.n != f.size {
			return fmt.Errorf("write %q: got %d bytes instead of %d", f.name, counted.n, f.size)
		}
	}
	return z.Close()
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
