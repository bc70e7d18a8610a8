package archive

import (
	"archive/zip"
	"fmt"
	"io"
	"math"
	"time"
)

// file is an entry of a ZIP file. Its size must be known before it is written.
type file struct {
	name     string
	size     int64
	modified time.Time // must not be zero
	write    func(io.Writer) error
}

// Lengths of the records that archive/zip writes (APPNOTE.TXT, sections 4.3 and 4.5).
const (
	localHeaderLen    = 30
	timestampExtraLen = 9
	descriptorLen     = 16
	descriptor64Len   = 24
	centralHeaderLen  = 46
	zip64ExtraLen     = 28
	endLen            = 22
	end64Len          = 56 + 20 // with its locator
)

// zipSize returns the number of bytes that writeZIP writes.
func zipSize(files []file) int64 {
	var offset, directory int64
	for _, f := range files {
		nameAndExtra := int64(len(f.name)) + timestampExtraLen
		directory += centralHeaderLen + nameAndExtra
		if f.size >= math.MaxUint32 || offset >= math.MaxUint32 {
			directory += zip64ExtraLen
		}
		offset += localHeaderLen + nameAndExtra + f.size
		if f.size >= math.MaxUint32 {
			offset += descriptor64Len
		} else {
			offset += descriptorLen
		}
	}
	if offset >= math.MaxUint32 || len(files) >= math.MaxUint16 {
		directory += end64Len
	}
	return offset + directory + endLen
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
