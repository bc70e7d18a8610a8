package offline

import (
	"context"
	"errors"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// maxLogins is how many uncommitted logins a user may have. At the limit, a new login replaces the
// oldest.
const maxLogins = 20

// login is a session that began or ended without quorum. It contains only the hashes of its tokens.
type login struct {
	Token      catalog.NewToken `json:"token"`
	Credential credential       `json:"credential"` // zero for the logout of a committed session
	LoggedOut  bool             `json:"loggedOut,omitempty"`
}

func (c *changes) loginIndex(accessHash string) int {
	return slices.IndexFunc(c.Logins, func(l login) bool { return l.Token.AccessHash == accessHash })
}

// Issue is like Catalog.Issue. Without quorum or a working disk, the session is valid on this node only.
func (s *Store) Issue(ctx context.Context, t catalog.NewToken) error {
	cred, _, err := s.credentialOf(ctx, t.UserID)
	if err != nil {
		return err
	}
	keepLocally, err := tryCommit(ctx, func(ctx context.Context) error { return s.Catalog.Issue(ctx, t) })
	if !keepLocally {
		return err
	}
	s.update(ordinary, func(c *changes) {
		var userLoginIndexes []int
		for i, l := range c.Logins {
			if l.Credential.User == cred.User {
				userLoginIndexes = append(userLoginIndexes, i)
			}
		}
		if len(userLoginIndexes) >= maxLogins {
			c.Logins = slices.Delete(c.Logins, userLoginIndexes[0], userLoginIndexes[0]+1)
		}
		c.Logins = append(c.Logins, login{Token: t, Credential: cred})
	})
	s.log.Info("no quorum; login is valid on this node only until quorum returns")
	return nil
}

// TokenByAccess is like Catalog.TokenByAccess, and includes uncommitted logins and logouts.
func (s *Store) TokenByAccess(ctx context.Context, hash string) (catalog.Token, error) {
	pending := s.pending.Load()
	i := pending.loginIndex(hash)
	if i < 0 {
		return s.Catalog.TokenByAccess(ctx, hash)
	}
	l := pending.Logins[i]
	if l.LoggedOut {
		return catalog.Token{}, catalog.ErrNotFound
	}
	u, err := s.verify(ctx, l.Credential)
	if err != nil {
		return catalog.Token{}, err
	}
	return catalog.Token{User: u, AccessExpires: l.Token.AccessExpires, RefreshExpires: l.Token.RefreshExpires}, nil
}

// Revoke is like Catalog.Revoke. Without quorum, the session ends on this node immediately, and on
// the other nodes once quorum returns.
func (s *Store) Revoke(ctx context.Context, accessHash string) error {
	if s.pending.Load().loginIndex(accessHash) < 0 {
		// The login is committed, so try to end it in the cluster. Continue below only if there is
		// no quorum.
		err := s.Catalog.Revoke(ctx, accessHash)
		if !errors.Is(err, state.ErrNoQuorum) {
			return err
		}
	}
	// An uncommitted login is marked instead of removed, because Commit may be proposing it at this
	// moment.
	s.update(ending, func(c *changes) {
		if i := c.loginIndex(accessHash); i >= 0 {
			c.Logins[i].LoggedOut = true
		} else {
			c.Logins = append(c.Logins, login{Token: catalog.NewToken{AccessHash: accessHash}, LoggedOut: true})
		}
	})
	return nil
}

// commitLogin commits a login or logout. It ends the login instead if the user's credential is no
// longer valid.
func (s *Store) commitLogin(ctx context.Context, l login) error {
	if l.LoggedOut {
		return s.Catalog.Revoke(ctx, l.Token.AccessHash)
	}
	_, err := s.verify(ctx, l.Credential)
	if err == nil {
		err = s.Catalog.Issue(ctx, l.Token)
	}
	if err == nil { // the password may have changed just before the session was committed
		_, err = s.verify(ctx, l.Credential)
	}
	if !state.IsRefusal(err) {
		return err
	}
	s.log.Warn("ending a login made without quorum: the user was blocked or deleted, or has a new password or role",
		"user", l.Credential.User)
	return s.Catalog.Revoke(ctx, l.Token.AccessHash)
}
