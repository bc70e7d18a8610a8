package replica

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"shoal/cluster/state"
)

// Errors with which the replicated state refuses this package's commands.
var (
	// ErrGone means that the recording was deleted, so its replica must not be kept.
	ErrGone = &state.Refusal{Code: "copy_gone", Text: "This recording was deleted."}
	// ErrTooFewReplicas means that a replica cannot be removed, because another replica was lost in
	// the meantime.
	ErrTooFewReplicas = &state.Refusal{
		Code: "copy_needed",
		Text: "This replica cannot be removed because the recording has too few others.",
	}
)

// tombstoneTTL is how long tombstones are kept. A tombstone records that a recording or video was
// deleted, so that offline nodes can delete their files when they return. The catalog remembers
// deleted recordings for longer.
const tombstoneTTL = 180 * 24 * time.Hour

// Register adds the package's tables and commands to reg. The SQL uses older terms: the table copy
// has the replicas, its column whole is Replica.Complete, and the table copy_gone has the
// tombstones.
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
	reg.Add(putReplica{}, dropReplica{}, putTombstone{}, forgetNode{})
}

// Replica records that a node, or the bucket, has a replica of a recording.
type Replica struct {
	Session  string
	Node     string
	Bytes    int64
	Complete bool
	At       time.Time // cluster time of the last update; strictly increasing
}

// putReplica is the Raft command that registers or updates a replica.
type putReplica struct {
	Session string `json:"session"`
	Node    string `json:"node"`
	Bytes   int64  `json:"bytes"`
	Whole   bool   `json:"whole"` // the replica is complete
}

func (putReplica) Kind() string { return "copies.copy.put/1" }

func (cmd putReplica) Apply(tx *state.Tx) (any, error) {
	switch deleted, err := hasTombstone(context.Background(), tx, cmd.Session); {
	case err != nil:
		return nil, err
	case deleted:
		return nil, ErrGone
	}
	_, err := tx.Exec(`INSERT INTO copy (session, node, bytes, whole, at) VALUES (?, ?, ?, ?, ?)
		ON CONFLICT (session, node) DO UPDATE SET bytes = excluded.bytes, whole = excluded.whole, at = excluded.at`,
		cmd.Session, cmd.Node, cmd.Bytes, cmd.Whole, tx.Now().UnixMilli())
	return nil, err
}

// dropReplica is the Raft command that unregisters a replica.
type dropReplica struct {
	Session string `json:"session"`
	Node    string `json:"node"`
	// Keep lists the holders whose replicas must still be complete. If any of those replicas is
	// missing or incomplete, the result is ErrTooFewReplicas. Keep is empty if this replica is
	// already lost.
	Keep []string `json:"keep,omitempty"`
}

func (dropReplica) Kind() string { return "copies.copy.drop/1" }

func (cmd dropReplica) Apply(tx *state.Tx) (any, error) {
	for _, node := range cmd.Keep {
		var complete bool
		err := tx.QueryRow(`SELECT whole FROM copy WHERE session = ? AND node = ?`, cmd.Session, node).Scan(&complete)
		if err != nil && !errors.Is(err, sql.ErrNoRows) {
			return nil, fmt.Errorf("read replica: %w", err)
		}
		// The replica that is being removed cannot count as one of those that remain.
		if !complete || node == cmd.Node {
			return nil, ErrTooFewReplicas
		}
	}
	_, err := tx.Exec(`DELETE FROM copy WHERE session = ? AND node = ?`, cmd.Session, cmd.Node)
	return nil, err
}

// putTombstone is the Raft command that stores tombstones for deleted recordings and videos. It
// also unregisters the recordings' replicas and removes expired tombstones. A video's tombstone
// makes the nodes delete its thumbnails.
type putTombstone struct {
	UUIDs []string `json:"uuids"`
}

func (putTombstone) Kind() string { return "copies.recording.forget/1" }

func (cmd putTombstone) Apply(tx *state.Tx) (any, error) {
	now := tx.Now()
	if _, err := tx.Exec(`DELETE FROM copy_gone WHERE at < ?`, now.Add(-tombstoneTTL).UnixMilli()); err != nil {
		return nil, err
	}
	for _, uuid := range cmd.UUIDs {
		if _, err := tx.Exec(`DELETE FROM copy WHERE session = ?`, uuid); err != nil {
			return nil, err
		}
		if _, err := tx.Exec(`INSERT INTO copy_gone (uuid, at) VALUES (?, ?) ON CONFLICT (uuid) DO NOTHING`,
			uuid, now.UnixMilli()); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// forgetNode is the Raft command that unregisters all replicas of a node.
type forgetNode struct {
	Node string `json:"node"`
}

func (forgetNode) Kind() string { return "copies.node.forget/1" }

func (cmd forgetNode) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`DELETE FROM copy WHERE node = ?`, cmd.Node)
	return nil, err
}

func hasTombstone(ctx context.Context, q state.Querier, uuid string) (deleted bool, err error) {
	if err := q.QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM copy_gone WHERE uuid = ?)`, uuid).Scan(&deleted); err != nil {
		return false, fmt.Errorf("read deletion records: %w", err)
	}
	return deleted, nil
}

// isDeleted reports whether the UUID of a recording or video has a tombstone.
func (m *Manager) isDeleted(ctx context.Context, uuid string) (bool, error) {
	return state.Get(ctx, m.state, func(q state.Querier) (bool, error) {
		return hasTombstone(ctx, q, uuid)
	})
}

// deletedSince returns the UUIDs that were deleted at or after the given time, and the time of the
// latest deletion. Both times are in Unix milliseconds.
func (m *Manager) deletedSince(ctx context.Context, since int64) (all []string, last int64, err error) {
	last = since
	err = m.state.Read(ctx, func(q state.Querier) error {
		all, err = state.List(ctx, q, "deletion records", func(r state.Row) (uuid string, err error) {
			// The rows are sorted by time, so last ends up as the time of the latest deletion.
			err = r.Scan(&uuid, &last)
			return uuid, err
		}, `SELECT uuid, at FROM copy_gone WHERE at >= ? ORDER BY at, uuid`, since)
		return err
	})
	return all, last, err
}

// replicasBetween returns the replicas of the sessions from first to last inclusive, by session.
func (m *Manager) replicasBetween(ctx context.Context, first, last string) (map[string][]Replica, error) {
	found := map[string][]Replica{}
	err := m.eachReplica(ctx, func(replica Replica) { found[replica.Session] = append(found[replica.Session], replica) },
		`WHERE session BETWEEN ? AND ? ORDER BY session, node`, first, last)
	return found, err
}

// replicasOf returns the replicas of a session.
func (m *Manager) replicasOf(ctx context.Context, session string) (all []Replica, err error) {
	err = m.eachReplica(ctx, func(replica Replica) { all = append(all, replica) }, `WHERE session = ? ORDER BY node`, session)
	return all, err
}

// localSessions returns the sessions for which this node has a registered replica.
func (m *Manager) localSessions(ctx context.Context) (all []string, err error) {
	err = m.eachReplica(ctx, func(replica Replica) { all = append(all, replica.Session) }, `WHERE node = ? ORDER BY session`, m.self)
	return all, err
}

// eachReplica calls visit for each replica that the SQL clause selects.
func (m *Manager) eachReplica(ctx context.Context, visit func(Replica), where string, args ...any) error {
	return m.state.Read(ctx, func(q state.Querier) error {
		return state.Each(ctx, q, "replicas", func(r state.Row) error {
			var replica Replica
			var at int64
			if err := r.Scan(&replica.Session, &replica.Node, &replica.Bytes, &replica.Complete, &at); err != nil {
				return err
			}
			replica.At = time.UnixMilli(at).UTC()
			visit(replica)
			return nil
		}, `SELECT session, node, bytes, whole, at FROM copy `+where, args...)
	})
}
