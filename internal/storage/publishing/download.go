package publishing

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

var errUnreadable = &remote.Error{Reason: reasonMedia, Detail: "The recording has changed or cannot be read."}

// openDownload returns a video's MP4 as a file. It goes through the download handler, which finds
// the recording on any node or in the bucket.
func openDownload(ctx context.Context, m Media, v *catalog.Video) (remote.File, error) {
	head := &download{wantStatus: http.StatusOK, body: io.Discard}
	if err := head.run(ctx, m, v, "HEAD", http.Header{}); err != nil {
		return remote.File{}, err
	}
	size, err := strconv.ParseInt(head.header.Get("Content-Length"), 10, 64)
	if err != nil {
		return remote.File{}, fmt.Errorf("size of download: %w", err)
	}
	etag := head.header.Get("ETag")
	copyRange := func(ctx context.Context, w io.Writer, offset, length int64) error {
		get := &download{wantStatus: http.StatusPartialContent, wantBytes: length, body: w}
		// If-Match makes the request fail if the recording has changed since the HEAD request.
		header := http.Header{"If-Match": {etag}, "Range": {fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)}}
		return get.run(ctx, m, v, "GET", header)
	}
	open := func(offset, length int64) (io.ReadCloser, error) {
		ctx, cancel := context.WithCancel(ctx)
		r, w := io.Pipe()
		p := &downloadPipe{PipeReader: r, cancel: cancel, done: make(chan struct{})}
		go func() {
			defer close(p.done)
			w.CloseWithError(copyRange(ctx, w, offset, length))
		}()
		return p, nil
	}
	sum := func(offset, length int64) ([]byte, error) {
		hash := sha256.New()
		err := copyRange(ctx, hash, offset, length)
		return hash.Sum(nil), err
	}
	return remote.File{Size: size, Fingerprint: etag, Open: open, SHA256: sum}, nil
}

type downloadPipe struct {
	*io.PipeReader
	cancel context.CancelFunc
	done   chan struct{}
}

func (p *downloadPipe) Close() error {
	p.cancel()
	err := p.PipeReader.Close()
	<-p.done
	return err
}

// download is the http.ResponseWriter of one request for an MP4.
type download struct {
	wantStatus int
	wantBytes  int64
	body       io.Writer

	header  http.Header
	status  int
	written int64
}

// run calls the download handler in this process, with d as its response writer. It fails unless
// the response has the wanted status and length. The handler aborts a response by panicking with
// http.ErrAbortHandler, which run turns into an error.
func (d *download) run(ctx context.Context, m Media, v *catalog.Video, method string, header http.Header) (err error) {
	defer func() {
		if p := recover(); p == http.ErrAbortHandler { // the node with the recording was lost
			err = errUnreadable
		} else if p != nil {
			panic(p)
		}
	}()
	r, err := http.NewRequestWithContext(ctx, method, "/", nil)
	if err != nil {
		return err
	}
	r.Header, d.header = header, http.Header{}
	if err := m.Download(d, r, v); err != nil {
		return &remote.Error{Reason: reasonMedia, Detail: err.Error()}
	}
	if d.status != d.wantStatus || d.written != d.wantBytes {
		return errUnreadable
	}
	return nil
}

func (d *download) Header() http.Header { return d.header }

// WriteHeader keeps the first status, as a real http.ResponseWriter does.
func (d *download) WriteHeader(status int) { d.status = cmp.Or(d.status, status) }

func (d *download) Write(p []byte) (int, error) {
	if d.status != d.wantStatus {
		return 0, http.ErrBodyNotAllowed
	}
	n, err := d.body.Write(p)
	d.written += int64(n)
	return n, err
}
