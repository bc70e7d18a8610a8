package auth

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func TestLogIn(t *testing.T) {
	s := newFixture(t)
	for _, tc := range []struct {
		name, user, password string
		want                 error
	}{
		{"by name", "ada", secret, nil},
		{"by name in capitals", " ADA ", secret, nil},
		{"by email", "Ada@example.org", secret, nil},
		{"wrong password", "ada", secret + "!", ErrInvalidCredentials},
		{"no password", "ada", "", ErrInvalidCredentials},
		{"a very long password", "ada", strings.Repeat("x", 1<<20), ErrInvalidCredentials},
		{"wrong name", "bob", secret, ErrInvalidCredentials},
		{"no name", "", secret, ErrInvalidCredentials},
		{"a very long name", strings.Repeat("ada", 1<<18), secret, ErrInvalidCredentials},
		{"a strange name", "ada' OR 1=1 --\x00", secret, ErrInvalidCredentials},
	} {
		t.Run(tc.name, func(t *testing.T) {
			before := s.hashes()
			p, err := s.LogIn(t.Context(), tc.user, tc.password, home)
			if !errors.Is(err, tc.want) {
				t.Fatalf("LogIn = %v, want %v", err, tc.want)
			}
			// Timing must not reveal whether a user exists.
			if n := s.hashes() - before; n != 1 {
				t.Errorf("%d hashes were computed, want 1", n)
			}
			if err != nil {
				return
			}
			if u, err := s.Check(t.Context(), p.Access); err != nil || u.ID != s.user.ID || p.User.ID != u.ID {
				t.Errorf("Check = %+v, %v", u, err)
			}
			if p.AccessTTL != 24*time.Hour || p.RefreshTTL != 14*24*time.Hour {
				t.Errorf("TTLs = %v and %v", p.AccessTTL, p.RefreshTTL)
			}
		})
	}
}

func TestTokensExpire(t *testing.T) {
	s := newFixture(t)
	p := s.logIn()
	check := func(access string, want error) {
		t.Helper()
		if _, err := s.Check(t.Context(), access); !errors.Is(err, want) {
			t.Errorf("Check = %v, want %v", err, want)
		}
	}
	s.state.Advance(24*time.Hour - time.Millisecond)
	check(p.Access, nil)
	s.state.Advance(time.Millisecond)
	check(p.Access, ErrInvalidToken)

	next, err := s.Refresh(t.Context(), p.Refresh)
	if err != nil || next.User.ID != s.user.ID {
		t.Fatalf("Refresh gave %+v, %v", next.User, err)
	}
	check(next.Access, nil)
	if next.Access == p.Access || next.Refresh == p.Refresh {
		t.Error("a token was reused")
	}
	if _, err := s.Refresh(t.Context(), p.Refresh); !errors.Is(err, ErrInvalidToken) {
		t.Errorf("used refresh token: %v", err)
	}
	check(next.Access, nil) // the failed attempt has no effect
	s.state.Advance(14 * 24 * time.Hour)
	if _, err := s.Refresh(t.Context(), next.Refresh); !errors.Is(err, ErrInvalidToken) {
		t.Errorf("expired refresh token: got %v", err)
	}
}

func TestRefreshRevokesOldPair(t *testing.T) {
	s := newFixture(t)
	p := s.logIn()
	_, err := s.Check(t.Context(), p.Access) // now cached
	assert.NoError(t, err)
	_, err = s.Refresh(t.Context(), p.Refresh)
	assert.NoError(t, err)
	if _, err := s.Check(t.Context(), p.Access); !errors.Is(err, ErrInvalidToken) {
		t.Errorf("the old access token: %v", err)
	}
}

func TestLogOut(t *testing.T) {
	s := newFixture(t)
	p, q := s.logIn(), s.logIn()
	for range 2 {
		if err := s.LogOut(t.Context(), p.Access); err != nil {
			t.Error(err)
		}
	}
	if err := s.LogOut(t.Context(), "nonsense"); err != nil {
		t.Error(err)
	}
	if _, err := s.Check(t.Context(), p.Access); !errors.Is(err, ErrInvalidToken) {
		t.Errorf("after logging out, Check = %v", err)
	}
	if _, err := s.Refresh(t.Context(), p.Refresh); !errors.Is(err, ErrInvalidToken) {
		t.Errorf("after logging out, Refresh = %v", err)
	}
	if _, err := s.Check(t.Context(), q.Access); err != nil {
		t.Errorf("the other log-in: %v", err)
	}
}

func TestBlocked(t *testing.T) {
	s := newFixture(t)
	p := s.logIn()
	_, err := s.Check(t.Context(), p.Access)
	assert.NoError(t, err)
	yes := true
	_, err = s.cat.UpdateUser(t.Context(), s.user.ID, catalog.UserChange{Blocked: &yes})
	assert.NoError(t, err)
	if _, err := s.Check(t.Context(), p.Access); err == nil {
		t.Error("a blocked user's token is valid")
	}
	if _, err := s.Refresh(t.Context(), p.Refresh); err == nil {
		t.Error("a blocked user's refresh token is valid")
	}
	if _, err := s.LogIn(t.Context(), "ada", secret, home); !errors.Is(err, ErrBlocked) {
		t.Errorf("with the right password: %v", err)
	}
	if _, err := s.LogIn(t.Context(), "ada", "guessed", home); !errors.Is(err, ErrInvalidCredentials) {
		t.Errorf("with a wrong password: %v", err)
	}
}

func TestChangePassword(t *testing.T) {
	s := newFixture(t)
	p, q := s.logIn(), s.logIn()
	for _, tc := range []struct {
		name, access, current, next string
		want                        error
	}{
		{"not logged in", newToken(), secret, "another secret", ErrInvalidToken},
		{"wrong", p.Access, "guessed", "another secret", ErrInvalidCredentials},
		{"too short", p.Access, secret, "short", ErrPasswordLength},
		{"right", p.Access, secret, "another secret", nil},
		{"the old one", p.Access, secret, "a third secret", ErrInvalidCredentials},
	} {
		if _, err := s.ChangePassword(t.Context(), tc.access, tc.current, tc.next, home, catalog.UserChange{}); !errors.Is(err, tc.want) {
			t.Errorf("%s: %v, want %v", tc.name, err, tc.want)
		}
	}
	if _, err := s.Check(t.Context(), p.Access); err != nil {
		t.Errorf("the session that changed the password has ended: %v", err)
	}
	if _, err := s.Check(t.Context(), q.Access); !errors.Is(err, ErrInvalidToken) {
		t.Errorf("the other log-in: %v", err)
	}
	if _, err := s.LogIn(t.Context(), "ada", "another secret", home); err != nil {
		t.Error(err)
	}
}

func TestCheckIsCached(t *testing.T) {
	s := newFixture(t)
	w := s.watch()
	p := s.logIn()
	for range 100 {
		_, err := s.Check(t.Context(), p.Access)
		assert.NoError(t, err)
	}
	if n := w.reads.Load(); n != 1 {
		t.Errorf("%d reads for 100 checks", n)
	}
	// Any state change may affect the user.
	mail := "new@example.org"
	_, err := s.cat.UpdateUser(t.Context(), s.user.ID, catalog.UserChange{Email: &mail})
	assert.NoError(t, err)
	if u, err := s.Check(t.Context(), p.Access); err != nil || u.Email != mail {
		t.Errorf("after a change Check returned %q, %v", u.Email, err)
	}
	for range 3 * maxSessions {
		d, _ := digestOf(newToken())
		s.sessions.put(s.cat.Index(), d, catalog.Token{})
	}
	if n := s.sessions.cache.Len(); n != maxSessions {
		t.Errorf("%d sessions are cached", n)
	}
	// A value read at an older index than the cache's is not stored.
	d, _ := digestOf(p.Access)
	s.sessions.put(s.cat.Index()-1, d, catalog.Token{})
	if _, ok := s.sessions.get(s.cat.Index(), d); ok {
		t.Error("a stale session is cached")
	}
	if _, ok := s.sessions.get(s.cat.Index()-1, d); ok {
		t.Error("the session is cached for the old index")
	}
}

func TestCatalogFails(t *testing.T) {
	s := newFixture(t)
	w := s.watch()
	w.err = errors.New("the disk is gone")
	v := s.newLive(catalog.PasswordProtected, "open")
	for range 50 { // server errors do not count towards throttling
		if _, err := s.LogIn(t.Context(), "ada", secret, home); !errors.Is(err, w.err) {
			t.Fatal(err)
		}
		if err := s.Unlock(t.Context(), v, "open", home); !errors.Is(err, w.err) {
			t.Fatal(err)
		}
	}
	w.err = nil
	s.logIn()
}

func TestDigestOf(t *testing.T) {
	good := newToken()
	for _, tc := range []struct {
		token string
		ok    bool
	}{
		{good, true},
		{"", false},
		{good[1:], false},
		{good + "A", false},
		{good[:42] + "=", false},
		{good[:42] + "\n", false},
		{good[:41] + "é", false},
		{strings.Repeat("+", 43), false},
	} {
		if _, ok := digestOf(tc.token); ok != tc.ok {
			t.Errorf("%q: %v", tc.token, ok)
		}
	}
}

func FuzzDigestOf(f *testing.F) {
	f.Add(newToken())
	f.Add("")
	f.Fuzz(func(t *testing.T, token string) {
		d, ok := digestOf(token)
		if ok && (len(token) != tokenLength || strings.ContainsAny(token, " \r\n;,\"\\") || d == digest{}) {
			t.Errorf("%q was accepted", token)
		}
	})
}

// racingCatalog calls meanwhile after each read of a password's hash.
type racingCatalog struct {
	Catalog
	meanwhile func()
}

func (c racingCatalog) UserByName(ctx context.Context, name string) (catalog.User, string, error) {
	defer c.meanwhile()
	return c.Catalog.UserByName(ctx, name)
}

func TestPasswordResetWinsRace(t *testing.T) {
	for name, use := range map[string]func(s *fixture, token string) error{
		"log in": func(s *fixture, _ string) error {
			_, err := s.LogIn(t.Context(), "ada", secret, home)
			return err
		},
		"change password": func(s *fixture, token string) error {
			_, err := s.ChangePassword(t.Context(), token, secret, "another password", home, catalog.UserChange{})
			return err
		},
	} {
		s := newFixture(t)
		token := s.logIn().Access
		s.Auth.cat = racingCatalog{Catalog: s.cat, meanwhile: sync.OnceFunc(func() {
			_, err := s.cat.UpdateUser(t.Context(), s.user.ID, catalog.UserChange{PasswordHash: new("reset")})
			assert.NoError(t, err)
		})}
		if err := use(s, token); !errors.Is(err, ErrInvalidCredentials) {
			t.Errorf("%s with a password that is reset meanwhile: got %v", name, err)
		}
	}
}
