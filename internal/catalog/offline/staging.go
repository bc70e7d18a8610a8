package offline

import (
	"context"
	"encoding/json"
	"slices"

	"shoal/cluster/state"
)

// A queue that is too large for one Raft command is staged in several, and still applied by one.
// Otherwise other nodes could publish a replay before they learn that it was deleted.

// maxBatchBytes is 3.75 MiB. It leaves room for the rest of a Raft command, which may have 4 MiB.
const maxBatchBytes = 15 << 18

// stagedTable exists once every node runs Shoal 0.6.0 or later.
const stagedTable = "offline_staged"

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

func (q *Queue) canStage() bool {
	v := q.Node.Versions()
	return v.Commands >= state.CommandSet060 && v.Schemas[stagedTable] > 0
}

// firstEntries returns as many entries as fit in a size, but at least one.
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

// entryOverhead is more than a comma and basis.Shift add to an entry.
const entryOverhead = 32

// stage stores as much of b in the cluster as is necessary, and returns the command that commits b.
// It continues where an earlier attempt has stopped.
func (q *Queue) stage(ctx context.Context, b batch) (state.Command, error) {
	if len(firstEntries(b.Commands, maxBatchBytes)) == len(b.Commands) {
		return b.oldestForm(), nil
	}
	if !q.canStage() {
		return nil, errTooLarge
	}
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

// Unpack implements state.Container. A node that does not know one of the commands stops here.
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

// stagedBatch is a batch that begins with the staged entries of its queue.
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
