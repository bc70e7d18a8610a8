package acme

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/mholt/acmez/v3/acme"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// failingProposer fails the nth command that stores a file.
type failingProposer struct {
	state.Proposer
	n int
}

var errInterrupted = errors.New("interrupted")

func (p *failingProposer) Propose(ctx context.Context, c state.Command) (any, error) {
	if _, ok := c.(putFile); ok {
		p.n--
		if p.n == 0 {
			return nil, errInterrupted
		}
	}
	return p.Proposer.Propose(ctx, c)
}

func TestRollover(t *testing.T) {
	const host = "live.example.org"
	db, ctx, log := fsmtest.New(t, Register), t.Context(), slog.New(slog.DiscardHandler)
	server := httptest.NewUnstartedServer(nil)
	defer server.Close()
	port := server.Listener.Addr().(*net.TCPAddr).Port
	directory, roots := startPebble(t, port, port)
	config := Config{Directory: directory, Roots: roots, Email: "root@example.org", Hosts: []string{host}, HTTPPort: port}
	m, err := New(config, db, db, log)
	assert.NoError(t, err)
	defer m.Close()
	m.issuer.DisableTLSALPNChallenge = true
	server.Config.Handler = m.HTTPChallengeHandler(http.NotFoundHandler())
	server.Start()
	assert.NoError(t, m.obtain(ctx, host))

	r := NewRollover(config, db, db, log)
	client, err := r.newClient()
	assert.NoError(t, err)
	storedAccount := func() acme.Account {
		t.Helper()
		keys, err := r.files(ctx, accountsFolder, ".key")
		assert.NoError(t, err)
		account, err := r.findAccount(ctx, client, keys[0])
		if account == nil {
			t.Fatalf("the stored key has no account: %v", err)
		}
		return *account
	}

	// The third write follows the change of key at the CA.
	for failingWrite := range 4 {
		stolen := storedAccount()
		assert.NoError(t, r.Request(ctx))
		err := NewRollover(config, &failingProposer{Proposer: db, n: failingWrite}, db, log).attempt(ctx)
		if errors.Is(err, errInterrupted) != (failingWrite > 0) {
			t.Fatalf("write %d: got %v", failingWrite, err)
		}
		assert.NoError(t, r.attempt(ctx))
		order := acme.Order{Identifiers: []acme.Identifier{{Type: "dns", Value: host}}}
		if _, err := client.NewOrder(ctx, stolen, order); err == nil {
			t.Errorf("write %d: the old key can still order a certificate", failingWrite)
		}
		if storedAccount().Location != stolen.Location {
			t.Errorf("write %d: the account has changed", failingWrite)
		}
	}
	m.certConfig.DisableARI = true // see TestRecovery
	assert.NoError(t, m.certConfig.RenewCertSync(ctx, host, true))
	m.certConfig.DisableARI = false

	lost := storedAccount()
	lost.Status = acme.StatusDeactivated
	_, err = client.UpdateAccount(ctx, lost)
	assert.NoError(t, err)
	assert.NoError(t, r.Request(ctx))
	assert.NoError(t, r.attempt(ctx))
	assert.NoError(t, m.certConfig.RenewCertSync(ctx, host, true))
	if storedAccount().Location == lost.Location {
		t.Error("the deactivated account is still in use")
	}
}
