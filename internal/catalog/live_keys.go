package catalog

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/media"
)

// rotateKey is the Raft command behind RotateKey.
type rotateKey struct {
	UUID string `json:"uuid"`
	Key  string `json:"key"`
}

func (rotateKey) Kind() string { return "catalog.live.rotate-key/1" }

// RotateKey gives a stream a new key, which invalidates the old one immediately. It can return
// ErrNotFound or ErrDeclared.
func (c *Catalog) RotateKey(ctx context.Context, uuid string) (Video, error) {
	return state.Do[Video](ctx, c.proposer, rotateKey{uuid, newKey()})
}

// RotateKeys replaces a channel's stream keys, except those from a configuration file. It returns the
// streams that have a new key.
func (c *Catalog) RotateKeys(ctx context.Context, channel int64) (rotated []media.LiveID, err error) {
	uuids, err := state.Get(ctx, c.reader, func(q state.Querier) ([]string, error) {
		return state.List(ctx, q, "streams", state.ScanColumn[string], `SELECT v.uuid FROM live l JOIN video v ON v.id = l.video_id
			WHERE l.key <> '' AND l.declared = '' AND v.channel_id = ? ORDER BY v.id`, channel)
	})
	if err != nil {
		return nil, err
	}
	for _, uuid := range uuids {
		// A stream may have been deleted meanwhile.
		if _, err := c.RotateKey(ctx, uuid); IgnoreNotFound(err) != nil {
			return rotated, err
		}
		rotated = append(rotated, media.LiveID(uuid))
	}
	// An ended one-time stream could continue with its old key, so prevent that too.
	return rotated, c.ForgetEndedStreams(ctx, channel)
}

func (r rotateKey) Apply(tx *state.Tx) (any, error) {
	v, err := liveByUUID(tx, r.UUID)
	if err != nil {
		return nil, err
	}
	if v.Live.Declared {
		return nil, ErrDeclared
	}
	taken, err := keyTaken(tx, r.Key, v.ID)
	if err != nil {
		return nil, err
	}
	if taken {
		return nil, ErrKeyTaken
	}
	if _, err := tx.Exec(`UPDATE live SET key = ?, key_hash = ? WHERE video_id = ?`, r.Key, keyHash(r.Key), v.ID); err != nil {
		return nil, err
	}
	return touchVideo(tx, &v)
}

// LiveByKey returns the stream with a stream key, or ErrNotFound. It does not check whether
// publishing is allowed; see BeginSession.
func (c *Catalog) LiveByKey(ctx context.Context, key string) (Video, error) {
	if key == "" {
		return Video{}, ErrNotFound
	}
	// Look up only the UUID, so that rejecting a wrong key is cheap. For a valid key, the stream's
	// other fields come from the cache of Catalog.Video.
	uuid, err := state.Get(ctx, c.reader, func(q state.Querier) (string, error) {
		return queryOne(ctx, q, "stream by key", state.ScanColumn[string],
			`SELECT v.uuid FROM live l JOIN video v ON v.id = l.video_id WHERE l.key_hash = ?`, keyHash(key))
	})
	if err != nil {
		return Video{}, err
	}
	v, err := c.Video(ctx, uuid)
	if err == nil && (v.Live == nil || v.Live.Key != key) {
		err = ErrNotFound // the key changed between the two reads
	}
	return v, err
}
