package auth

import (
	"context"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var (
	home  = netip.MustParseAddr("192.0.2.1")
	other = netip.MustParseAddr("192.0.2.2")
)

const secret = "correct horse battery"

// fixture is an Auth over a real catalog, with a fake clock.
type fixture struct {
	*Auth
	t     *testing.T
	state *fsmtest.State
	cat   *catalog.Catalog
	user  catalog.User // ada, whose password is secret
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	s := &fixture{t: t, state: fsmtest.New(t, catalog.Register)}
	s.cat = catalog.New(s.state, s.state)
	s.Auth = newAuth(s.cat)
	s.now = s.state.Now
	s.user = s.newUser("ada", catalog.RegularUser)
	return s
}

// newAuth returns an Auth with cheap hash parameters.
func newAuth(cat Catalog) *Auth {
	cfg := DefaultConfig()
	cfg.WeakHashes = true
	return New(Options{Catalog: cat, Config: cfg, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry()})
}

func (s *fixture) newUser(name string, role catalog.Role) catalog.User {
	s.t.Helper()
	hash, err := s.Hash(s.t.Context(), secret)
	assert.NoError(s.t, err)
	u, err := s.cat.CreateUser(s.t.Context(), catalog.NewUser{
		Name: name, Email: name + "@example.org", PasswordHash: hash, Role: role, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited,
	})
	assert.NoError(s.t, err)
	return u
}

func (s *fixture) logIn() TokenPair {
	s.t.Helper()
	p, err := s.LogIn(s.t.Context(), "ada", secret, home)
	assert.NoError(s.t, err)
	return p
}

// newLive creates a stream that the user owns.
func (s *fixture) newLive(privacy catalog.Privacy, passwords ...string) *catalog.Video {
	s.t.Helper()
	hashes, err := s.HashAll(s.t.Context(), passwords)
	assert.NoError(s.t, err)
	channels, _, err := s.cat.Channels(s.t.Context(), catalog.ChannelFilter{Account: s.user.Name})
	assert.NoError(s.t, err)
	v, err := s.cat.CreateLive(s.t.Context(), catalog.NewLive{
		ChannelID: channels[0].ID, Name: "Concert", Privacy: privacy, PasswordHashes: hashes,
	})
	assert.NoError(s.t, err)
	return &v
}

// hashes returns the number of hashes computed.
func (a *Auth) hashes() uint64 {
	var m dto.Metric
	if err := a.metrics.hash.Write(&m); err != nil {
		panic(err)
	}
	return m.GetHistogram().GetSampleCount()
}

// spyCatalog counts token reads and can inject errors.
type spyCatalog struct {
	Catalog
	reads atomic.Int64
	err   error
}

func (w *spyCatalog) TokenByAccess(ctx context.Context, hash string) (catalog.Token, error) {
	w.reads.Add(1)
	return w.Catalog.TokenByAccess(ctx, hash)
}

func (w *spyCatalog) UserByName(ctx context.Context, name string) (catalog.User, string, error) {
	if w.err != nil {
		return catalog.User{}, "", w.err
	}
	return w.Catalog.UserByName(ctx, name)
}

func (w *spyCatalog) PasswordHashes(ctx context.Context, uuid string) ([]string, error) {
	if w.err != nil {
		return nil, w.err
	}
	return w.Catalog.PasswordHashes(ctx, uuid)
}

func (s *fixture) watch() *spyCatalog {
	w := &spyCatalog{Catalog: s.cat}
	s.Auth.cat = w
	return w
}

func minutes(n int) time.Duration { return time.Duration(n) * time.Minute }
