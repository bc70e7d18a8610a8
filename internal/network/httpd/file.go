package httpd

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// FileRange is a byte range of a file, for http.ServeContent. A Server sends it with sendfile, like
// a whole *os.File. It moves the file's offset, so the file must not be shared. It is not safe for
// concurrent use.
type FileRange struct {
	file        *os.File
	start, size int64
	pos         int64 // read position relative to start; never negative
}

// NewFileRange returns the range of f with the given offset and size in bytes, and seeks to its
// start.
func NewFileRange(f *os.File, offset, size int64) (*FileRange, error) {
	r := &FileRange{file: f, start: offset, size: size}
	_, err := r.Seek(0, io.SeekStart)
	return r, err
}

// Seek implements io.Seeker.
func (r *FileRange) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += r.pos
	case io.SeekEnd:
		offset += r.size
	}
	if offset < 0 {
		return 0, fmt.Errorf("seek in file range: %w", os.ErrInvalid)
	}
	if _, err := r.file.Seek(r.start+offset, io.SeekStart); err != nil {
		return 0, fmt.Errorf("seek in file range: %w", err)
	}
	r.pos = offset
	return offset, nil
}

// Read implements io.Reader. A file that ends too early is an error.
func (r *FileRange) Read(p []byte) (int, error) {
	if remaining := r.remaining(); remaining == 0 {
		return 0, io.EOF
	} else if int64(len(p)) > remaining {
		p = p[:remaining]
	}
	n, err := r.file.Read(p)
	r.pos += int64(n)
	if errors.Is(err, io.EOF) && r.remaining() > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

func (r *FileRange) remaining() int64 { return max(0, r.size-r.pos) }
