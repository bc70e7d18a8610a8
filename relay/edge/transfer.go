package edge

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"time"
)

// transfer sends a file from the cache. It lets http.ServeContent handle ranges and conditions, but
// writes the body itself, without copying it. It delays the status line until the first bytes are
// available, so that an early failure can still become an error response.
type transfer struct {
	http.ResponseWriter
	current   *entry // the block that is being sent; at first, block 0
	blockSize int64
	// nextBlock returns a block after the first.
	nextBlock func(block) (*entry, *failure)
	// charge, if set, is called before each write with the write's size and the number of bytes
	// remaining. It may refuse the write.
	charge    func(n, remaining int64) *failure
	countSent func(sent int) // records the bytes sent

	position *io.SectionReader // has no data; records where ServeContent seeks
	status   int
	started  bool // the status has been written
	failure  *failure
}

// Without ReadFrom, ServeContent would read the body from position, which has no data.
var _ io.ReaderFrom = (*transfer)(nil)

// serve sends the file. If it fails before sending anything, it returns the reason. It always
// releases the block in t.current.
func (t *transfer) serve(r *http.Request, size int64) *failure {
	defer t.release()
	if strings.Contains(r.Header.Get("Range"), ",") {
		// Players do not use multipart ranges, and RFC 9110 lets a server ignore them.
		r.Header.Del("Range")
	}
	t.position = io.NewSectionReader(nil, 0, size)
	http.ServeContent(t, r, "", time.Time{}, t.position)
	switch {
	case t.failure == nil:
		t.begin()
	case t.started:
		panic(http.ErrAbortHandler) // the only way to signal a truncated response
	default:
		// Nothing has been sent. Remove the file's headers, so that the caller can send an error.
		for _, name := range []string{"Content-Length", "Content-Range", "Content-Type", "Etag"} {
			t.Header().Del(name)
		}
	}
	return t.failure
}

func (t *transfer) release() {
	if t.current != nil {
		t.current.release()
		t.current = nil
	}
}

// WriteHeader only records the status. begin sends it later.
func (t *transfer) WriteHeader(status int) { t.status = status }

func (t *transfer) Write(b []byte) (int, error) {
	t.begin()
	return t.ResponseWriter.Write(b)
}

func (t *transfer) begin() {
	if !t.started {
		t.started = true
		t.ResponseWriter.WriteHeader(t.status)
	}
}

// ReadFrom sends the body. ServeContent calls it through io.CopyN, but r is never read. It only
// supplies the length of the selected range.
func (t *transfer) ReadFrom(r io.Reader) (sent int64, err error) {
	selected, ok := r.(*io.LimitedReader)
	if !ok {
		return 0, errors.ErrUnsupported
	}
	offset, _ := t.position.Seek(0, io.SeekCurrent)
	file := block{Name: t.current.key.Name, Version: t.current.Version}
	for sent < selected.N && err == nil {
		var n int
		n, err = t.sendBlock(file, offset+sent, selected.N-sent)
		sent += int64(n)
	}
	return sent, err
}

// sendBlock sends up to length bytes from the block that contains offset.
func (t *transfer) sendBlock(b block, offset, length int64) (int, error) {
	// Block 0 may hold the whole file, so it is used for as long as it contains offset. A later block
	// has already been sent by the previous call, and is always replaced.
	if t.current.key.Number > 0 || offset >= int64(len(t.current.data)) {
		t.release() // release first, so that a full cache has room for the next block
		b.Number, offset = offset/t.blockSize, offset%t.blockSize
		e, f := t.nextBlock(b)
		if t.failure = f; f != nil {
			return 0, f
		}
		t.current = e
	}
	data := t.current.data[offset:min(int64(len(t.current.data)), offset+length)]
	if t.charge != nil {
		if t.failure = t.charge(int64(len(data)), length); t.failure != nil {
			return 0, t.failure
		}
	}
	n, err := t.Write(data)
	t.countSent(n)
	return n, err
}
