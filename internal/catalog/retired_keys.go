package catalog

import (
	"context"
	"slices"
	"strconv"

	"shoal/cluster/state"
)

const (
	// SigningKeyName names the secret with which all local actors sign.
	SigningKeyName = "federation.key"
	// KeyChange is the subject of the change log entry that marks a replacement of that key.
	KeyChange = "signing/key"

	retiredKeyPrefix = "federation.retired." // followed by RetiredKey.Seq
)

// RetiredKey is a former signing key. Its only use is to sign the announcement of the current key.
type RetiredKey struct {
	Seq int64 // a follower whose position in the change log is lower may still trust the key
	PEM string
}

func retiredKeyName(seq int64) string { return retiredKeyPrefix + strconv.FormatInt(seq, 10) }

// RetiredKeys lists the former signing keys, oldest first.
func (c *Catalog) RetiredKeys(ctx context.Context) ([]RetiredKey, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) ([]RetiredKey, error) { return readRetiredKeys(ctx, q) })
}

func readRetiredKeys(ctx context.Context, q state.Querier) ([]RetiredKey, error) {
	return list(ctx, q, "retired keys", func(s scanner) (k RetiredKey, err error) {
		err = s.Scan(&k.Seq, &k.PEM)
		return k, err
	}, `SELECT CAST(substr(name, ?) AS INTEGER), value FROM secret WHERE name GLOB '`+retiredKeyPrefix+`*' ORDER BY 1`,
		len(retiredKeyPrefix)+1)
}

// resetSecretsV2 is like resetSecrets, but retires the signing key instead of deleting it.
type resetSecretsV2 resetSecrets

func (resetSecretsV2) Kind() string { return "catalog.secret.reset/2" }

func (r resetSecretsV2) Apply(tx *state.Tx) (any, error) {
	if err := retireSigningKey(tx); err != nil {
		return nil, err
	}
	retired, err := readRetiredKeys(context.Background(), tx)
	if err != nil {
		return nil, err
	}
	keep := slices.Clone(r.Keep)
	for _, k := range retired {
		keep = append(keep, retiredKeyName(k.Seq))
	}
	return resetSecrets{keep}.Apply(tx)
}

// retireSigningKey renames the signing key, if there is one, to a retired key. It adds an entry to
// the change log (the table news), whose sequence number becomes the RetiredKey.Seq.
func retireSigningKey(tx *state.Tx) error {
	if _, err := readSecret(context.Background(), tx, SigningKeyName); err != nil {
		return IgnoreNotFound(err)
	}
	var seq int64
	if err := tx.QueryRow(`SELECT coalesce(max(seq), 0) + 1 FROM news`).Scan(&seq); err != nil {
		return err
	}
	if _, err := tx.Exec(`INSERT INTO news (video, seq, first, since, gone, account, channel) VALUES (?, ?, 0, 0, 0, '', '')
		ON CONFLICT (video) DO UPDATE SET seq = excluded.seq`, KeyChange, seq); err != nil {
		return err
	}
	_, err := tx.Exec(`UPDATE secret SET name = ? WHERE name = ?`, retiredKeyName(seq), SigningKeyName)
	return err
}

type deleteRetiredKey struct {
	Seq int64 `json:"seq"`
}

func (deleteRetiredKey) Kind() string { return "catalog.secret.delete-retired/1" }

// DeleteRetiredKey deletes a former signing key, if it exists.
func (c *Catalog) DeleteRetiredKey(ctx context.Context, seq int64) error {
	_, err := c.proposer.Propose(ctx, deleteRetiredKey{seq})
	return err
}

func (d deleteRetiredKey) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`DELETE FROM secret WHERE name = ?`, retiredKeyName(d.Seq))
	return nil, err
}
