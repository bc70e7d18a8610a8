package catalog

import (
	"context"
	"slices"

	"shoal/cluster/state"
)

// createSecret stores an instance secret, unless it already exists.
type createSecret struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

func (createSecret) Kind() string { return "catalog.secret.create/1" }

// Secret returns an instance secret, such as "media.token". If it does not exist, Secret calls the
// create function and stores its result. Concurrent callers on all nodes get the same value.
func (c *Catalog) Secret(ctx context.Context, name string, create func() string) (string, error) {
	v, err := c.StoredSecret(ctx, name)
	if !isNotFound(err) {
		return v, err // the secret exists, or cannot be read
	}
	return state.Do[string](ctx, c.proposer, createSecret{name, create()})
}

// StoredSecret is like Secret, but returns ErrNotFound instead of creating the secret.
func (c *Catalog) StoredSecret(ctx context.Context, name string) (string, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (string, error) { return readSecret(ctx, q, name) })
}

func (s createSecret) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`INSERT INTO secret (name, value) VALUES (?, ?) ON CONFLICT (name) DO NOTHING`, s.Name, s.Value); err != nil {
		return nil, err
	}
	return readSecret(context.Background(), tx, s.Name)
}

// resetSecrets ends all logins and deletes the instance's secrets, except those named in Keep.
type resetSecrets struct {
	Keep []string `json:"keep"`
}

func (resetSecrets) Kind() string { return "catalog.secret.reset/1" }

// ResetSecrets ends all logins and deletes the instance's secrets, except those named in keep.
// Secret creates new ones when they are next needed. The signing key becomes a RetiredKey, unless
// a node is too old for that.
func (c *Catalog) ResetSecrets(ctx context.Context, keep ...string) error {
	_, err := state.Newest(ctx, c.proposer, resetSecretsV2{keep}, resetSecrets{keep})
	return err
}

func (r resetSecrets) Apply(tx *state.Tx) (any, error) {
	names, err := secretNames(context.Background(), tx)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if !slices.Contains(r.Keep, name) {
			if _, err := tx.Exec(`DELETE FROM secret WHERE name = ?`, name); err != nil {
				return nil, err
			}
		}
	}
	_, err = tx.Exec(`DELETE FROM token`)
	return nil, err
}

// SecretNames lists the names of the instance's secrets.
func (c *Catalog) SecretNames(ctx context.Context) ([]string, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) ([]string, error) { return secretNames(ctx, q) })
}

func secretNames(ctx context.Context, q state.Querier) ([]string, error) {
	return state.List(ctx, q, "secrets", state.ScanColumn[string], `SELECT name FROM secret ORDER BY name`)
}

func readSecret(ctx context.Context, q state.Querier, name string) (string, error) {
	return queryOne(ctx, q, "a secret", state.ScanColumn[string], `SELECT value FROM secret WHERE name = ?`, name)
}
