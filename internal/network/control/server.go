package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"shoal/internal/sys/diskio"
)

// SocketName is the socket's name in the data directory.
const SocketName = "shoal.sock"

// maxRequestBytes bounds what the command line sends, in bytes.
const maxRequestBytes = 64 << 10

// Server serves the CLI's requests.
type Server struct {
	node Node
	log  *slog.Logger
	http http.Server
}

// NewServer returns a server for n.
func NewServer(n Node, log *slog.Logger) *Server {
	s := &Server{node: n, log: log}
	mux := joinerMux(n)
	mux.HandleFunc("POST /token", handle(n.Token))
	mux.HandleFunc("POST /add", handleAction(n.Add))
	mux.HandleFunc("POST /revoke", handle(n.Revoke))
	mux.HandleFunc("POST /alone", func(w http.ResponseWriter, r *http.Request) { respond(w, nil, s.node.PromoteAlone(r.Context())) })
	mux.HandleFunc("POST /nodes/{node}/{act}", s.nodeAction)
	mux.HandleFunc("POST /password", handle(n.Password))
	mux.HandleFunc("GET /backup", s.backup)
	return s.withHandler(mux)
}

// NewWaitingServer returns a server for a node that cannot start without quorum. It offers only
// Node.PromoteAlone, and responds to all other requests with the given reason.
func NewWaitingServer(promoteAlone func() error, reason error, log *slog.Logger) *Server {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /alone", func(w http.ResponseWriter, _ *http.Request) { respond(w, nil, promoteAlone()) })
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { respond(w, nil, reason) })
	return (&Server{log: log}).withHandler(mux)
}

// Joiner is the part of Node that a node needs to join a cluster.
type Joiner interface {
	Status(ctx context.Context, withHash bool) (Status, error)
	Join(context.Context, JoinRequest) error
	Pair(ctx context.Context, discard bool) (Pairing, error)
}

// NewJoinServer returns a server for a node that can only join a cluster. It responds to all other
// requests with the given reason.
func NewJoinServer(n Joiner, reason error, log *slog.Logger) *Server {
	mux := joinerMux(n)
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { respond(w, nil, reason) })
	return (&Server{log: log}).withHandler(mux)
}

func joinerMux(n Joiner) *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /status", func(w http.ResponseWriter, r *http.Request) {
		v, err := n.Status(r.Context(), r.URL.Query().Get("hash") == "true")
		respond(w, v, err)
	})
	mux.HandleFunc("POST /join", handleAction(n.Join))
	mux.HandleFunc("POST /pair", handle(n.Pair))
	return mux
}

func (s *Server) withHandler(mux http.Handler) *Server {
	s.http = http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second, ErrorLog: slog.NewLogLogger(s.log.Handler(), slog.LevelDebug)}
	return s
}

// Listen creates the control socket. The caller must hold the data directory's lock, so any
// existing socket is stale and is removed.
func Listen(dataDir string) (net.Listener, error) {
	path, done, err := shortPath(dataDir)
	if err != nil {
		return nil, err
	}
	defer done()
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("listen on control socket: %w", err)
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, fmt.Errorf("listen on control socket: %w", err)
	}
	// Close must not remove the socket by this path, which may be under /proc/self/fd and is valid
	// only until this function returns. Server.Close removes the socket instead.
	l.SetUnlinkOnClose(false)
	if err := os.Chmod(path, 0o600); err != nil {
		_ = l.Close()
		return nil, fmt.Errorf("listen on control socket: %w", err)
	}
	return l, nil
}

// shortPath returns a path to the socket that fits the 107-byte limit of unix(7), however long the
// directory's path is. The path is valid until the caller calls the returned function.
func shortPath(dataDir string) (path string, done func(), err error) {
	path = filepath.Join(dataDir, SocketName)
	if len(path) <= 100 {
		return path, func() {}, nil
	}
	d, err := os.Open(dataDir)
	if err != nil {
		return "", nil, fmt.Errorf("open data directory: %w", err)
	}
	return fmt.Sprintf("/proc/self/fd/%d/%s", d.Fd(), SocketName), func() { _ = d.Close() }, nil
}

// Serve handles requests until Close.
func (s *Server) Serve(l net.Listener) error {
	if err := s.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve control socket: %w", err)
	}
	return nil
}

// Close waits for running requests until ctx ends, and removes the socket.
func (s *Server) Close(ctx context.Context, dataDir string) error {
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, s.http.Close())
	}
	removeErr := os.Remove(filepath.Join(dataDir, SocketName))
	if errors.Is(removeErr, fs.ErrNotExist) || diskio.IsReadOnly(removeErr) {
		return err // the next start replaces a leftover
	}
	return errors.Join(err, removeErr)
}

// errorResponse is the body of an error response.
type errorResponse struct {
	Error string `json:"error"`
}

func respond(w http.ResponseWriter, v any, err error) {
	w.Header().Set("Content-Type", "application/json")
	if err != nil {
		w.WriteHeader(http.StatusConflict)
		v = errorResponse{err.Error()}
	}
	if v == nil {
		v = struct{}{}
	}
	_ = json.NewEncoder(w).Encode(v) // the client may have disconnected
}

// decodeRequest decodes the request body into v. On failure it writes the error and returns false.
func decodeRequest(w http.ResponseWriter, r *http.Request, v any) bool {
	d := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequestBytes))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		respond(w, nil, fmt.Errorf("read request: %w; the CLI and the running node may be different versions", err))
		return false
	}
	return true
}

// handle serves a call that takes and returns JSON.
func handle[In, Out any](call func(context.Context, In) (Out, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var in In
		if decodeRequest(w, r, &in) {
			out, err := call(r.Context(), in)
			respond(w, out, err)
		}
	}
}

// handleAction is like handle for a call without a result.
func handleAction[In any](call func(context.Context, In) error) http.HandlerFunc {
	return handle(func(ctx context.Context, in In) (struct{}, error) { return struct{}{}, call(ctx, in) })
}

func (s *Server) nodeAction(w http.ResponseWriter, r *http.Request) {
	node := r.PathValue("node")
	var err error
	const startDrain, endDrain = true, false
	switch action := r.PathValue("act"); action {
	case "promote":
		err = s.node.Promote(r.Context(), node)
	case "remove":
		err = s.node.Remove(r.Context(), node)
	case "force-remove":
		err = s.node.ForceRemove(r.Context(), node)
	case "drain":
		err = s.node.Drain(r.Context(), node, startDrain)
	case "undrain":
		err = s.node.Drain(r.Context(), node, endDrain)
	default:
		err = fmt.Errorf("the running node does not support %q; restart it if you have upgraded Shoal", action)
	}
	respond(w, nil, err)
}

// backup streams a backup. If it fails midway, it aborts the connection so that the client does not
// mistake the partial output for a complete backup.
func (s *Server) backup(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/octet-stream")
	out := &startedWriter{ResponseWriter: w}
	var err error
	if query := r.URL.Query(); query.Get("noMusic") == "true" {
		err = s.node.BackupState(r.Context(), out) // without any media; Backup always includes the music
	} else {
		err = s.node.Backup(r.Context(), out, query.Get("recordings") == "true")
	}
	switch {
	case err == nil:
	case !out.started:
		respond(w, nil, err)
	default:
		s.log.Error("backup interrupted", "error", err)
		panic(http.ErrAbortHandler)
	}
}

// startedWriter records whether any of the response was written.
type startedWriter struct {
	http.ResponseWriter
	started bool
}

// Write implements io.Writer.
func (w *startedWriter) Write(p []byte) (int, error) {
	w.started = true
	return w.ResponseWriter.Write(p)
}
