package apitokens

import (
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func register(reg *state.Registry) {
	catalog.Register(reg)
	Register(reg)
}

// fixture has a user with a login and a read-only token.
type fixture struct {
	*Store
	t             *testing.T
	catalog       *catalog.Catalog
	auth          *auth.Auth
	user          catalog.User
	login, secret string
	id            int64
}

func newFixture(t *testing.T, db *fsmtest.State) *fixture {
	f := &fixture{t: t, catalog: catalog.New(db, db)}
	f.Store = New(db, db, f.catalog, db.Now)
	f.auth = auth.New(auth.Options{
		Catalog: f.catalog, Config: auth.DefaultConfig(), Now: db.Now, OnAPITokenUse: f.RecordUse,
		Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
	})
	var err error
	f.user, err = f.catalog.CreateUser(t.Context(), catalog.NewUser{Name: "alice", Role: catalog.RegularUser, PasswordHash: "old"})
	f.expect(err, nil)
	f.logIn()
	f.id, f.secret, err = f.create(t.Context(), f.login, "Dashboard", true)
	f.expect(err, nil)
	return f
}

func (f *fixture) expect(got, want error) {
	f.t.Helper()
	if !errors.Is(got, want) {
		f.t.Fatalf("got %v, want %v", got, want)
	}
}

func (f *fixture) logIn() {
	pair, err := f.auth.Reissue(f.t.Context(), f.user)
	f.expect(err, nil)
	f.login = pair.Access
}

func (f *fixture) check(token string) error {
	_, err := f.auth.Check(f.t.Context(), token)
	return err
}

func (f *fixture) updateUser(change catalog.UserChange) error {
	_, err := f.catalog.UpdateUser(f.t.Context(), f.user.ID, change)
	return err
}

func TestCorpus(t *testing.T) {
	script := func(t *testing.T, db *fsmtest.State) {
		f := newFixture(t, db)
		propose := func(c state.Command, want error) {
			t.Helper()
			_, err := db.Propose(t.Context(), c)
			f.expect(err, want)
		}
		login := auth.TokenHash(f.login)
		propose(create{Login: "ended", Hash: "late"}, auth.ErrInvalidToken)
		for i := 1; i < maxPerUser; i++ {
			propose(create{Login: login, Hash: fmt.Sprint(i), Name: "Script"}, nil)
		}
		propose(create{Login: login, Hash: "1", Name: "Script"}, nil) // a repeat
		propose(create{Login: login, Hash: "too many"}, errLimit)
		propose(saveUse{ID: f.id}, nil)
	}
	fsmtest.CorpusOf(t, "testdata", *update, register, Register, fsmtest.Script{Name: "apitokens-1", Run: script})
}

func TestTokenOutlastsLogins(t *testing.T) {
	db := fsmtest.New(t, register)
	f := newFixture(t, db)
	db.Advance(20 * 365 * 24 * time.Hour)
	for range 110 {
		f.logIn()
	}
	f.expect(f.check(f.login), nil)
	f.expect(f.revoke(t.Context(), f.user.ID+1, f.id), catalog.ErrNotFound)
	f.expect(f.check(f.secret), nil)
}

func TestTokenCannotWidenItsScope(t *testing.T) {
	f := newFixture(t, fsmtest.New(t, register))
	f.expect(f.check(strings.Replace(f.secret, "_ro_", "_rw_", 1)), auth.ErrInvalidToken)
	f.expect(f.check(strings.TrimPrefix(f.secret, "shoal_ro_")), auth.ErrInvalidToken)
	_, err := f.auth.Refresh(t.Context(), f.secret)
	f.expect(err, auth.ErrInvalidToken)
}

func TestTokenEnds(t *testing.T) {
	for name, end := range map[string]func(*fixture) error{
		"revoked":          func(f *fixture) error { return f.revoke(t.Context(), f.user.ID, f.id) },
		"secrets replaced": func(f *fixture) error { return f.catalog.ResetSecrets(t.Context()) },
		"password reset":   func(f *fixture) error { return f.updateUser(catalog.UserChange{PasswordHash: new("new")}) },
		"blocked and unblocked": func(f *fixture) error {
			f.expect(f.updateUser(catalog.UserChange{Blocked: new(true)}), nil)
			return f.updateUser(catalog.UserChange{Blocked: new(false)})
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, fsmtest.New(t, register))
			f.expect(f.check(f.secret), nil)
			f.expect(end(f), nil)
			f.expect(f.check(f.secret), auth.ErrInvalidToken)
			if left, err := f.list(t.Context(), f.user.ID); err != nil || len(left) > 0 {
				t.Errorf("list: got %v, %v", left, err)
			}
		})
	}
}

func TestPollingWritesHourly(t *testing.T) {
	db := fsmtest.New(t, register)
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, db)
		go f.Run(t.Context())
		before := db.Index()
		for range 3 * 3600 {
			time.Sleep(time.Second)
			db.Advance(time.Second)
			f.expect(f.check(f.secret), nil)
		}
		if writes := db.Index() - before; writes != 3 {
			t.Errorf("got %d writes in three hours, want 3", writes)
		}
		restarted := New(db, db, f.catalog, db.Now)
		for store, maxAge := range map[*Store]time.Duration{f.Store: time.Second, restarted: time.Hour} {
			all, err := store.list(t.Context(), f.user.ID)
			f.expect(err, nil)
			if age := db.Now().Sub(all[0].lastUsed); age > maxAge {
				t.Errorf("last used %v ago, want at most %v", age, maxAge)
			}
		}
	})
}

func TestTokenEndsWithItsOwnPasswordChange(t *testing.T) {
	f := newFixture(t, fsmtest.New(t, register))
	_, err := f.auth.ResetPassword(t.Context(), "alice", "the old password")
	f.expect(err, nil)
	f.logIn()
	_, token, err := f.create(t.Context(), f.login, "Script", false)
	f.expect(err, nil)
	_, err = f.auth.ChangePassword(t.Context(), token, "the old password", "the new password", netip.IPv6Loopback(), catalog.UserChange{})
	f.expect(err, nil)
	f.expect(f.check(token), auth.ErrInvalidToken)
}
