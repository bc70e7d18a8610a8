package catalog

import (
	"context"

	"shoal/cluster/state"
)

// formerKeyTable holds the keys that RetireKey has replaced. Any other change of a stream's key, such
// as RotateKey, ends them all.
const formerKeyTable = `
CREATE TABLE former_key (
	key_hash BLOB PRIMARY KEY,
	video_id INTEGER NOT NULL REFERENCES live ON DELETE CASCADE,
	encoder TEXT NOT NULL -- see FormerKey.Encoder
) STRICT, WITHOUT ROWID;
CREATE INDEX former_key_video ON former_key (video_id);

CREATE TRIGGER key_reset AFTER UPDATE OF key_hash ON live
WHEN OLD.key_hash IS NOT NEW.key_hash AND NOT EXISTS (SELECT 1 FROM former_key WHERE key_hash = OLD.key_hash) BEGIN
	DELETE FROM former_key WHERE video_id = NEW.video_id;
END;`

// RegisterFormerKeys adds the table and the commands of former keys. Register must be called first.
func RegisterFormerKeys(reg *state.Registry) {
	reg.AddStep(state.StepFormerKeys, formerKeyTable)
	reg.AddSince(state.CommandSet080, retireKey{}, reserveFormerKey{})
}

// FormerKey is a stream key that was replaced, and that only the encoder that was using it may keep.
type FormerKey struct {
	ID      string // the key's hash, in hexadecimal
	Stream  string // UUID
	Encoder string // identifies the encoder that may reconnect with the key; "" if none may
}

const formerKeyQuery = `SELECT hex(f.key_hash), v.uuid, f.encoder FROM former_key f CROSS JOIN video v ON v.id = f.video_id WHERE `

func scanFormerKey(s scanner) (k FormerKey, err error) {
	err = s.Scan(&k.ID, &k.Stream, &k.Encoder)
	return k, err
}

// RetireKey is like RotateKey, but the old key becomes a FormerKey. It returns state.ErrNotYet during a
// rolling upgrade.
func (c *Catalog) RetireKey(ctx context.Context, uuid string) error {
	_, err := c.proposer.Propose(ctx, retireKey{UUID: uuid, Key: newKey()})
	return err
}

type retireKey rotateKey

func (retireKey) Kind() string { return "catalog.live.retire-key/1" }

func (r retireKey) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("former_key"); err != nil {
		return nil, err
	}
	// The row must exist before the key changes; see the trigger key_reset.
	_, err := tx.Exec(`INSERT OR REPLACE INTO former_key SELECT l.key_hash, l.video_id, ''
		FROM live l JOIN video v ON v.id = l.video_id WHERE v.uuid = ? AND l.key <> '' AND l.key <> ?`, r.UUID, r.Key)
	if err != nil {
		return nil, err
	}
	_, err = rotateKey(r).Apply(tx)
	return nil, err
}

// FormerKey looks up a key that RetireKey has replaced. It can return ErrNotFound.
func (c *Catalog) FormerKey(ctx context.Context, key string) (FormerKey, error) {
	found, err := c.listFormerKeys(ctx, `f.key_hash = ?`, keyHash(key))
	if err != nil {
		return FormerKey{}, err
	}
	if len(found) == 0 {
		return FormerKey{}, ErrNotFound
	}
	return found[0], nil
}

// ReservedFormerKeys lists the former keys with which an encoder may reconnect.
func (c *Catalog) ReservedFormerKeys(ctx context.Context) ([]FormerKey, error) {
	return c.listFormerKeys(ctx, `f.encoder <> ''`)
}

func (c *Catalog) listFormerKeys(ctx context.Context, where string, args ...any) ([]FormerKey, error) {
	return state.Get(ctx, state.TableReader(c.reader, "former_key"), func(q state.Querier) ([]FormerKey, error) {
		return list(ctx, q, "former keys", scanFormerKey, formerKeyQuery+where, args...)
	})
}

// ReserveFormerKey sets the Encoder of a former key, if that still exists.
func (c *Catalog) ReserveFormerKey(ctx context.Context, id, encoder string) error {
	_, err := c.proposer.Propose(ctx, reserveFormerKey{ID: id, Encoder: encoder})
	return err
}

type reserveFormerKey struct {
	ID      string `json:"id"`
	Encoder string `json:"encoder,omitempty"`
}

func (reserveFormerKey) Kind() string { return "catalog.live.reserve-key/1" }

func (r reserveFormerKey) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("former_key"); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`UPDATE former_key SET encoder = ? WHERE key_hash = unhex(?)`, r.Encoder, r.ID)
	return nil, err
}
