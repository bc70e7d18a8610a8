package control

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// fakeNode records its calls.
type fakeNode struct {
	calls []string
	err   error
}

func (f *fakeNode) record(s string) error { f.calls = append(f.calls, s); return f.err }

func (f *fakeNode) Status(_ context.Context, hash bool) (Status, error) {
	if hash {
		return Status{Hash: "sum"}, f.err
	}
	return Status{Node: "a", Nodes: []Member{{ID: "a", Voter: true}}}, f.record("status")
}

func (f *fakeNode) Token(_ context.Context, q TokenRequest) (Token, error) {
	return Token{Token: "T-" + q.Role, Expires: time.Unix(int64(q.TTL/time.Second), 0).UTC()}, f.record("token")
}

func (f *fakeNode) Join(_ context.Context, j JoinRequest) error { return f.record("join " + j.Token) }

func (f *fakeNode) Promote(_ context.Context, n string) error     { return f.record("promote " + n) }
func (f *fakeNode) PromoteAlone(context.Context) error            { return f.record("alone") }
func (f *fakeNode) ForceRemove(_ context.Context, n string) error { return f.record("force " + n) }
func (f *fakeNode) Remove(_ context.Context, n string) error      { return f.record("remove " + n) }
func (f *fakeNode) Drain(_ context.Context, n string, on bool) error {
	if on {
		return f.record("drain " + n)
	}
	return f.record("undrain " + n)
}

func (f *fakeNode) Pair(context.Context, bool) (Pairing, error) { return Pairing{Code: "C"}, f.err }
func (f *fakeNode) Add(_ context.Context, a AddRequest) error   { return f.record("add " + a.Code) }

func (f *fakeNode) Revoke(_ context.Context, q RevokeRequest) (RevokeResult, error) {
	return RevokeResult{Removed: q.Nodes}, f.err
}

func (f *fakeNode) Password(_ context.Context, p Password) (Password, error) {
	return Password{User: p.User, Password: "made"}, f.record("password of " + p.User)
}

func (f *fakeNode) BackupState(context.Context, io.Writer) error { return f.record("backup state") }

func (f *fakeNode) Backup(_ context.Context, w io.Writer, recordings bool) error {
	if recordings { // fails in the middle
		_, _ = w.Write([]byte("half"))
		_ = http.NewResponseController(w.(*startedWriter).ResponseWriter).Flush()
		return errors.New("the disk broke")
	}
	if f.err == nil {
		_, _ = w.Write([]byte("all of it"))
	}
	return f.record("backup")
}

func start(t *testing.T, data string, n Node) *Client {
	t.Helper()
	l, err := Listen(data)
	assert.NoError(t, err)
	s := NewServer(n, slog.New(slog.DiscardHandler))
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	t.Cleanup(func() {
		if err := s.Close(context.Background(), data); err != nil {
			t.Error(err)
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(filepath.Join(data, SocketName)); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the socket is left behind (%v)", err)
		}
	})
	return Dial(data)
}

func TestAllRequests(t *testing.T) {
	f := new(fakeNode)
	data := filepath.Join(t.TempDir(), strings.Repeat("long", 40)) // longer than a socket's address may be
	assert.NoError(t, os.Mkdir(data, 0o700))
	c, ctx := start(t, data, f), t.Context()
	i, err := os.Stat(filepath.Join(data, SocketName))
	if err != nil || i.Mode().Perm() != 0o600 {
		t.Errorf("the socket is %v (%v)", i.Mode(), err)
	}
	if s, err := c.Status(ctx, false); err != nil || s.Node != "a" || len(s.Nodes) != 1 || !s.Nodes[0].Voter {
		t.Errorf("status: %+v, %v", s, err)
	}
	if s, err := c.Status(ctx, true); err != nil || s.Hash != "sum" {
		t.Errorf("status with checksum: %+v, %v", s, err)
	}
	if k, err := c.Token(ctx, TokenRequest{Role: "witness", TTL: time.Minute}); err != nil || k.Token != "T-witness" || k.Expires.Unix() != 60 {
		t.Errorf("token: %+v, %v", k, err)
	}
	if p, err := c.Pair(ctx, true); err != nil || p.Code != "C" {
		t.Errorf("pair: %+v, %v", p, err)
	}
	if r, err := c.Revoke(ctx, RevokeRequest{Nodes: []string{"b"}}); err != nil || len(r.Removed) != 1 {
		t.Errorf("revoke: %+v, %v", r, err)
	}
	if p, err := c.Password(ctx, Password{User: "root"}); err != nil || p.Password != "made" {
		t.Errorf("password: %+v, %v", p, err)
	}
	for _, err := range []error{
		c.Join(ctx, JoinRequest{Token: "T"}), c.Add(ctx, AddRequest{Code: "C"}),
		c.Promote(ctx, "b/c"), c.Remove(ctx, "b"), c.Drain(ctx, "b", true), c.Drain(ctx, "b", false), c.PromoteAlone(ctx),
		c.ForceRemove(ctx, "b"),
	} {
		if err != nil {
			t.Error(err)
		}
	}
	var b bytes.Buffer
	if err := c.Backup(ctx, &b, false); err != nil || b.String() != "all of it" {
		t.Errorf("backup: %q, %v", b.String(), err)
	}
	if err := c.Backup(ctx, &b, true); err == nil || !strings.Contains(err.Error(), "cannot be restored") {
		t.Errorf("truncated backup: %v", err)
	}
	if got, want := strings.Join(f.calls, ", "), "status, token, password of root, join T, add C, promote b/c, remove b, drain b, undrain b, alone, force b, backup"; got != want {
		t.Errorf("calls = %s, want %s", got, want)
	}
	f.err = errors.New("not today, try tomorrow")
	for name, err := range map[string]error{"join": c.Join(ctx, JoinRequest{}), "backup": c.Backup(ctx, &b, false)} {
		if err == nil || err.Error() != "not today, try tomorrow" {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestNoNode(t *testing.T) {
	data := t.TempDir()
	if _, err := Dial(data).Status(t.Context(), false); !errors.Is(err, ErrNoNode) {
		t.Errorf("no socket: %v", err)
	}
	l, err := Listen(data)
	assert.NoError(t, err)
	_ = l.Close() // as a killed process leaves it
	if _, err := Dial(data).Status(t.Context(), false); !errors.Is(err, ErrNoNode) {
		t.Errorf("a dead socket: %v", err)
	}
	start(t, data, new(fakeNode))
}
