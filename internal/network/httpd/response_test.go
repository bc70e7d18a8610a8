package httpd

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/iotest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/testkit/assert"
)

// tempFile creates and opens a file of n bytes.
func tempFile(t *testing.T, n int) (*os.File, []byte) {
	t.Helper()
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(i * i >> 7)
	}
	path := filepath.Join(t.TempDir(), "file.mp4")
	assert.NoError(t, os.WriteFile(path, b, 0o600))
	f, err := os.Open(path)
	assert.NoError(t, err)
	t.Cleanup(func() { _ = f.Close() })
	return f, b
}

// TestFilesOverTCP exercises the sendfile path, directly and behind the fast path.
func TestFilesOverTCP(t *testing.T) {
	f, want := tempFile(t, 3*writeChunkSize+1234)
	s := New(Options{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/part" {
				http.ServeContent(w, r, f.Name(), time.Time{}, newFileRange(t, f, 1000, 2*writeChunkSize))
				return
			}
			http.ServeContent(w, r, f.Name(), time.Time{}, f)
		}),
		Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(), Direct: echo{}, DirectPrefix: mediaPrefix,
	})
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	done := make(chan error, 1)
	go func() { done <- s.Serve(ln) }()
	client := &http.Client{Transport: &http.Transport{}}
	for _, tt := range []struct {
		path, ranges string
		from, to     int
	}{
		{"/file", "", 0, len(want)},
		{"/file", "bytes=0-0", 0, 1},
		{"/file", "bytes=1000-", 1000, len(want)},
		{"/part", "", 1000, 1000 + 2*writeChunkSize},
		{"/part", "bytes=10-19", 1010, 1020},
		{mediaPrefix + "a?decline", "bytes=77-600000", 77, 600_001},
	} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+ln.Addr().String()+tt.path, nil)
		assert.NoError(t, err)
		if tt.ranges != "" {
			req.Header.Set("Range", tt.ranges)
		}
		a, err := client.Do(req)
		assert.NoError(t, err)
		got, err := io.ReadAll(a.Body)
		_ = a.Body.Close()
		if err != nil || !bytes.Equal(got, want[tt.from:tt.to]) {
			t.Errorf("%s, %s: %d bytes, %v; want %d", tt.path, tt.ranges, len(got), err, tt.to-tt.from)
		}
	}
	client.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := errors.Join(s.Shutdown(ctx), <-done); err != nil {
		t.Error(err)
	}
}

// sendfileWriter is a ResponseWriter that accepts only readers that sendfile supports.
type sendfileWriter struct {
	http.ResponseWriter
	body  bytes.Buffer
	files []int64 // the limit of each direct file read
	fail  error
}

func (k *sendfileWriter) Header() http.Header         { return http.Header{} }
func (k *sendfileWriter) WriteHeader(int)             {}
func (k *sendfileWriter) Write(b []byte) (int, error) { return k.body.Write(b) }

func (k *sendfileWriter) ReadFrom(r io.Reader) (int64, error) {
	if k.fail != nil {
		return 0, k.fail
	}
	l, ok := r.(*io.LimitedReader)
	if !ok {
		return 0, errors.New("not limited")
	}
	if _, ok := l.R.(*os.File); !ok {
		return 0, errors.New("not a file")
	}
	k.files = append(k.files, l.N)
	return io.Copy(&k.body, r)
}

func newFileRange(t *testing.T, f *os.File, from, size int64) *FileRange {
	t.Helper()
	r, err := NewFileRange(f, from, size)
	assert.NoError(t, err)
	return r
}

func TestFileRange(t *testing.T) {
	f, all := tempFile(t, 1000)
	if err := iotest.TestReader(newFileRange(t, f, 100, 300), all[100:400]); err != nil {
		t.Error(err)
	}
	if err := iotest.TestReader(newFileRange(t, f, 100, 0), nil); err != nil {
		t.Error(err)
	}
	if n, err := io.Copy(io.Discard, newFileRange(t, f, 900, 101)); n != 100 || !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("range beyond the file: %d bytes, %v", n, err)
	}
	if _, err := newFileRange(t, f, 1, 2).Seek(-1, io.SeekStart); err == nil {
		t.Error("seek before the start")
	}
}

func TestReadFrom(t *testing.T) {
	const size = 2*writeChunkSize + 10
	broken := errors.New("the reader is gone")
	tests := []struct {
		name  string
		read  func(f *os.File) io.Reader
		files []int64
		n     int
		fail  error
	}{
		{"a file", func(f *os.File) io.Reader { return f }, []int64{writeChunkSize, writeChunkSize, writeChunkSize}, size, nil},
		{"a limited file", func(f *os.File) io.Reader { return io.LimitReader(f, writeChunkSize+5) }, []int64{writeChunkSize, 5}, writeChunkSize + 5, nil},
		{"just a piece", func(f *os.File) io.Reader { return io.LimitReader(f, writeChunkSize) }, []int64{writeChunkSize}, writeChunkSize, nil},
		{"limit beyond the end", func(f *os.File) io.Reader { return io.LimitReader(f, size+1) }, []int64{writeChunkSize, writeChunkSize, 11}, size, nil},
		{"nothing", func(f *os.File) io.Reader { return io.LimitReader(f, 0) }, nil, 0, nil},
		{"not a file", func(f *os.File) io.Reader { return io.NewSectionReader(f, 0, size) }, nil, size, nil},
		{"limited, not a file", func(f *os.File) io.Reader { return io.LimitReader(io.NewSectionReader(f, 0, size), 99) }, nil, 99, nil},
		{"a part of a file", func(f *os.File) io.Reader { return newFileRange(t, f, 0, writeChunkSize+7) }, []int64{writeChunkSize, 7}, writeChunkSize + 7, nil},
		{"a range of a part", func(f *os.File) io.Reader { return io.LimitReader(newFileRange(t, f, 0, writeChunkSize), 3) }, []int64{3}, 3, nil},
		{"a part that ends before the limit", func(f *os.File) io.Reader { return io.LimitReader(newFileRange(t, f, 0, 50), 80) }, []int64{50}, 50, nil},
		{"write error", func(f *os.File) io.Reader { return f }, nil, 0, broken},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f, want := tempFile(t, size)
			k := &sendfileWriter{fail: tt.fail}
			w := &response{ResponseWriter: k, control: http.NewResponseController(k), timeout: time.Minute}
			n, err := w.ReadFrom(tt.read(f))
			if n != int64(tt.n) || !errors.Is(err, tt.fail) || w.bodyBytes != n || !bytes.Equal(k.body.Bytes(), want[:tt.n]) {
				t.Errorf("%d bytes, %v, %d counted, want %d", n, err, w.bodyBytes, tt.n)
			}
			if len(k.files) != len(tt.files) {
				t.Fatalf("pieces of %v, want %v", k.files, tt.files)
			}
			for i := range k.files {
				if k.files[i] != tt.files[i] {
					t.Errorf("pieces of %v, want %v", k.files, tt.files)
				}
			}
		})
	}
}
