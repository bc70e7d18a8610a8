package catalog

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// NewToken describes a login session to store. AccessHash and RefreshHash are the SHA-256 hashes of
// the access and refresh tokens, in hexadecimal.
type NewToken struct {
	UserID         int64 // ignored by Refresh, which keeps the old user
	AccessHash     string
	RefreshHash    string
	AccessExpires  time.Time
	RefreshExpires time.Time
}

const (
	// maxTokens limits the logins per user. At the limit, a new login replaces the oldest.
	maxTokens = 100
	// expiredSweepLimit is the maximum number of expired logins to delete each time a new login is
	// stored.
	expiredSweepLimit = 16
)

// issueToken stores a login.
type issueToken struct {
	User           int64  `json:"user"`
	Access         string `json:"access"`
	Refresh        string `json:"refresh"`
	AccessExpires  int64  `json:"accessExpires"`
	RefreshExpires int64  `json:"refreshExpires"`
}

func (issueToken) Kind() string { return "catalog.token.issue/1" }

// issueCommand returns the command that stores n.
func issueCommand(n NewToken) issueToken {
	return issueToken{n.UserID, n.AccessHash, n.RefreshHash, state.Millis(n.AccessExpires), state.Millis(n.RefreshExpires)}
}

// Issue stores a new login session (see Token). It can return ErrNotFound for an unknown user, or
// ErrBlocked.
func (c *Catalog) Issue(ctx context.Context, n NewToken) error {
	_, err := c.proposer.Propose(ctx, issueCommand(n))
	return err
}

func (cmd issueToken) Apply(tx *state.Tx) (any, error) {
	u, err := userByID(context.Background(), tx, cmd.User)
	if err != nil {
		return nil, err
	}
	if u.Blocked {
		return nil, ErrBlocked
	}
	return nil, cmd.insert(tx)
}

// insert stores the login unless it exists, and deletes the user's logins beyond maxTokens. It also
// deletes some expired logins of any user.
func (cmd issueToken) insert(tx *state.Tx) error {
	id, err := tx.NextID("token")
	if err != nil {
		return err
	}
	now := tx.Now().UnixMilli()
	if _, err := tx.Exec(`INSERT INTO token (id, user_id, access, refresh, access_expires, refresh_expires, created)
		VALUES (?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING`,
		id, cmd.User, cmd.Access, cmd.Refresh, cmd.AccessExpires, cmd.RefreshExpires, now); err != nil {
		return err
	}
	if _, err := tx.Exec(`DELETE FROM token WHERE id IN
		(SELECT id FROM token WHERE user_id = ? ORDER BY id DESC LIMIT -1 OFFSET ?)`, cmd.User, maxTokens); err != nil {
		return err
	}
	_, err = tx.Exec(`DELETE FROM token WHERE id IN
		(SELECT id FROM token WHERE refresh_expires <= ? ORDER BY refresh_expires, id LIMIT ?)`, now, expiredSweepLimit)
	return err
}

// refreshToken replaces a login with a new one.
type refreshToken struct {
	Old string     `json:"old"`
	New issueToken `json:"new"`
}

func (refreshToken) Kind() string { return "catalog.token.refresh/1" }

// Refresh replaces the login identified by oldRefreshHash with a new login. The old login becomes
// invalid immediately. Refresh returns ErrNotFound if the old login is unknown or expired, and
// ErrBlocked if its user is blocked.
func (c *Catalog) Refresh(ctx context.Context, oldRefreshHash string, n NewToken) (Token, error) {
	// Check locally first, so that guessing tokens cannot cause writes. Accept the new hash too,
	// because the call may be a retry.
	_, err := state.Get(ctx, c.reader, func(q state.Querier) (Token, error) {
		return queryOne(ctx, q, "login session", scanToken,
			`SELECT `+tokenColumns+tokenTables+` WHERE t.refresh IN (?, ?) LIMIT 1`, oldRefreshHash, n.RefreshHash)
	})
	if err != nil {
		return Token{}, err
	}
	return state.Do[Token](ctx, c.proposer, refreshToken{oldRefreshHash, issueCommand(n)})
}

func (r refreshToken) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	old, err := queryOne(ctx, tx, "login session", scanToken, `SELECT `+tokenColumns+tokenTables+` WHERE t.refresh = ?`, r.Old)
	// If the old login is gone, this command may be a repeat. Return the login that its first run
	// created, or ErrNotFound if there is none.
	if isNotFound(err) {
		return queryOne(ctx, tx, "login session", scanToken,
			`SELECT `+tokenColumns+tokenTables+` WHERE t.access = ? AND t.refresh = ?`, r.New.Access, r.New.Refresh)
	}
	if err != nil {
		return nil, err
	}
	if !old.RefreshExpires.After(tx.Now()) {
		return nil, ErrNotFound
	}
	if old.User.Blocked {
		return nil, ErrBlocked
	}
	if _, err := tx.Exec(`DELETE FROM token WHERE id = ?`, old.ID); err != nil {
		return nil, err
	}
	r.New.User = old.User.ID
	if err := r.New.insert(tx); err != nil {
		return nil, err
	}
	return tokenByAccess(ctx, tx, r.New.Access)
}

// revokeToken is the Raft command behind Revoke.
type revokeToken struct {
	Access string `json:"access"`
}

func (revokeToken) Kind() string { return "catalog.token.revoke/1" }

// Revoke ends the login whose access token has the given hash. An unknown hash is not an error.
func (c *Catalog) Revoke(ctx context.Context, accessHash string) error {
	if _, err := c.TokenByAccess(ctx, accessHash); isNotFound(err) {
		return nil // guessing tokens must not cause writes
	}
	_, err := c.proposer.Propose(ctx, revokeToken{accessHash})
	return err
}

func (r revokeToken) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`DELETE FROM token WHERE access = ?`, r.Access)
	return nil, err
}

// revokeUser ends all of a user's logins. This released Raft command is no longer proposed, but
// must still replay.
type revokeUser struct {
	User int64 `json:"user"`
}

func (revokeUser) Kind() string { return "catalog.token.revoke-user/1" }

func (r revokeUser) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`DELETE FROM token WHERE user_id = ?`, r.User)
	return nil, err
}

const (
	tokenColumns = `t.id, t.access_expires, t.refresh_expires, ` + userColumns
	tokenTables  = ` FROM token t JOIN user u ON u.id = t.user_id JOIN account a ON a.user_id = u.id`
)

func scanToken(s scanner) (t Token, err error) {
	var times [3]int64
	var access, refresh int64
	if err := s.Scan(append([]any{&t.ID, &access, &refresh}, t.User.scanTargets(&times)...)...); err != nil {
		return Token{}, err
	}
	t.User.setTimes(&times)
	t.AccessExpires, t.RefreshExpires = state.Time(access), state.Time(refresh)
	return t, nil
}

func tokenByAccess(ctx context.Context, q state.Querier, hash string) (Token, error) {
	return queryOne(ctx, q, "login session", scanToken, `SELECT `+tokenColumns+tokenTables+` WHERE t.access = ?`, hash)
}

// TokenByAccess returns the login whose access token has the given hash, or ErrNotFound. The caller
// must check whether the login has expired and whether the user is blocked.
func (c *Catalog) TokenByAccess(ctx context.Context, hash string) (Token, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Token, error) {
		t, err := tokenByAccess(ctx, q, hash)
		if err == nil {
			t.User.Crew, err = CrewChannels(ctx, q, t.User.ID)
		}
		return t, err
	})
}
