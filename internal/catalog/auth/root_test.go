package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// empty returns the Auth of a new instance.
func empty(t *testing.T) (*Auth, *catalog.Catalog) {
	t.Helper()
	s := fsmtest.New(t, catalog.Register)
	cat := catalog.New(s, s)
	a := newAuth(cat)
	a.now = s.Now
	return a, cat
}

func TestRootPrinted(t *testing.T) {
	a, cat := empty(t)
	password, err := a.EnsureRoot(t.Context(), "")
	assert.NoError(t, err)
	if !regexp.MustCompile(`^([a-z2-7]{5}-){3}[a-z2-7]{5}$`).MatchString(password) || CheckPassword(password) != nil {
		t.Errorf("the password is %q", password)
	}
	p, err := a.LogIn(t.Context(), "root", password, home)
	assert.NoError(t, err)
	if u := p.User; u.Role != catalog.Admin || !u.MustChange || u.Quota != catalog.Unlimited {
		t.Errorf("root is %+v", u)
	}
	if u, err := a.ChangePassword(t.Context(), p.Access, password, "a better one", home, catalog.UserChange{}); err != nil || u.MustChange {
		t.Errorf("after the change root is %+v, %v", u, err)
	}
	// Once only.
	if again, err := a.EnsureRoot(t.Context(), "another secret"); again != "" || err != nil {
		t.Errorf("second start: got %q, %v", again, err)
	}
	if _, err := a.LogIn(t.Context(), "root", "a better one", home); err != nil {
		t.Errorf("after a second start: %v", err)
	}
	if _, total, err := cat.Users(t.Context(), catalog.UserFilter{}); total != 1 || err != nil {
		t.Errorf("%d users, %v", total, err)
	}
}

func TestRootGiven(t *testing.T) {
	a, _ := empty(t)
	if _, err := a.EnsureRoot(t.Context(), "short"); !errors.Is(err, ErrPasswordLength) || !strings.Contains(err.Error(), "SHOAL_ROOT_PASSWORD") {
		t.Errorf("short password: got %v", err)
	}
	if printed, err := a.EnsureRoot(t.Context(), secret); printed != "" || err != nil {
		t.Fatalf("Root() = %q, %v", printed, err)
	}
	if p, err := a.LogIn(t.Context(), "root", secret, home); err != nil || p.User.MustChange {
		t.Errorf("root is %+v, %v", p.User, err)
	}
}

// TestReset resets a lost password.
func TestReset(t *testing.T) {
	a, _ := empty(t)
	_, err := a.EnsureRoot(t.Context(), secret)
	assert.NoError(t, err)
	for _, tc := range []struct {
		name, user, given string
		want              error
	}{
		{"made", "root", "", nil},
		{"given", "root", "a better one", nil},
		{"too short", "root", "short", ErrPasswordLength},
		{"unknown user", "nobody", "", catalog.ErrNotFound},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := a.ResetPassword(t.Context(), "root", secret)
			assert.NoError(t, err)
			before, err := a.LogIn(t.Context(), "root", secret, home)
			assert.NoError(t, err)
			generated, err := a.ResetPassword(t.Context(), tc.user, tc.given)
			if !errors.Is(err, tc.want) || (generated != "") != (tc.want == nil && tc.given == "") {
				t.Fatalf("got %q, %v", generated, err)
			}
			if _, err := a.Check(t.Context(), before.Access); (err != nil) != (tc.want == nil) {
				t.Errorf("existing session: %v", err)
			}
			if tc.want != nil {
				return
			}
			if p, err := a.LogIn(t.Context(), "root", cmp.Or(generated, tc.given), home); err != nil || p.User.MustChange != (generated != "") {
				t.Errorf("root is %+v, %v", p.User, err)
			}
		})
	}
}

// TestRootOnce starts several nodes of a cluster at once.
func TestRootOnce(t *testing.T) {
	a, _ := empty(t)
	var all sync.WaitGroup
	var mu sync.Mutex
	var printed []string
	for range 4 {
		all.Go(func() {
			p, err := a.EnsureRoot(t.Context(), "")
			if err != nil {
				t.Error(err)
			}
			mu.Lock()
			defer mu.Unlock()
			if p != "" {
				printed = append(printed, p)
			}
		})
	}
	all.Wait()
	if len(printed) != 1 {
		t.Fatalf("%d passwords were printed", len(printed))
	}
	if _, err := a.LogIn(t.Context(), "root", printed[0], home); err != nil {
		t.Error(err)
	}
}

// uncertainCatalog is a catalog whose writes have an unknown outcome.
type uncertainCatalog struct {
	Catalog
	err error
}

func (u uncertainCatalog) CreateUser(ctx context.Context, n catalog.NewUser) (catalog.User, error) {
	if _, err := u.Catalog.CreateUser(ctx, n); err != nil {
		return catalog.User{}, err
	}
	return catalog.User{}, fmt.Errorf("create: %w", u.err)
}

func TestRootUncertain(t *testing.T) {
	a, cat := empty(t)
	a.cat = uncertainCatalog{cat, state.ErrUnknownOutcome}
	printed, err := a.EnsureRoot(t.Context(), "")
	if !errors.Is(err, state.ErrUnknownOutcome) {
		t.Fatal(err)
	}
	if _, err := a.LogIn(t.Context(), "root", printed, home); err != nil {
		t.Errorf("the password that came with the error: %v", err)
	}
}
