package catalog

import (
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
)

func TestResetSecrets(t *testing.T) { resetSecretsScript(t, fsmtest.New(t, Register)) }

func resetSecretsScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	root := makeUser(t, c, NewUser{Name: "root", PasswordHash: "hash"})
	assert.NoError(t, c.Issue(ctx, NewToken{root.ID, "access", "refresh", s.Now().Add(time.Hour), s.Now().Add(time.Hour)}))
	for _, name := range []string{"kept", "stolen"} {
		assert.NoError(t, second(c.Secret(ctx, name, func() string { return "old" })))
	}
	assert.NoError(t, second(s.Propose(ctx, resetSecrets{[]string{"kept"}})))
	wantRefusal(t, "an old session", second(c.TokenByAccess(ctx, "access")), ErrNotFound)
	if names, err := c.SecretNames(ctx); err != nil || !slices.Equal(names, []string{"kept"}) {
		t.Errorf("got secrets %q and error %v, want only the kept one", names, err)
	}
}

func TestRetiredKeys(t *testing.T) { retiredKeysScript(t, fsmtest.New(t, Register)) }

func retiredKeysScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	for _, value := range []string{"first", "second", "third"} {
		for _, name := range []string{SigningKeyName, "kept", "stolen"} {
			assert.NoError(t, second(c.Secret(ctx, name, func() string { return value })))
		}
		assert.NoError(t, c.ResetSecrets(ctx, "kept"))
	}
	assert.NoError(t, c.ResetSecrets(ctx, "kept")) // there is no key to retire
	assert.NoError(t, c.DeleteRetiredKey(ctx, 1))
	if keys, err := c.RetiredKeys(ctx); err != nil || !slices.Equal(keys, []RetiredKey{{2, "second"}, {3, "third"}}) {
		t.Errorf("got retired keys %v and error %v, want the last two", keys, err)
	}
	if names, err := c.SecretNames(ctx); err != nil || !slices.Equal(names, []string{retiredKeyName(2), retiredKeyName(3), "kept"}) {
		t.Errorf("got secrets %q and error %v", names, err)
	}
}
