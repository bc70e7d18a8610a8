package internet

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/caddyserver/certmagic"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/config"
	"shoal/internal/network/acme"
	"shoal/internal/network/dyndns"
	"shoal/internal/testkit/assert"
)

const testDirectory = "https://acme.example/dir"

// storeFiles is a command that writes certmagic's files.
type storeFiles struct{ Files map[string][]byte }

func (storeFiles) Kind() string { return "test.files/1" }

func (c storeFiles) Apply(tx *state.Tx) (any, error) {
	for name, content := range c.Files {
		if _, err := tx.Exec(`INSERT INTO acme_file VALUES (?, ?, 0)`, name, content); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// withCertificate returns a state that holds a self-signed certificate for a host.
func withCertificate(t *testing.T, host string) *fsmtest.State {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NoError(t, err)
	template := &x509.Certificate{DNSNames: []string{host}, NotBefore: time.Now(), NotAfter: time.Now().Add(time.Hour)}
	der, certErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	keyPEM, keyErr := certmagic.PEMEncodePrivateKey(key)
	db := fsmtest.New(t, func(r *state.Registry) {
		acme.Register(r)
		r.Add(storeFiles{})
	})
	issuer := (&certmagic.ACMEIssuer{CA: testDirectory}).IssuerKey()
	_, err = db.Propose(t.Context(), storeFiles{Files: map[string][]byte{
		certmagic.StorageKeys.SiteCert(issuer, host):       pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		certmagic.StorageKeys.SitePrivateKey(issuer, host): keyPEM,
		certmagic.StorageKeys.SiteMeta(issuer, host):       []byte("{}"),
	}})
	assert.NoError(t, errors.Join(certErr, keyErr, err))
	return db
}

// A browser that gets the local authority's certificate for the hall's name shows a warning, and
// does not try again.
func TestHallCertificateOutlastsItsJob(t *testing.T) {
	const host = "hall.mill.example"
	db := withCertificate(t, host)
	log := slog.New(slog.DiscardHandler)
	s := New(Node{
		Config: &config.Config{Data: t.TempDir()},
		Log:    log,
		HTTPS:  listeningHTTPS(t),
		NewManager: func(c acme.Config) (*acme.Manager, error) {
			c.Directory = testDirectory
			return acme.New(c, db, db, log)
		},
	})
	account := dyndns.Account{Name: "mill.example", Token: "token"}
	s.settings.Store(&settings{Account: account, Hall: true})
	errLocal := errors.New("the local authority's certificate")
	server := s.TLSConfig(&tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, errLocal }})
	expect := func(when string, want error) {
		t.Helper()
		if err := handshake(server, host); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", when, err, want)
		}
	}

	s.LoadCertificates(t.Context())
	expect("before the job starts", nil)

	stopped, cancel := context.WithCancel(t.Context())
	cancel() // so that the job contacts nothing
	s.runHallName(stopped)
	expect("after the job has stopped", nil)

	s.settings.Store(&settings{Account: account})
	s.runHallName(stopped)
	expect("after the name is turned off", errLocal)
}

// handshake returns the server's result of a handshake for a name.
func handshake(server *tls.Config, name string) error {
	near, far := net.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = tls.Client(far, &tls.Config{ServerName: name, InsecureSkipVerify: true}).Handshake()
		_ = far.Close()
	}()
	server.SessionTicketsDisabled = true // the client would not read the ticket
	err := tls.Server(near, server).Handshake()
	_ = near.Close()
	<-done
	return err
}
