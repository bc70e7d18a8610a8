package join

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"go.uber.org/goleak"

	"shoal/cluster/ca"
	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// tlsConn adapts a tls.Conn to Conn.
type tlsConn struct{ *tls.Conn }

func (c tlsConn) Export(label string, n int) ([]byte, error) {
	s := c.ConnectionState()
	return s.ExportKeyingMaterial(label, nil, n)
}

// joinServer is a one-member cluster that accepts joins.
type joinServer struct {
	t       *testing.T
	state   *fsmtest.State
	members *members.Members
	store   *Store
	server  *Server
	at      string
}

func open(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := Open(dir)
	assert.NoError(t, err)
	return s
}

func start(t *testing.T) *joinServer {
	t.Helper()
	state := fsmtest.New(t, members.Register)
	h := &joinServer{t: t, state: state, members: members.New(state, state), store: open(t, t.TempDir())}
	h.server = NewServer(h.members, h.store, func() uint64 { return 3 }, slog.New(slog.DiscardHandler))
	if _, _, err := h.server.Token(t.Context(), members.Media, time.Hour, 1); !errors.Is(err, ErrNoCredentials) {
		t.Errorf("a token without a cluster: %v", err)
	}
	self := members.Node{ID: uuid.NewString(), Name: "one", Addresses: []string{"192.0.2.1:4433"}}
	for range 2 { // the second time does nothing
		assert.NoError(t, h.server.CreateCluster(t.Context(), self))
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{
		MinVersion:     tls.VersionTLS13,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return h.store.Certificate() },
	})
	assert.NoError(t, err)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			if c.(*tls.Conn).Handshake() == nil {
				h.server.Serve(tlsConn{c.(*tls.Conn)})
			}
			_ = c.Close()
		}
	}()
	t.Cleanup(func() {
		_ = l.Close()
		<-done
	})
	h.at = l.Addr().String()
	return h
}

func (h *joinServer) token(uses int) ca.Token {
	h.t.Helper()
	k, _, err := h.server.Token(h.t.Context(), members.Media, time.Hour, uses)
	assert.NoError(h.t, err)
	return k
}

// dial connects as a node with a token does.
func (h *joinServer) dial(k ca.Token) (tlsConn, error) {
	h.t.Helper()
	c, err := tls.Dial("tcp", h.at, &tls.Config{
		InsecureSkipVerify: true, // Verify checks the certificate
		VerifyPeerCertificate: func(raw [][]byte, _ [][]*x509.Certificate) error {
			return Verify(k)(raw)
		},
	})
	return tlsConn{c}, err
}

func (h *joinServer) requestJoin(k ca.Token, self Self) (Credentials, error) {
	h.t.Helper()
	c, err := h.dial(k)
	if err != nil {
		return Credentials{}, err
	}
	defer c.Close()
	return Ask(h.t.Context(), c, k, h.newKey(), self)
}

func (h *joinServer) newKey() *ecdsa.PrivateKey {
	key, _, err := ca.Request()
	assert.NoError(h.t, err)
	return key
}

func TestJoin(t *testing.T) {
	h := start(t)
	self := Self{ID: uuid.NewString(), Name: "two"}
	got, err := h.requestJoin(h.token(1), self)
	assert.NoError(t, err)
	if !got.Joined || got.Generation != 3 || len(got.Peers) != 1 || got.Peers[0].Addresses[0] != "192.0.2.1:4433" || got.Now.IsZero() {
		t.Errorf("%+v", got)
	}
	// A board without a clock.
	dir := t.TempDir()
	s := open(t, dir)
	s.now = func() time.Time { return time.Unix(1000, 0) }
	if _, err := s.Certificate(); !errors.Is(err, ErrNoCredentials) {
		t.Errorf("certificate before joining: %v", err)
	}
	if n := s.Now(); !n.Equal(minTime) {
		t.Errorf("Now() = %v", n)
	}
	assert.NoError(t, s.Save(got))
	for _, s := range []*Store{s, open(t, dir)} { // and after a restart
		s.now = func() time.Time { return time.Unix(1000, 0) }
		cert, err := s.Certificate()
		assert.NoError(t, err)
		if _, err := cert.Leaf.Verify(x509.VerifyOptions{Roots: s.Roots(), CurrentTime: s.Now()}); err != nil || cert.Leaf.URIs[0].Path != "/"+self.ID {
			t.Errorf("the certificate: %v", err)
		}
		if have, ok := s.Have(); !ok || !bytes.Equal(have.Secret, got.Secret) || have.Cluster != got.Cluster || s.Due() {
			t.Errorf("%+v", have)
		}
	}
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(files) != 8 { // four files and their spare copies
		t.Errorf("files: %v (%v)", files, err)
	}
	for _, f := range files {
		if i, err := os.Stat(f); err != nil || i.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v (%v)", f, i.Mode(), err)
		}
	}
	// The new member can issue tokens.
	other := NewServer(h.members, s, func() uint64 { return 3 }, slog.New(slog.DiscardHandler))
	if _, _, err := other.Token(t.Context(), members.Witness, time.Hour, 1); err != nil {
		t.Error(err)
	}
}

func TestRefusals(t *testing.T) {
	h := start(t)
	k := h.token(1)
	foreignToken := k
	foreignToken.Digest[0] ^= 1
	if _, err := h.requestJoin(foreignToken, Self{ID: uuid.NewString(), Name: "x"}); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("token of another cluster: %v", err)
	}
	refused := func(name string, err error, want string) {
		t.Helper()
		var no *RefusedError
		if !errors.As(err, &no) || !strings.Contains(no.Text, want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	ask := func(k ca.Token, id string) error {
		_, err := h.requestJoin(k, Self{ID: id, Name: "x"})
		return err
	}
	forged := k
	forged.Secret = make([]byte, len(k.Secret))
	refused("a wrong secret", ask(forged, uuid.NewString()), "token is unknown")
	refused("no UUID", ask(k, "../../etc"), "invalid")
	id := uuid.NewString()
	assert.NoError(t, ask(k, id))
	refused("used", ask(k, uuid.NewString()), "usage limit")
	refused("twice", ask(h.token(1), id), "already")
	late := h.token(1)
	h.state.Advance(2 * time.Hour)
	refused("expired", ask(late, uuid.NewString()), "expired")
	for range maxFailures {
		_ = ask(forged, uuid.NewString())
	}
	refused("too many", ask(h.token(1), uuid.NewString()), "Too many")
}

// TestReplayedRequest checks that a captured request is useless on another connection.
func TestReplayedRequest(t *testing.T) {
	h := start(t)
	k := h.token(2)
	captured, err := h.dial(k)
	assert.NoError(t, err)
	_, csr, err := ca.Request()
	assert.NoError(t, err)
	q := &request{Token: k.ID, CSR: csr, Self: Self{ID: uuid.NewString(), Name: "x"}}
	q.Proof, err = computeProof(k.Key(), captured, q)
	assert.NoError(t, err)
	_ = captured.Close() // the server takes one at a time
	again, err := h.dial(k)
	assert.NoError(t, err)
	defer again.Close()
	assert.NoError(t, send(again, q))
	var a response
	if err := receive(again, &a, maxMessageSize); err != nil || !strings.Contains(a.Error, "token is unknown") {
		t.Errorf("%+v, %v", a, err)
	}
}

func TestRenewal(t *testing.T) {
	h := start(t)
	self := Self{ID: uuid.NewString(), Name: "two"}
	got, err := h.requestJoin(h.token(1), self)
	assert.NoError(t, err)
	s := open(t, t.TempDir())
	assert.NoError(t, s.Save(got))
	old, _ := s.Certificate()
	s.now = func() time.Time { return time.Now().Add(ca.NodeLife/2 + time.Hour) }
	if !s.Due() {
		t.Error("renewal is not due at half the lifetime")
	}
	renew := func(node string) error {
		a, b := net.Pipe()
		done := make(chan struct{})
		go func() {
			h.server.ServeRenewal(node, b)
			close(done)
		}()
		err := s.Renew(t.Context(), a)
		_ = a.Close()
		<-done
		return err
	}
	var no *RefusedError
	if err := renew(uuid.NewString()); !errors.As(err, &no) {
		t.Errorf("renewal by a non-member: %v", err)
	}
	assert.NoError(t, renew(self.ID))
	if cert, err := s.Certificate(); err != nil || cert.Leaf.SerialNumber.Cmp(old.Leaf.SerialNumber) == 0 {
		t.Errorf("the certificate was not renewed (%v)", err)
	}
	one, _ := h.store.Certificate()
	assert.NoError(t, h.server.RenewSelf(t.Context(), one.Leaf.Subject.CommonName))
	if now, _ := h.store.Certificate(); now.Leaf.SerialNumber.Cmp(one.Leaf.SerialNumber) == 0 {
		t.Error("the server's own certificate was not renewed")
	}
}

func TestDamagedCredentials(t *testing.T) {
	h := start(t)
	for _, name := range []string{"joined.json", "ca.pem", "node.pem", "secret"} {
		path := filepath.Join(h.store.dir, name)
		good, err := os.ReadFile(path)
		assert.NoError(t, err)
		assert.NoError(t, os.WriteFile(path, []byte("x"), 0o600))
		if _, err := Open(h.store.dir); err == nil || !strings.Contains(err.Error(), name) || !strings.Contains(err.Error(), "backup") {
			t.Errorf("%s: %v", name, err)
		}
		assert.NoError(t, os.WriteFile(path, good, 0o600))
	}
}

// unknownOutcomeProposer reports an unknown outcome, whether or not it applies the command.
type unknownOutcomeProposer struct {
	*fsmtest.State
	applied bool
}

func (u unknownOutcomeProposer) Propose(ctx context.Context, c state.Command) (any, error) {
	if u.applied {
		if _, err := u.State.Propose(ctx, c); err != nil {
			return nil, err
		}
	}
	return nil, state.ErrUnknownOutcome
}

// TestRetryFounding retries after an unknown outcome. It must found the same cluster, whose CA the
// node can unseal even after a restart.
func TestRetryFounding(t *testing.T) {
	for _, applied := range []bool{false, true} {
		st := fsmtest.New(t, members.Register)
		dir, self := t.TempDir(), members.Node{ID: uuid.NewString(), Name: "one"}
		server := func(p state.Proposer) *Server {
			return NewServer(members.New(p, st), open(t, dir), func() uint64 { return 0 }, slog.New(slog.DiscardHandler))
		}
		if err := server(unknownOutcomeProposer{st, applied}).CreateCluster(t.Context(), self); !errors.Is(err, state.ErrUnknownOutcome) {
			t.Fatal(err)
		}
		before, _ := open(t, dir).Have()
		s := server(st)
		errs := make(chan error, 2)
		for range cap(errs) {
			go func() { errs <- s.CreateCluster(t.Context(), self) }()
		}
		for range cap(errs) {
			if err := <-errs; err != nil {
				t.Error(err)
			}
		}
		if now, _ := open(t, dir).Have(); now.Cluster != before.Cluster || !bytes.Equal(now.Secret, before.Secret) {
			t.Errorf("applied %v: founded a different cluster", applied)
		}
		if _, _, err := s.Token(t.Context(), members.Media, time.Hour, 1); err != nil {
			t.Errorf("applied %v: %v", applied, err)
		}
	}
}

// TestFoundingWithoutState checks that a node that has joined but has no state yet does not found
// its own cluster when asked for a token.
func TestFoundingWithoutState(t *testing.T) {
	h := start(t)
	got, err := h.requestJoin(h.token(1), Self{ID: uuid.NewString(), Name: "two"})
	assert.NoError(t, err)
	s, empty := open(t, t.TempDir()), fsmtest.New(t, members.Register)
	assert.NoError(t, s.Save(got))
	fresh := NewServer(members.New(empty, empty), s, func() uint64 { return 0 }, slog.New(slog.DiscardHandler))
	if err := fresh.CreateCluster(t.Context(), members.Node{ID: uuid.NewString(), Name: "two"}); !errors.Is(err, errNoState) {
		t.Errorf("got %v, want errNoState", err)
	}
	if have, _ := s.Have(); have.Cluster != got.Cluster {
		t.Errorf("the node moved to cluster %s", have.Cluster)
	}
}

// TestUnusableCredentials checks that invalid credentials do not overwrite valid ones.
func TestUnusableCredentials(t *testing.T) {
	h := start(t)
	good, _ := h.store.Have()
	other, _ := start(t).store.Have()
	for name, change := range map[string]func(*Credentials){
		"no certificate": func(c *Credentials) { c.Leaf = nil },
		"wrong key":      func(c *Credentials) { c.Key = other.Key },
		"no key":         func(c *Credentials) { c.Key = nil },
		"wrong CA":       func(c *Credentials) { c.Authority = other.Authority },
	} {
		c := good
		change(&c)
		if err := h.store.Save(c); err == nil {
			t.Errorf("%s: the credentials were saved", name)
		}
		if have, ok := open(t, h.store.dir).Have(); !ok || !bytes.Equal(have.Leaf, good.Leaf) || !bytes.Equal(have.Authority, good.Authority) {
			t.Errorf("%s: the valid credentials were lost", name)
		}
	}
}

// TestRenewalTimeout checks that a silent peer does not block renewal forever.
func TestRenewalTimeout(t *testing.T) {
	a, b := net.Pipe()
	defer b.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := new(Store).Renew(ctx, a); err == nil {
		t.Error("renewal succeeded without a response")
	}
	_ = a.Close()
}

func FuzzReceive(f *testing.F) {
	f.Add([]byte{0, 0, 0, 2, '{', '}'})
	huge := binary.BigEndian.AppendUint32(nil, maxMessageSize)
	f.Add(append(huge, make([]byte, 100)...))
	random := make([]byte, 64)
	_, _ = rand.Read(random)
	f.Add(random)
	f.Fuzz(func(_ *testing.T, b []byte) {
		var q request
		_ = receive(bytes.NewReader(b), &q, maxRequestSize)
		var a response
		_ = receive(bytes.NewReader(b), &a, maxMessageSize)
	})
}

// TestCertificatesUnderWrongClocks founds a cluster under a clock that is ahead, and then corrects it.
func TestCertificatesUnderWrongClocks(t *testing.T) {
	db := fsmtest.New(t, members.Register)
	s := open(t, t.TempDir())
	server := NewServer(members.New(db, db), s, func() uint64 { return 0 }, slog.New(slog.DiscardHandler))
	truth := time.Date(2030, 5, 1, 12, 0, 0, 0, time.UTC)
	system, cluster := truth.AddDate(3, 0, 0), truth
	s.now = func() time.Time { return system }
	s.UseClusterTime(func() time.Time { return cluster })
	id := uuid.NewString()
	assert.NoError(t, server.CreateCluster(t.Context(), members.Node{ID: id, Name: "one"}))
	check := func(when string) {
		t.Helper()
		if s.Due() {
			assert.NoError(t, server.RenewSelf(t.Context(), id))
		}
		cert, _ := s.Certificate()
		if _, err := cert.Leaf.Verify(x509.VerifyOptions{Roots: s.Roots(), CurrentTime: truth}); err != nil || s.Due() {
			t.Errorf("%s: %v, due again = %v", when, err, s.Due())
		}
	}
	system = truth
	if check("corrected"); !s.Now().Equal(truth) {
		t.Errorf("the time stays at %v", s.Now())
	}
	truth = truth.AddDate(5, 0, 0)
	system, cluster = time.Unix(1000, 0), truth
	check("years later on a board without a clock")
	system = truth.AddDate(50, 0, 0)
	check("beyond the life of the authority")
}
