package httpd

import (
	"io"
	"math"
	"net/http"
	"net/netip"
	"os"
	"time"
)

// writeChunkSize is how many bytes are written per deadline. A client must read at least
// writeChunkSize/WriteTimeout, about 9 kB/s.
const writeChunkSize = 256 << 10

// response is an http.ResponseWriter that records the status and size, and extends the write
// deadline as it writes. A server-wide WriteTimeout would include the time that a request blocks,
// and cut off clients waiting for an HLS part.
type response struct {
	http.ResponseWriter
	control *http.ResponseController
	timeout time.Duration // for writing one chunk
	counter *middleware   // counts the bytes sent to client; may be nil
	client  netip.Addr

	// Owned by the handler's goroutine.
	status        int       // 0 until the response starts
	bodyBytes     int64     // size of the body so far, before transfer coding
	deadlineSetAt time.Time // when the write deadline was last set
	cause         error     // the error that was passed to WriteError

	shouldAbort func() bool // see AbortWhen; may be nil
}

var (
	_ ResponseWrapper = (*response)(nil)
	_ errorFlusher    = (*response)(nil)
	_ http.Flusher    = (*response)(nil)
	_ http.Hijacker   = (*response)(nil)
	_ io.ReaderFrom   = (*response)(nil)
)

// ResponseWrapper is an http.ResponseWriter on top of another one. AbortWhen and
// http.ResponseController have no effect through a wrapper that lacks Unwrap.
type ResponseWrapper interface {
	Unwrap() http.ResponseWriter
}

// errorFlusher is the method that http.ResponseController prefers to Flush.
type errorFlusher interface {
	FlushError() error
}

// AbortWhen aborts a response as soon as the given function returns true. The handler's goroutine
// calls the function before each write of up to 256 KiB, so it must be cheap. AbortWhen does
// nothing for a writer that does not come from a Server.
func AbortWhen(w http.ResponseWriter, shouldAbort func() bool) {
	if r := unwrapResponse(w); r != nil {
		r.shouldAbort = shouldAbort
	}
}

// beginChunk is called before each piece of the body.
func (w *response) beginChunk() {
	if w.shouldAbort != nil && w.shouldAbort() {
		panic(http.ErrAbortHandler)
	}
	w.extendDeadline()
}

// unwrapResponse unwraps w until it reaches a *response. It returns nil if there is none.
func unwrapResponse(w http.ResponseWriter) *response {
	for {
		switch t := w.(type) {
		case *response:
			return t
		case ResponseWrapper:
			w = t.Unwrap()
		default:
			return nil
		}
	}
}

// WriteHeader sends the status. It does nothing once a final status was sent.
func (w *response) WriteHeader(status int) {
	if w.status != 0 {
		return
	}
	// Other 1xx statuses are informational, and the final status is still to come.
	if status >= 200 || status == http.StatusSwitchingProtocols {
		w.status = status
	}
	w.extendDeadline()
	w.ResponseWriter.WriteHeader(status)
}

// Write writes p in chunks of 256 KiB, and extends the write deadline for each chunk.
func (w *response) Write(p []byte) (int, error) {
	if w.status == 0 {
		w.status = http.StatusOK
	}
	var written int
	for {
		next := p[written:min(len(p), written+writeChunkSize)]
		w.beginChunk()
		n, err := w.ResponseWriter.Write(next)
		written += n
		w.count(int64(n))
		if err != nil {
			return written, err
		}
		if written == len(p) {
			return written, nil
		}
	}
}

// ReadFrom sends an *os.File or a FileRange with sendfile where net/http supports it. It extends
// the write deadline in the same way as Write.
func (w *response) ReadFrom(r io.Reader) (written int64, err error) {
	// Find the file behind r, and the number of bytes to send. r may be a file, a FileRange, or
	// either of these inside an io.LimitedReader.
	limit, ok := r.(*io.LimitedReader) // from io.CopyN
	if !ok {
		limit = &io.LimitedReader{R: r, N: math.MaxInt64}
	}
	var file *os.File
	fileRange, isFileRange := limit.R.(*FileRange)
	remaining := limit.N
	if isFileRange {
		file, remaining = fileRange.file, min(remaining, fileRange.remaining())
	} else {
		file, _ = limit.R.(*os.File)
	}
	readerFrom, hasSendfile := w.ResponseWriter.(io.ReaderFrom)
	if file == nil || !hasSendfile {
		// Copy through Write, so that a slow source does not use up the write deadline. HTTP/2 has
		// no sendfile. The struct hides this method from io.Copy, which would call it again.
		return io.Copy(struct{ io.Writer }{w}, r)
	}
	if w.status == 0 {
		w.status = http.StatusOK
	}
	for written < remaining {
		// Wrap the file directly, because net/http does not use sendfile through two nested
		// LimitedReaders.
		next := &io.LimitedReader{R: file, N: min(writeChunkSize, remaining-written)}
		want := next.N
		w.beginChunk()
		n, err := readerFrom.ReadFrom(next)
		written += n
		// The file was read directly, so advance the wrappers that were bypassed.
		limit.N -= n
		w.count(n)
		if fileRange != nil {
			fileRange.pos += n
		}
		if err != nil {
			return written, err
		}
		if n < want { // a short count means end of file
			return written, nil
		}
	}
	return written, nil
}

func (w *response) count(n int64) {
	w.bodyBytes += n
	if w.counter != nil {
		w.counter.countSent(w.client, n)
	}
}

// FlushError sends what is buffered; http.ResponseController calls it.
func (w *response) FlushError() error {
	if w.status == 0 {
		w.status = http.StatusOK
	}
	w.extendDeadline()
	return w.control.Flush()
}

// Flush makes the response an http.Flusher.
func (w *response) Flush() { _ = w.FlushError() }

// Unwrap lets http.ResponseController reach the connection.
func (w *response) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// extendDeadline extends the write deadline to timeout from now. Setting a deadline takes a lock,
// so it skips the update if the deadline was set within the last timeout/8. Writers without
// deadlines, as in tests, are left alone.
func (w *response) extendDeadline() {
	now := time.Now()
	if now.Sub(w.deadlineSetAt) < w.timeout/8 {
		return
	}
	w.deadlineSetAt = now
	_ = w.control.SetWriteDeadline(now.Add(w.timeout))
}
