package edge

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"shoal/internal/network/fetch"
)

const (
	// Files are fetched in pieces, so that none is too large for memory. A live piece (4 s at 8
	// Mbit/s) is almost always a whole segment. A recording's piece is smaller, because a viewer
	// who needs only a few seconds must wait for all of it.
	livePiece, stillPiece = 4 << 20, 1 << 20
	maxFile               = 1 << 40 // bytes

	ofHost = 32 << 20 // cached bytes per host: about 30 s of a live stream
	ofAll  = 96 << 20 // cached bytes in total, for a board with 1 GB
)

// file is a media file that a playlist lists.
type file struct {
	listed time.Time // when it was last listed
	size   int64     // 0 if unknown
	pieces map[int64]*piece
}

// piece is a byte range of a file that is cached or being fetched.
type piece struct {
	task
	data []byte // immutable; valid once the task is done
	all  int64  // the file's size when the piece was fetched

	host    string
	room    int64 // bytes charged to the memory budget
	readers int
	used    time.Time
	gone    bool // removed from its file; freed when it has no readers
}

// size returns the size of the video's pieces. A file's last piece may be shorter.
func (v *video) size() int64 {
	if v.Live {
		return livePiece
	}
	return stillPiece
}

// piece returns piece n of a file, waiting for it if necessary. Unless it fails, the caller must
// call release.
func (e *Edge) piece(ctx context.Context, v *video, name string, n int64) (*piece, error) {
	leave, err := e.enter(v)
	if err != nil {
		return nil, err
	}
	defer leave()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		p, done, err := e.next(v, name, n)
		if p != nil || err != nil {
			return p, err
		}
		if err := e.wait(ctx, done); err != nil {
			if errors.Is(err, errLate) && !e.listed(v, name) {
				err = errMissing
			}
			return nil, err
		}
	}
}

func (e *Edge) listed(v *video, name string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return v.files[name] != nil
}

// next returns a cached piece, or else a channel to wait on before trying again. It starts a fetch
// if one is needed.
func (e *Edge) next(v *video, name string, n int64) (_ *piece, done <-chan struct{}, _ error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if v.gone {
		return nil, nil, errGone
	}
	f := v.files[name]
	if f == nil {
		done, err := e.search(v)
		return nil, done, err
	}
	switch p := f.pieces[n]; {
	case p == nil:
	case !p.over():
		return nil, p.done, nil
	case p.err == nil:
		p.readers++
		p.used = time.Now()
		return p, nil, nil
	case time.Since(p.at) < again:
		return nil, after(again - time.Since(p.at)), nil
	}
	if !e.makeRoom(v.at.Host, v.size()) {
		v.failed = time.Now()
		return nil, nil, errBusy
	}
	p := &piece{task: newTask(), host: v.at.Host, room: v.size()}
	e.count(p.host, p.room)
	f.pieces[n] = p
	e.start(func() { e.fetch(v, name, f, n, p) })
	return nil, p.done, nil
}

// fetch downloads a piece from the origin.
func (e *Edge) fetch(v *video, name string, f *file, n int64, p *piece) {
	from := n * v.size()
	got, err := e.ask(v, fetch.Request{Limit: v.size(), Range: fmt.Sprintf("bytes=%d-%d", from, from+v.size()-1)}, name)
	var size int64
	if err == nil {
		size, err = whole(got, from, v.size())
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case err != nil:
	case f.size != 0 && f.size != size:
		err = errChanged
	default:
		f.size, p.all, p.data = size, size, got.Body
	}
	e.count(p.host, int64(len(p.data))-p.room)
	p.room, p.used = int64(len(p.data)), time.Now()
	p.end(err)
	if p.gone {
		e.free(p)
	}
	if errors.Is(err, errChanged) && v.files[name] == f {
		e.close(v, name) // the cached pieces are of an older file
	}
}

// Errors for invalid responses from the origin.
var (
	errRange   = errors.New("response does not match the requested range")
	errChanged = errors.New("the file has changed")
)

// whole validates the response to a request for up to most bytes at offset from, and returns the
// size of the whole file.
func whole(got *fetch.Response, from, most int64) (size int64, err error) {
	n := int64(len(got.Body))
	if got.Status == http.StatusOK && from == 0 { // the server ignores Range
		size = n
	} else if size, err = parseRange(got.Header.Get("Content-Range"), from, n); err != nil || got.Status != http.StatusPartialContent {
		return 0, errRange
	}
	if n == 0 || n != min(most, size-from) {
		return 0, errRange
	}
	return size, nil
}

// parseRange checks that a Content-Range header (RFC 9110, section 14.4) describes n bytes at
// offset from, and returns the size of the whole file.
func parseRange(s string, from, n int64) (size int64, err error) {
	all, ok := strings.CutPrefix(s, fmt.Sprintf("bytes %d-%d/", from, from+n-1))
	if !ok {
		return 0, errRange
	}
	if size, err = strconv.ParseInt(all, 10, 64); err != nil || size < from+n || size > maxFile {
		return 0, errRange
	}
	return size, nil
}

// reader reads a file, fetching pieces on demand. It is not safe for concurrent use.
type reader struct {
	e    *Edge
	ctx  context.Context // the request's
	v    *video
	name string
	size int64

	at     int64
	held   *piece // the piece read last
	number int64  // of the held piece
	err    error  // the last error other than io.EOF
}

// open returns a reader for a video's file. If the size is unknown, it fetches the first piece.
func (e *Edge) open(ctx context.Context, v *video, name string) (*reader, error) {
	r := &reader{e: e, ctx: ctx, v: v, name: name}
	e.mu.Lock()
	if f := v.files[name]; f != nil {
		r.size = f.size
	}
	e.mu.Unlock()
	if r.size > 0 {
		return r, nil
	}
	if err := r.take(0); err != nil {
		return nil, err
	}
	r.size = r.held.all
	return r, nil
}

// take acquires piece n and releases the previous one.
func (r *reader) take(n int64) error {
	if r.held != nil && r.number == n {
		return nil
	}
	r.close()
	p, err := r.e.piece(r.ctx, r.v, r.name, n)
	r.held, r.number = p, n
	return err
}

func (r *reader) close() {
	if r.held != nil {
		r.e.release(r.v, r.held)
		r.held = nil
	}
}

// Read implements io.Reader.
func (r *reader) Read(b []byte) (int, error) {
	if r.at >= r.size {
		return 0, io.EOF
	}
	n := r.at / r.v.size()
	if r.err = r.take(n); r.err == nil && r.held.all != r.size {
		r.err = errChanged
	}
	if r.err != nil {
		return 0, r.err
	}
	done := copy(b, r.held.data[r.at-n*r.v.size():])
	r.at += int64(done)
	return done, nil
}

// Seek implements io.Seeker, for http.ServeContent.
func (r *reader) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += r.at
	case io.SeekEnd:
		offset += r.size
	}
	if offset < 0 {
		return 0, errRange
	}
	r.at = offset
	return offset, nil
}
