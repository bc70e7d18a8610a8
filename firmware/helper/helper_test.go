package helper

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

func socketPath(t *testing.T) string {
	dir, err := os.MkdirTemp("", "helper") // t.TempDir can exceed the length limit of a socket path
	assert.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return filepath.Join(dir, "s")
}

// serve runs a helper with a few test calls, and returns once it answers.
func serve(t *testing.T, socket string) (stop func()) {
	mux := http.NewServeMux()
	Handle(mux, "test/upper", func(_ context.Context, s string) (string, error) {
		switch s {
		case "coded":
			return "", fmt.Errorf("install: %w", &Error{"busy", "already running"})
		case "plain":
			return "", errors.New("no space left")
		}
		return strings.ToUpper(s), nil
	})
	HandleStream(mux, "test/echo", func(_ context.Context, r io.Reader, w io.Writer) error {
		_, err := io.Copy(w, r)
		return err
	})
	HandleStream(mux, "test/break", func(_ context.Context, r io.Reader, w io.Writer) error {
		_, _ = io.Copy(w, r)
		return &Error{"broken", "première ligne\nsecond line"}
	})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- Serve(ctx, socket, mux) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	for len(done) == 0 && NewClient(socket).Call(ctx, "test/upper", nil, nil) != nil {
		time.Sleep(time.Millisecond)
	}
	return stop
}

func wantError(t *testing.T, err error, code, text string) {
	t.Helper()
	if e, ok := errors.AsType[*Error](err); !ok || e.Code != code || !strings.Contains(e.Message, text) {
		t.Errorf("got %v, want code %q and text %q", err, code, text)
	}
}

func TestCall(t *testing.T) {
	socket := socketPath(t)
	serve(t, socket)
	c := NewClient(socket)
	var out string
	if err := c.Call(t.Context(), "test/upper", "é", &out); err != nil || out != "É" {
		t.Errorf("got %q, %v", out, err)
	}
	for _, tc := range []struct {
		name       string
		in         any
		code, text string
	}{
		{"test/upper", "coded", "busy", "install: already running"},
		{"test/upper", "plain", CodeFailed, "no space left"},
		{"test/upper", 7, CodeInvalid, "cannot unmarshal number"},
		{"test/upper", strings.Repeat("x", maxMessageBytes), CodeInvalid, "too large"},
		{"test/missing", nil, CodeUnknownCall, "test/missing"},
	} {
		wantError(t, c.Call(t.Context(), tc.name, tc.in, nil), tc.code, tc.text)
	}
}

func TestStream(t *testing.T) {
	socket := socketPath(t)
	serve(t, socket)
	stream := func(name, in string) (string, error) {
		r, err := NewClient(socket).Stream(t.Context(), name, strings.NewReader(in))
		if err != nil {
			return "", err
		}
		defer r.Close()
		out, err := io.ReadAll(r)
		return string(out), err
	}
	large := strings.Repeat("0123456789", maxMessageBytes/4)
	if out, err := stream("test/echo", large); err != nil || out != large {
		t.Errorf("echoed %d of %d bytes: %v", len(out), len(large), err)
	}
	for _, in := range []string{"", "some output"} {
		out, err := stream("test/break", in)
		if out != in {
			t.Errorf("got %q before the error, want %q", out, in)
		}
		wantError(t, err, "broken", "première ligne\nsecond line")
	}
}

func TestRestart(t *testing.T) {
	socket := socketPath(t)
	c := NewClient(socket)
	serve(t, socket)()
	wantError(t, c.Call(t.Context(), "test/upper", nil, nil), CodeUnavailable, socket)

	// A killed process leaves its socket behind.
	stale, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	assert.NoError(t, err)
	stale.SetUnlinkOnClose(false)
	_ = stale.Close()
	serve(t, socket)
	if err := c.Call(t.Context(), "test/upper", nil, nil); err != nil {
		t.Error(err)
	}
	if info, err := os.Stat(socket); err != nil || info.Mode().Perm() != 0o660 {
		t.Errorf("socket: %v, %v; want mode 0660", info, err)
	}
}

func TestRun(t *testing.T) {
	out, err := Run(t.Context(), "sh", "-c", "echo out; echo reason >&2; exit 3 # secret")
	if string(out) != "out\n" || err == nil || err.Error() != "sh: exit status 3: reason" {
		t.Errorf("got %q, %v", out, err)
	}
}
