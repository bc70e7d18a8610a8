package restrictions

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/ingest/capture"
	"shoal/ingest/pull"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/grants/accounts"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/testkit/assert"
)

type account struct {
	role      catalog.Role
	blocked   bool
	hash      string
	loggedOut bool
}

// siteWith returns a state of one site. Each account has a login whose token is the account's name.
func siteWith(t *testing.T, users []account) Target {
	ctx := t.Context()
	db := fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		streamconfig.Register(reg)
	})
	c := catalog.New(db, db)
	for i, a := range users {
		user, err := c.CreateUser(ctx, catalog.NewUser{Name: fmt.Sprint("user", i), Role: a.role, PasswordHash: a.hash})
		assert.NoError(t, err)
		assert.NoError(t, c.Issue(ctx, catalog.NewToken{
			UserID:         user.ID,
			AccessHash:     user.Name,
			RefreshHash:    user.Name,
			RefreshExpires: db.Now().Add(time.Hour),
		}))
	}
	for i, a := range users {
		_, err := c.UpdateUser(ctx, int64(i+1), catalog.UserChange{Blocked: &a.blocked})
		assert.NoError(t, err)
	}
	return Target{
		Reader:  db,
		Catalog: c,
		Grants: &grants.Registry{
			Kinds:    append([]*grants.Kind{pull.Grants, pull.AudioGrants, capture.Grants}, accounts.Kinds...),
			Reader:   db,
			Catalog:  c,
			Settings: streamconfig.New(db, db),
			Log:      slog.New(slog.DiscardHandler),
		},
		Log: slog.New(slog.DiscardHandler),
	}
}

// listAfter returns the list of a site that has gone through the given states.
func listAfter[T any](t *testing.T, siteIn func(T) Target, history ...T) (list []Restriction) {
	var stored []byte
	for _, step := range history {
		var next bytes.Buffer
		assert.NoError(t, siteIn(step).Write(t.Context(), &next, stored))
		stored = next.Bytes()
	}
	assert.NoError(t, Read(stored, func(r Restriction) { list = append(list, r) }))
	return list
}

func TestApplyToAccounts(t *testing.T) {
	admin := account{role: catalog.Admin, hash: "old"}
	moderator := account{role: catalog.Moderator, hash: "old"}
	user := account{role: catalog.RegularUser, hash: "old"}
	blocked := account{role: catalog.Admin, hash: "old", blocked: true, loggedOut: true}
	loggedOut := func(a account, hash string) account {
		a.hash = hash
		a.loggedOut = true
		return a
	}
	for _, tt := range []struct {
		name                string
		backup, later, want []account
	}{
		{
			name:   "roles only go down",
			backup: []account{admin, admin, admin, moderator, moderator, user},
			later:  []account{admin, moderator, user, user, admin, admin},
			want:   []account{admin, loggedOut(moderator, "old"), loggedOut(user, "old"), loggedOut(user, "old"), moderator, user},
		},
		{
			name:   "replaced passwords",
			backup: []account{admin, moderator, user, user},
			later:  []account{loggedOut(admin, "new"), loggedOut(moderator, "new"), loggedOut(user, "new"), user},
			want:   []account{loggedOut(admin, "disabled"), loggedOut(moderator, "disabled"), loggedOut(user, "disabled"), user},
		},
		{
			name:   "the oldest administrator stays",
			backup: []account{admin, admin},
			later:  []account{blocked, blocked, admin},
			want:   []account{admin, blocked},
		},
		{
			name:   "a demoted administrator stays rather than a blocked one",
			backup: []account{admin, admin},
			later:  []account{blocked, user, admin},
			want:   []account{blocked, admin},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			restored := siteWith(t, tt.backup)
			list := listAfter(t, func(a []account) Target { return siteWith(t, a) }, tt.backup, tt.later)
			for range 2 { // from the disk and from the bucket
				assert.NoError(t, restored.Apply(t.Context(), list))
			}
			for i, want := range tt.want {
				u, hash, err := restored.Catalog.UserByName(t.Context(), fmt.Sprint("user", i))
				assert.NoError(t, err)
				_, err = restored.Catalog.TokenByAccess(t.Context(), u.Name)
				got := account{role: u.Role, blocked: u.Blocked, hash: hash, loggedOut: errors.Is(err, catalog.ErrNotFound)}
				if got != want {
					t.Errorf("%s: got %+v, want %+v", u.Name, got, want)
				}
			}
		})
	}
}
