// Package apitokens manages the named tokens with which scripts call the API.
//
// An API token is stored as a login that never expires. Whatever ends a user's logins therefore
// ends the tokens too: a block, a new password or role, and the replacement of the cluster's secrets.
package apitokens

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
)

// Logins finds and ends logins, also without quorum. *offline.Store implements it.
type Logins interface {
	TokenByAccess(ctx context.Context, hash string) (catalog.Token, error)
	Revoke(ctx context.Context, hash string) error
}

// Store creates, lists and revokes tokens. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
	logins   Logins
	now      func() time.Time // the cluster's time
	unsaved  chan int64       // IDs of tokens whose use is to be saved

	mu   sync.Mutex
	uses map[int64]use // by token ID
}

// New returns a Store for the replicated state.
func New(p state.Proposer, r state.Reader, logins Logins, now func() time.Time) *Store {
	return &Store{
		proposer: p,
		reader:   state.TableReader(r, "api_token"),
		logins:   logins,
		now:      now,
		unsaved:  make(chan int64, maxPerUser),
		uses:     map[int64]use{},
	}
}

// token is a stored token.
type token struct {
	id                int64
	hash, name        string
	readOnly          bool
	created, lastUsed time.Time
}

// create makes a new API token for a user. login is the access token with which that user is logged
// in.
func (s *Store) create(ctx context.Context, login, name string, readOnly bool) (id int64, secret string, err error) {
	secret = auth.NewAPIToken(readOnly)
	id, err = state.Do[int64](ctx, s.proposer, create{
		Login:    auth.TokenHash(login),
		Hash:     auth.TokenHash(secret),
		Name:     name,
		ReadOnly: readOnly,
	})
	return id, secret, err
}

// list returns a user's tokens, newest first.
func (s *Store) list(ctx context.Context, user int64) ([]token, error) {
	all, err := state.Get(ctx, s.reader, func(q state.Querier) ([]token, error) {
		return state.List(ctx, q, "API tokens", s.scan, `SELECT id, access, name, read_only, created, last_used
			FROM token JOIN api_token USING (id) WHERE user_id = ? ORDER BY id DESC`, user)
	})
	// A token that was revoked without quorum still has its row, but s.logins no longer finds it.
	revokedOffline := func(t token) bool {
		_, err := s.logins.TokenByAccess(ctx, t.hash)
		return errors.Is(err, catalog.ErrNotFound)
	}
	return slices.DeleteFunc(all, revokedOffline), err
}

func (s *Store) scan(row state.Row) (t token, err error) {
	var created, lastUsed int64
	err = row.Scan(&t.id, &t.hash, &t.name, &t.readOnly, &created, &lastUsed)
	t.created = state.Time(created)
	t.lastUsed = s.lastUse(t.id, state.Time(lastUsed))
	return t, err
}

// revoke ends one of a user's tokens. It returns catalog.ErrNotFound if the user has no such token.
func (s *Store) revoke(ctx context.Context, user, id int64) error {
	all, err := s.list(ctx, user)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(t token) bool { return t.id == id })
	if i < 0 {
		return catalog.ErrNotFound
	}
	s.mu.Lock()
	delete(s.uses, id)
	s.mu.Unlock()
	return s.logins.Revoke(ctx, all[i].hash)
}
