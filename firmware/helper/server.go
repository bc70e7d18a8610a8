package helper

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// shutdownTimeout is how long Serve waits for canceled calls to return.
const shutdownTimeout = 5 * time.Second

// Handle registers a call that takes and returns JSON. Use struct{} for In or Out if the call has
// no request or no reply. The context ends when the caller disconnects.
func Handle[In, Out any](mux *http.ServeMux, name string, f func(context.Context, In) (Out, error)) {
	mux.HandleFunc("POST /"+name, func(w http.ResponseWriter, r *http.Request) {
		var in In
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxMessageBytes))
		if err == nil {
			err = json.Unmarshal(body, &in)
		}
		if err != nil {
			writeError(w, &Error{CodeInvalid, "invalid request: " + err.Error()})
			return
		}
		out, err := f(r.Context(), in)
		if err != nil {
			writeError(w, err)
			return
		}
		_ = json.NewEncoder(w).Encode(out) // the caller reports a truncated reply
	})
}

// HandleStream registers a call that reads and writes bytes. Each write is sent at once. If f
// returns an error after it has started writing, the caller reads that error in place of io.EOF.
func HandleStream(mux *http.ServeMux, name string, f func(context.Context, io.Reader, io.Writer) error) {
	mux.HandleFunc("POST /"+name, func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).EnableFullDuplex() // fails only for a test recorder
		out := &flushWriter{w: w}
		switch err := f(r.Context(), r.Body, out); {
		case err != nil && out.started:
			e := toError(err)
			w.Header().Set(http.TrailerPrefix+errorTrailer, url.Values{
				// net/http limits trailers to 4 KiB, and escaping can triple the length.
				"code": {e.Code}, "message": {e.Message[:min(len(e.Message), 1024)]},
			}.Encode())
		case err != nil:
			writeError(w, err)
		}
	})
}

// flushWriter flushes the HTTP response after every write.
type flushWriter struct {
	w       http.ResponseWriter
	started bool
}

func (f *flushWriter) Write(p []byte) (int, error) {
	f.started = true
	n, err := f.w.Write(p)
	if err == nil {
		err = http.NewResponseController(f.w).Flush()
	}
	return n, err
}

func writeError(w http.ResponseWriter, err error) {
	w.WriteHeader(http.StatusUnprocessableEntity)
	_ = json.NewEncoder(w).Encode(toError(err))
}

// Serve serves h on a Unix socket until ctx ends, and then returns nil. The socket has mode 0660
// and the group of its directory. It replaces a socket left by an earlier process.
func Serve(ctx context.Context, socket string, h http.Handler) error {
	l, err := listen(ctx, socket)
	if err != nil {
		return fmt.Errorf("listen on %s: %w", socket, err)
	}
	server := &http.Server{
		Handler: h, ReadHeaderTimeout: time.Minute,
		BaseContext: func(net.Listener) context.Context { return ctx },
	}
	serveErr := make(chan error, 1)
	go func() { serveErr <- server.Serve(l) }()
	select {
	case err := <-serveErr:
		return err
	case <-ctx.Done():
	}
	shutdownCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	if server.Shutdown(shutdownCtx) != nil {
		_ = server.Close()
	}
	<-serveErr
	return nil
}

// listen creates the Unix socket with mode 0660 and the group of its directory.
func listen(ctx context.Context, socket string) (net.Listener, error) {
	dir, err := os.Stat(filepath.Dir(socket))
	if err != nil {
		return nil, err
	}
	if old, err := os.Lstat(socket); err == nil && old.Mode().Type() == fs.ModeSocket {
		_ = os.Remove(socket) // if this fails, Listen returns an error
	}
	l, err := new(net.ListenConfig).Listen(ctx, "unix", socket)
	if err != nil {
		return nil, err
	}
	gid := int(dir.Sys().(*syscall.Stat_t).Gid)
	// The -1 leaves the socket's owner unchanged.
	if err := errors.Join(os.Chown(socket, -1, gid), os.Chmod(socket, 0o660)); err != nil {
		_ = l.Close()
		return nil, err
	}
	return l, nil
}
