package auth

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"shoal/internal/catalog"
)

// maxSessions is the capacity of a sessionCache. Each login takes about 400 bytes.
const maxSessions = 1024

// sessionCache caches logins by the digest of their access token. All entries were read at one
// index of the replicated state. That index increases with every change, which empties the cache.
type sessionCache struct {
	mu    sync.Mutex
	index uint64
	cache simplelru.LRUCache[digest, catalog.Token]
}

func (s *sessionCache) init() { s.cache = newLRU[digest, catalog.Token](maxSessions) }

// advanceTo clears the cache if index is newer than the cache's. It returns false if index is
// older, and the caller must then not use the cache.
func (s *sessionCache) advanceTo(index uint64) bool {
	if index > s.index {
		s.index = index
		if s.cache.Len() > 0 {
			s.cache.Purge()
		}
	}
	return index == s.index
}

func (s *sessionCache) get(index uint64, d digest) (t catalog.Token, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.advanceTo(index) {
		return t, false
	}
	return s.cache.Get(d)
}

func (s *sessionCache) put(index uint64, d digest, t catalog.Token) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.advanceTo(index) {
		s.cache.Add(d, t)
	}
}

// Check authenticates an access token and returns its user. It returns ErrInvalidToken if the token
// is unknown or expired, and ErrBlocked if the user is blocked. The caller must enforce the scope
// of an API token (see IsReadOnly).
func (a *Auth) Check(ctx context.Context, accessToken string) (catalog.User, error) {
	d, ok := digestOf(accessToken)
	if !ok {
		return catalog.User{}, ErrInvalidToken
	}
	index := a.cat.Index() // get the index first, so the query sees at least this state
	t, ok := a.sessions.get(index, d)
	if !ok {
		var err error
		t, err = a.cat.TokenByAccess(ctx, d.String())
		if errors.Is(err, catalog.ErrNotFound) && a.catchUp != nil {
			a.catchUp(ctx) // another node may have issued the token a moment ago
			t, err = a.cat.TokenByAccess(ctx, d.String())
		}
		if errors.Is(err, catalog.ErrNotFound) {
			return catalog.User{}, ErrInvalidToken
		}
		if err != nil {
			return catalog.User{}, fmt.Errorf("look up session: %w", err)
		}
		a.sessions.put(index, d, t)
	}
	switch {
	case !a.now().Before(t.AccessExpires):
		return catalog.User{}, ErrInvalidToken
	case t.User.Blocked:
		return catalog.User{}, ErrBlocked
	}
	if a.recordUse != nil && IsAPIToken(accessToken) {
		a.recordUse(t.ID)
	}
	return t.User, nil
}
