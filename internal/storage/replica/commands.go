package replica

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"shoal/cluster/state"
)

// Refusals.
var (
	// ErrGone means that the recording was deleted, so its replica must not be kept.
	ErrGone = &state.Refusal{Code: "copy_gone", Text: "This recording was deleted."}
	// ErrNeeded means that a replica cannot be removed, because another one was lost meanwhile.
	ErrNeeded = &state.Refusal{Code: "copy_needed", Text: "This replica cannot be removed because the recording has too few others."}
)

// remembered is how long tombstones are kept for offline nodes. A node that was offline for longer
// keeps the deleted recordings, and reports them at startup.
const remembered = 180 * 24 * time.Hour

// Register adds the package's tables and commands to reg.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "copies", Steps: []string{
		`CREATE TABLE copy (
			session TEXT NOT NULL, -- UUID of the broadcast
			node    TEXT NOT NULL,
			bytes   INTEGER NOT NULL,
			whole   INTEGER NOT NULL, -- it has all that was known when it was noted
			at      INTEGER NOT NULL, -- when that was, Unix milliseconds of the cluster's time
			PRIMARY KEY (session, node)
		) STRICT, WITHOUT ROWID;
		CREATE INDEX copy_node ON copy (node, session);
		-- What was deleted: recordings by their sessions, pictures by their videos.
		CREATE TABLE copy_gone (
			uuid TEXT PRIMARY KEY,
			at   INTEGER NOT NULL
		) STRICT, WITHOUT ROWID;
		CREATE INDEX copy_gone_at ON copy_gone (at);`,
	}})
	reg.Add(putCopy{}, dropCopy{}, forget{}, forgetNode{})
}

// Copy records that a node, or the bucket, has a replica of a recording.
type Copy struct {
	Session string
	Node    string
	Bytes   int64
	Whole   bool
	At      time.Time // cluster time of the last update; strictly increasing
}

// putCopy registers or updates a replica.
type putCopy struct {
	Session string `json:"session"`
	Node    string `json:"node"`
	Bytes   int64  `json:"bytes"`
	Whole   bool   `json:"whole"`
}

func (putCopy) Kind() string { return "copies.copy.put/1" }

func (p putCopy) Apply(tx *state.Tx) (any, error) {
	switch gone, err := isGone(context.Background(), tx, p.Session); {
	case err != nil:
		return nil, err
	case gone:
		return nil, ErrGone
	}
	_, err := tx.Exec(`INSERT INTO copy (session, node, bytes, whole, at) VALUES (?, ?, ?, ?, ?)
		ON CONFLICT (session, node) DO UPDATE SET bytes = excluded.bytes, whole = excluded.whole, at = excluded.at`,
		p.Session, p.Node, p.Bytes, p.Whole, tx.Now().UnixMilli())
	return nil, err
}

// dropCopy unregisters a replica.
type dropCopy struct {
	Session string `json:"session"`
	Node    string `json:"node"`
	// Keep lists the holders whose replicas must still be complete, or the result is ErrNeeded. It
	// is empty if this replica is already lost.
	Keep []string `json:"keep,omitempty"`
}

func (dropCopy) Kind() string { return "copies.copy.drop/1" }

func (d dropCopy) Apply(tx *state.Tx) (any, error) {
	for _, node := range d.Keep {
		var whole bool
		err := tx.QueryRow(`SELECT whole FROM copy WHERE session = ? AND node = ?`, d.Session, node).Scan(&whole)
		if err != nil && !errors.Is(err, sql.ErrNoRows) {
			return nil, fmt.Errorf("read replica: %w", err)
		}
		if !whole || node == d.Node {
			return nil, ErrNeeded
		}
	}
	_, err := tx.Exec(`DELETE FROM copy WHERE session = ? AND node = ?`, d.Session, d.Node)
	return nil, err
}

// forget stores tombstones for deleted recordings or videos' thumbnails, and unregisters their
// replicas.
type forget struct {
	UUIDs []string `json:"uuids"`
}

func (forget) Kind() string { return "copies.recording.forget/1" }

func (f forget) Apply(tx *state.Tx) (any, error) {
	now := tx.Now()
	if _, err := tx.Exec(`DELETE FROM copy_gone WHERE at < ?`, now.Add(-remembered).UnixMilli()); err != nil {
		return nil, err
	}
	for _, uuid := range f.UUIDs {
		if _, err := tx.Exec(`DELETE FROM copy WHERE session = ?`, uuid); err != nil {
			return nil, err
		}
		if _, err := tx.Exec(`INSERT INTO copy_gone (uuid, at) VALUES (?, ?) ON CONFLICT (uuid) DO NOTHING`, uuid, now.UnixMilli()); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// forgetNode unregisters all replicas of a node.
type forgetNode struct {
	Node string `json:"node"`
}

func (forgetNode) Kind() string { return "copies.node.forget/1" }

func (f forgetNode) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`DELETE FROM copy WHERE node = ?`, f.Node)
	return nil, err
}

func isGone(ctx context.Context, q state.Querier, uuid string) (gone bool, err error) {
	if err := q.QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM copy_gone WHERE uuid = ?)`, uuid).Scan(&gone); err != nil {
		return false, fmt.Errorf("read deletion records: %w", err)
	}
	return gone, nil
}

// gone reports whether a recording or a video's thumbnails have a tombstone.
func (c *Manager) gone(ctx context.Context, uuid string) (bool, error) {
	return state.Get(ctx, c.facts, func(q state.Querier) (bool, error) {
		return isGone(ctx, q, uuid)
	})
}

// goneSince returns the UUIDs deleted at or after since, and the time of the latest, in Unix
// milliseconds.
func (c *Manager) goneSince(ctx context.Context, since int64) (all []string, last int64, err error) {
	last = since
	err = c.facts.Read(ctx, func(q state.Querier) error {
		all, err = state.List(ctx, q, "deletion records", func(r state.Row) (uuid string, err error) {
			err = r.Scan(&uuid, &last)
			return uuid, err
		}, `SELECT uuid, at FROM copy_gone WHERE at >= ? ORDER BY at, uuid`, since)
		return err
	})
	return all, last, err
}

// between returns the replicas of the sessions from first to last inclusive, by session.
func (c *Manager) between(ctx context.Context, first, last string) (map[string][]Copy, error) {
	found := map[string][]Copy{}
	err := c.copies(ctx, func(one Copy) { found[one.Session] = append(found[one.Session], one) },
		`WHERE session BETWEEN ? AND ? ORDER BY session, node`, first, last)
	return found, err
}

// of returns the replicas of a session.
func (c *Manager) of(ctx context.Context, session string) (all []Copy, err error) {
	err = c.copies(ctx, func(one Copy) { all = append(all, one) }, `WHERE session = ? ORDER BY node`, session)
	return all, err
}

// mine returns the sessions for which this node has a registered replica.
func (c *Manager) mine(ctx context.Context) (all []string, err error) {
	err = c.copies(ctx, func(one Copy) { all = append(all, one.Session) }, `WHERE node = ? ORDER BY session`, c.self)
	return all, err
}

func (c *Manager) copies(ctx context.Context, each func(Copy), where string, args ...any) error {
	return c.facts.Read(ctx, func(q state.Querier) error {
		return state.Each(ctx, q, "replicas", func(r state.Row) error {
			var one Copy
			var at int64
			if err := r.Scan(&one.Session, &one.Node, &one.Bytes, &one.Whole, &at); err != nil {
				return err
			}
			one.At = time.UnixMilli(at).UTC()
			each(one)
			return nil
		}, `SELECT session, node, bytes, whole, at FROM copy `+where, args...)
	})
}
