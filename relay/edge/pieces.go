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
	// A file comes in pieces, so that nothing is too large for memory. That of a live is the whole segment almost always: 4 s of 8 Mbit/s.
	// That of a recording is what somebody waits for who wants a few seconds.
	livePiece, stillPiece = 4 << 20, 1 << 20
	maxFile               = 1 << 40 // bytes

	ofHost = 32 << 20 // bytes in memory that are of one host: some 30 s of a live
	ofAll  = 96 << 20 // in all: a board has 1 GB
)

// file is one that a playlist lists.
type file struct {
	listed time.Time // last
	size   int64     // 0 while it is not known
	pieces map[int64]*piece
}

// piece is a part of a file that is there, or comes.
type piece struct {
	task
	data []byte // immutable, readable when it is done
	all  int64  // likewise: how long its file was then

	host    string
	room    int64 // that it takes
	readers int
	used    time.Time
	gone    bool // nobody can find it any more: its room is free when nobody reads it
}

// size is how long a video's pieces are, but for the last one of a file.
func (v *video) size() int64 {
	if v.Live {
		return livePiece
	}
	return stillPiece
}

// piece gives a part of a file, and waits for it if it is to come. Whoever got it calls release.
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

// next gives a piece if it is there, else what to wait for. What is missing is begun.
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

// fetch gets a piece.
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
		e.close(v, name) // it is another one now
	}
}

// What is wrong with an answer.
var (
	errRange   = errors.New("response does not match the requested range")
	errChanged = errors.New("the file has changed")
)

// whole says how long a file is of which a piece has come.
func whole(got *fetch.Response, from, most int64) (size int64, err error) {
	n := int64(len(got.Body))
	if got.Status == http.StatusOK && from == 0 { // a server that knows no ranges
		size = n
	} else if size, err = parseRange(got.Header.Get("Content-Range"), from, n); err != nil || got.Status != http.StatusPartialContent {
		return 0, errRange
	}
	if n == 0 || n != min(most, size-from) {
		return 0, errRange
	}
	return size, nil
}

// parseRange reads a Content-Range (RFC 9110, section 14.4) of n bytes from a place on, and gives the size of all.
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

// reader reads a file as somebody takes it. It is not safe for concurrent use.
type reader struct {
	e    *Edge
	ctx  context.Context // the request's
	v    *video
	name string
	size int64

	at     int64
	held   *piece // that at is in, or was
	number int64  // its
	err    error  // the last one, but for the end
}

// open finds a file of a video, and how long it is.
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

// take holds a piece, and lets go of the one before.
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

// Read is io.Reader's.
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

// Seek is io.Seeker's, as http.ServeContent needs it.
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
