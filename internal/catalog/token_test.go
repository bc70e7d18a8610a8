package catalog

import (
	"fmt"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

func TestTokens(t *testing.T) {
	t.Parallel()
	c, s := open(t)
	ctx := t.Context()
	root := makeUser(t, c, NewUser{Name: "root"})
	alice := user(t, c, "alice")
	token := func(u User, name string, access, refresh time.Duration) NewToken {
		return NewToken{u.ID, "a-" + name, "r-" + name, s.Now().Add(access), s.Now().Add(refresh)}
	}
	one := token(alice, "1", time.Hour, 24*time.Hour)
	for range 2 { // the second time changes nothing
		assert.NoError(t, c.Issue(ctx, one))
	}
	got, err := c.TokenByAccess(ctx, "a-1")
	if err != nil || got.User != alice || !got.AccessExpires.Equal(one.AccessExpires) || !got.RefreshExpires.Equal(one.RefreshExpires) || got.ID != 1 {
		t.Errorf("%+v, %v", got, err)
	}
	wantRefusal(t, "an unknown token", second(c.TokenByAccess(ctx, "r-1")), ErrNotFound)
	wantRefusal(t, "an unknown user", c.Issue(ctx, token(User{ID: 99}, "x", 1, 1)), ErrNotFound)

	two := token(User{}, "2", time.Hour, 24*time.Hour)
	for range 2 { // the second call returns the same token
		if got, err := c.Refresh(ctx, "r-1", two); err != nil || got.User != alice || !got.AccessExpires.Equal(two.AccessExpires) {
			t.Errorf("%+v, %v", got, err)
		}
	}
	wantRefusal(t, "the old access", second(c.TokenByAccess(ctx, "a-1")), ErrNotFound)
	wantRefusal(t, "the old refresh", second(c.Refresh(ctx, "r-1", token(User{}, "3", 1, 1))), ErrNotFound)

	// It may be refreshed while it has not expired.
	s.Advance(24 * time.Hour)
	wantRefusal(t, "too late", second(c.Refresh(ctx, "r-2", token(User{}, "4", 1, 1))), ErrNotFound)

	for _, name := range []string{"5", "6", "7"} {
		assert.NoError(t, c.Issue(ctx, token(alice, name, time.Hour, 24*time.Hour)))
	}
	if err := c.Revoke(ctx, "a-5"); err != nil {
		t.Error(err)
	}
	if err := c.Revoke(ctx, "a-5"); err != nil {
		t.Errorf("again: %v", err)
	}
	wantRefusal(t, "revoked", second(c.TokenByAccess(ctx, "a-5")), ErrNotFound)
	_, err = c.proposer.Propose(ctx, revokeUser{User: root.ID})
	if err != nil {
		t.Error(err)
	}
	if n := count(t, c, "token"); n != 2 {
		t.Errorf("%d tokens; want 2", n)
	}
	// Renaming keeps sessions. Changing the password ends the other sessions.
	if _, err := c.UpdateUser(ctx, alice.ID, UserChange{Display: new("A")}); err != nil || count(t, c, "token") != 2 {
		t.Errorf("%d tokens, %v", count(t, c, "token"), err)
	}
	if _, err := c.UpdateUser(ctx, alice.ID, UserChange{PasswordHash: new("x"), KeepToken: "a-6"}); err != nil {
		t.Error(err)
	}
	if _, err := c.TokenByAccess(ctx, "a-6"); err != nil || count(t, c, "token") != 1 {
		t.Errorf("%d tokens, %v", count(t, c, "token"), err)
	}
	if _, err := c.UpdateUser(ctx, alice.ID, UserChange{Blocked: new(true), KeepToken: "a-6"}); err != nil || count(t, c, "token") != 0 {
		t.Errorf("a blocked user has %d tokens, %v", count(t, c, "token"), err)
	}
	wantRefusal(t, "blocked user", c.Issue(ctx, token(alice, "8", 1, 1)), ErrBlocked)
	if err := c.Issue(ctx, token(root, "9", time.Hour, time.Hour)); err != nil {
		t.Error(err)
	}
	makeUser(t, c, NewUser{Name: "other"})
	if _, err := c.UpdateUser(ctx, root.ID, UserChange{Role: new(RegularUser)}); err != nil || count(t, c, "token") != 0 {
		t.Errorf("%d tokens after another role, %v", count(t, c, "token"), err)
	}
}

// TestSweep checks that each new token removes a few expired ones.
func TestSweep(t *testing.T) {
	t.Parallel()
	c, s := open(t)
	ctx := t.Context()
	for i := range 4 {
		u := user(t, c, fmt.Sprint("user", i))
		for j := range 10 {
			name := fmt.Sprint(i, "-", j)
			err := c.Issue(ctx, NewToken{u.ID, "a" + name, "r" + name, s.Now().Add(time.Minute), s.Now().Add(time.Duration(1+j) * time.Hour)})
			assert.NoError(t, err)
		}
	}
	s.Advance(10*time.Hour - time.Minute) // all but the last of each have expired
	for i, want := range []int{40 + 1 - expiredSweepLimit, 40 + 2 - 2*expiredSweepLimit, 4 + 3, 4 + 4} {
		name := fmt.Sprint("new", i)
		assert.NoError(t, c.Issue(ctx, NewToken{1, name, name, s.Now().Add(time.Hour), s.Now().Add(time.Hour)}))
		if n := count(t, c, "token"); n != want {
			t.Errorf("after %d tokens there are %d; want %d", i+1, n, want)
		}
	}
}

// TestManyTokens checks the limit on one user's tokens.
func TestManyTokens(t *testing.T) {
	t.Parallel()
	c, s := open(t)
	ctx := t.Context()
	u := user(t, c, "alice")
	for i := range maxTokens + 3 {
		name := fmt.Sprint(i)
		assert.NoError(t, c.Issue(ctx, NewToken{u.ID, "a" + name, "r" + name, s.Now().Add(time.Hour), s.Now().Add(time.Hour)}))
	}
	if n := count(t, c, "token"); n != maxTokens {
		t.Errorf("%d tokens; want %d", n, maxTokens)
	}
	wantRefusal(t, "the oldest", second(c.TokenByAccess(ctx, "a2")), ErrNotFound)
	if _, err := c.TokenByAccess(ctx, "a3"); err != nil {
		t.Error(err)
	}
}

func TestSecret(t *testing.T) {
	t.Parallel()
	c, s := open(t)
	ctx := t.Context()
	created := 0
	create := func() string { created++; return fmt.Sprint("secret ", created) }
	for range 2 {
		if v, err := c.Secret(ctx, "media.token", create); v != "secret 1" || err != nil {
			t.Errorf("%q, %v", v, err)
		}
	}
	if v, err := c.Secret(ctx, "oauth.id", create); v != "secret 2" || err != nil {
		t.Errorf("%q, %v", v, err)
	}
	// Of two concurrent callers, the first creates the secret.
	if v, err := s.Propose(ctx, createSecret{"oauth.id", "late"}); v != "secret 2" || err != nil {
		t.Errorf("%q, %v", v, err)
	}
}
