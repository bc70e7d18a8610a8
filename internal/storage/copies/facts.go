package copies

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"shoal/cluster/state"
)

// What commands refuse.
var (
	// ErrGone says that a recording was deleted: a copy of it is not to be kept.
	ErrGone = &state.Refusal{Code: "copy_gone", Text: "This recording was deleted."}
	// ErrNeeded says that a copy cannot be given up: another one went meanwhile.
	ErrNeeded = &state.Refusal{Code: "copy_needed", Text: "This replica cannot be removed because the recording has too few others."}
)

// remembered is how long it is remembered that a recording was deleted, for nodes that were away. One that was away for
// longer keeps what it has, and tells of it at its start.
const remembered = 180 * 24 * time.Hour

// Register adds the tables and commands of copies.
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

// Copy is the fact that a node has a recording.
type Copy struct {
	Session string
	Node    string
	Bytes   int64
	Whole   bool
	At      time.Time // the cluster's time; later notes have later times
}

// putCopy notes a copy.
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

// dropCopy gives a copy up.
type dropCopy struct {
	Session string `json:"session"`
	Node    string `json:"node"`
	// Keep are the nodes whose whole copies make this one needless; empty if the copy is lost anyway.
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

// forget notes that recordings, or pictures of videos, were deleted.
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

// forgetNode notes that a node will not come back.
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

// gone says whether a recording, or the pictures of a video, were deleted.
func (c *Copies) gone(ctx context.Context, uuid string) (gone bool, err error) {
	err = c.facts.Read(ctx, func(q state.Querier) error {
		gone, err = isGone(ctx, q, uuid)
		return err
	})
	return gone, err
}

// goneSince lists what was deleted at or after a moment, and the moment of the last of it.
func (c *Copies) goneSince(ctx context.Context, since int64) (all []string, last int64, err error) {
	last = since
	err = c.facts.Read(ctx, func(q state.Querier) error {
		rows, err := q.QueryContext(ctx, `SELECT uuid, at FROM copy_gone WHERE at >= ? ORDER BY at, uuid`, since)
		if err != nil {
			return fmt.Errorf("read deletion records: %w", err)
		}
		defer rows.Close()
		for rows.Next() {
			var uuid string
			if err := rows.Scan(&uuid, &last); err != nil {
				return fmt.Errorf("read deletion records: %w", err)
			}
			all = append(all, uuid)
		}
		if err := rows.Err(); err != nil {
			return fmt.Errorf("read deletion records: %w", err)
		}
		return nil
	})
	return all, last, err
}

// between lists the copies of the sessions from one to another, by session.
func (c *Copies) between(ctx context.Context, first, last string) (map[string][]Copy, error) {
	found := map[string][]Copy{}
	err := c.copies(ctx, func(one Copy) { found[one.Session] = append(found[one.Session], one) },
		`WHERE session BETWEEN ? AND ? ORDER BY session, node`, first, last)
	return found, err
}

// of lists the copies of a session.
func (c *Copies) of(ctx context.Context, session string) (all []Copy, err error) {
	err = c.copies(ctx, func(one Copy) { all = append(all, one) }, `WHERE session = ? ORDER BY node`, session)
	return all, err
}

// mine lists the sessions of which this node is said to have a copy.
func (c *Copies) mine(ctx context.Context) (all []string, err error) {
	err = c.copies(ctx, func(one Copy) { all = append(all, one.Session) }, `WHERE node = ? ORDER BY session`, c.self)
	return all, err
}

func (c *Copies) copies(ctx context.Context, each func(Copy), where string, args ...any) error {
	return c.facts.Read(ctx, func(q state.Querier) error {
		rows, err := q.QueryContext(ctx, `SELECT session, node, bytes, whole, at FROM copy `+where, args...)
		if err != nil {
			return fmt.Errorf("list replicas: %w", err)
		}
		defer rows.Close()
		for rows.Next() {
			var one Copy
			var at int64
			if err := rows.Scan(&one.Session, &one.Node, &one.Bytes, &one.Whole, &at); err != nil {
				return fmt.Errorf("list replicas: %w", err)
			}
			one.At = time.UnixMilli(at).UTC()
			each(one)
		}
		if err := rows.Err(); err != nil {
			return fmt.Errorf("list replicas: %w", err)
		}
		return nil
	})
}
