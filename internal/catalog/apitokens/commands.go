package apitokens

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog/auth"
)

const (
	maxPerUser = 20
	// firstID is above the ID of any login. The catalog keeps a user's 100 tokens with the highest
	// IDs, so new logins never displace an API token.
	firstID int64 = 1 << 40
	// never is an expiry in Unix milliseconds, in the year 8307.
	never int64 = 200_000_000_000_000
)

var errLimit = &state.Refusal{Code: "api_token_limit", Text: "You can have at most 20 API tokens. Revoke one first."}

// Register adds the table and the commands. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "apitokens", Steps: []string{table}})
	reg.AddSince(state.CommandSet050, create{}, saveUse{})
}

const table = `
CREATE TABLE api_token (
	id INTEGER PRIMARY KEY REFERENCES token ON DELETE CASCADE,
	name TEXT NOT NULL,
	read_only INTEGER NOT NULL,
	last_used INTEGER NOT NULL
) STRICT;`

// create stores a token and returns its ID.
type create struct {
	// Login is the hash of the access token that made the request. It names the user, and keeps a
	// request that races with a password reset from creating a token.
	Login    string `json:"login"`
	Hash     string `json:"hash"`
	Name     string `json:"name"`
	ReadOnly bool   `json:"readOnly"`
}

func (create) Kind() string { return "apitokens.create/1" }

func (c create) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("api_token"); err != nil {
		return nil, err
	}
	ctx := context.Background()
	id, err := state.One(ctx, tx, "API token", nil, state.ScanColumn[int64], `SELECT id FROM token WHERE access = ?`, c.Hash)
	if err != nil {
		return id, err
	}
	if id != 0 { // the command may be a repeat
		return id, nil
	}
	user, err := state.One(ctx, tx, "login", auth.ErrInvalidToken, state.ScanColumn[int64],
		`SELECT user_id FROM token WHERE access = ?`, c.Login)
	if err != nil {
		return nil, err
	}
	count, err := state.Value[int](ctx, tx, "API tokens", `SELECT count(*) FROM token JOIN api_token USING (id) WHERE user_id = ?`, user)
	if err != nil {
		return nil, err
	}
	if count >= maxPerUser {
		return nil, errLimit
	}
	id, err = tx.NextID("api_token")
	if err != nil {
		return nil, err
	}
	id += firstID
	// The refresh column must be unique. Its value is not a hash, so no refresh token matches it.
	_, err = tx.Exec(`INSERT INTO token (id, user_id, access, refresh, access_expires, refresh_expires, created)
		VALUES (?, ?, ?, ?, ?, ?, ?)`, id, user, c.Hash, "none:"+c.Hash, never, never, tx.Now().UnixMilli())
	if err != nil {
		return nil, err
	}
	_, err = tx.Exec(`INSERT INTO api_token (id, name, read_only, last_used) VALUES (?, ?, ?, 0)`, id, c.Name, c.ReadOnly)
	return id, err
}

// saveUse records that a token has just been used.
type saveUse struct {
	ID int64 `json:"id"`
}

func (saveUse) Kind() string { return "apitokens.use/1" }

func (c saveUse) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("api_token"); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`UPDATE api_token SET last_used = ? WHERE id = ?`, tx.Now().UnixMilli(), c.ID)
	return nil, err
}
