package offline

import (
	"context"
	"encoding/json"
	"slices"

	"shoal/cluster/state"
)

// A node without quorum collects its changes as entries in a queue, and later commits the queue
// with one Raft command, called a batch. The whole queue must apply in one transaction. Otherwise
// other nodes could publish a replay before they learn that a later entry has deleted it.
//
// A long queue does not fit in one Raft command, so it is "staged". The node first sends the
// leading entries in stageEntries commands, which only store them in a table. It then sends the
// remaining entries in a stagedBatch, which applies the stored entries and its own together.

// maxBatchBytes (3.75 MiB) limits the total size of the entries in one Raft command. The whole
// command may have 4 MiB, so this leaves room for its other fields.
const maxBatchBytes = 15 << 18

// stagedTable exists once every node runs Shoal 0.6.0 or later.
const stagedTable = "offline_staged"

// stagedTables creates the table of staged entries. The table offline_queue records the sequence
// number of each queue's last applied entry. When that is written, the trigger deletes the staged
// entries up to that number.
const stagedTables = `
CREATE TABLE offline_staged (
	queue TEXT NOT NULL,
	seq INTEGER NOT NULL,
	entry TEXT NOT NULL, -- JSON
	PRIMARY KEY (queue, seq)
) STRICT, WITHOUT ROWID;
CREATE TRIGGER offline_queue_applied AFTER INSERT ON offline_queue BEGIN
	DELETE FROM offline_staged WHERE queue = NEW.id AND seq <= NEW.applied;
END;`

// canStage reports whether every node knows the staging commands, and their table exists.
func (q *Queue) canStage() bool {
	v := q.Node.Versions()
	return v.Commands >= state.CommandSet060 && v.Schemas[stagedTable] > 0
}

// firstEntries returns the leading entries whose encodings fit in maxBytes together. It always
// includes the first entry, even if that alone is too large.
func firstEntries(entries []entry, maxBytes int) []entry {
	size := 0
	for i := range entries {
		size += entries[i].size + entryOverhead
		if size > maxBytes && i > 0 {
			return entries[:i]
		}
	}
	return entries
}

// entryOverhead is an upper bound on the bytes that an entry needs in a command beyond entry.size.
// It covers the comma between two entries in JSON, and the clock correction (basis.Shift), which is
// filled in after the size was measured.
const entryOverhead = 32

// stage returns the command that commits b, for the caller to propose. If b is too large for one
// command, stage first stores its leading entries in the cluster, continuing where an earlier
// attempt has stopped. It returns errTooLarge if that is necessary but some nodes do not support
// it.
func (q *Queue) stage(ctx context.Context, b batch) (state.Command, error) {
	// If all entries fit in one command, nothing is staged. Use the oldest version of the batch
	// command that can carry them, so that nodes of older releases understand it.
	if len(firstEntries(b.Commands, maxBatchBytes)) == len(b.Commands) {
		return b.oldestForm(), nil
	}
	if !q.canStage() {
		return nil, errTooLarge
	}
	// Read the sequence number of the last entry that is already staged, or 0.
	staged, err := state.Get(ctx, q.Node, func(db state.Querier) (int64, error) {
		return state.Value[int64](ctx, db, "staged changes", `SELECT coalesce(max(seq), 0) FROM offline_staged WHERE queue = ?`, b.Queue)
	})
	if err != nil {
		return nil, err
	}
	last := b.lastSeq()
	// Skip the entries that are already staged, but keep the last one, because the command that
	// commits the queue must carry at least one entry.
	rest := entriesFrom(b.Commands, min(staged+1, last))
	for {
		part := firstEntries(rest, maxBatchBytes)
		if len(part) == len(rest) {
			b.Commands = rest
			return &stagedBatch{batch: b}, nil
		}
		if _, err := q.Node.Propose(ctx, &stageEntries{Queue: b.Queue, Commands: part}); err != nil {
			return nil, err
		}
		rest = rest[len(part):]
	}
}

var errTooLarge = &state.Refusal{Code: "constraint", Text: "The changes do not fit in one command."}

// stageEntries stores a part of a queue without applying it.
type stageEntries struct {
	Queue    string  `json:"queue"`
	Commands []entry `json:"commands"`
}

func (*stageEntries) Kind() string { return "offline.queue.stage/1" }

// Unpack implements state.Container. It decodes the command in each entry, although Apply only
// stores the entries. A node whose release lacks one of those commands therefore fails to decode
// this Raft command, as it would fail to decode a batch.
func (c *stageEntries) Unpack(reg *state.Registry) error {
	return (&batch{Commands: c.Commands}).Unpack(reg)
}

func (c *stageEntries) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(stagedTable); err != nil {
		return nil, err
	}
	applied, err := (&batch{Queue: c.Queue}).lastApplied(tx)
	if err != nil {
		return nil, err
	}
	// Store only the entries that no earlier commit of this queue has applied.
	for _, e := range entriesFrom(c.Commands, applied+1) {
		text, err := json.Marshal(e)
		if err != nil {
			return nil, err
		}
		if _, err := tx.Exec(`INSERT OR REPLACE INTO offline_staged VALUES (?, ?, ?)`, c.Queue, e.Seq, string(text)); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// stagedBatch is the command that commits a staged queue. It carries only the queue's last entries.
// Apply reads the earlier ones from the table, and applies all of them as one batch.
type stagedBatch struct{ batch }

func (*stagedBatch) Kind() string { return "offline.queue.commit/3" }

func (s *stagedBatch) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(stagedTable); err != nil {
		return nil, err
	}
	if len(s.Commands) == 0 {
		return nil, nil
	}
	staged, err := state.List(context.Background(), tx, "staged changes", s.scanEntry,
		`SELECT entry FROM offline_staged WHERE queue = ? AND seq < ? ORDER BY seq`, s.Queue, s.Commands[0].Seq)
	if err != nil {
		return nil, err
	}
	whole := s.batch
	whole.Commands = slices.Concat(staged, s.Commands)
	return whole.Apply(tx)
}

// scanEntry decodes a staged entry and the command in it.
func (s *stagedBatch) scanEntry(r state.Row) (e entry, err error) {
	text, err := state.ScanColumn[[]byte](r)
	if err == nil {
		err = json.Unmarshal(text, &e)
	}
	if err == nil {
		err = e.unpack(s.registry)
	}
	return e, err
}
