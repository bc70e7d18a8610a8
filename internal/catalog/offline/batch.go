package offline

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/clock"
)

// A node without quorum (usually a venue's board) collects commands in a queue. Each queued command
// is an entry with a sequence number. A batch is the Raft command that later commits those entries.
// Until then, the node applies the same batch to a temporary view of the state, called the preview,
// so that its users see their changes.
//
// A session is one recorded part of a broadcast. An entry's basis records the state on which its
// command relied, so that conflicts with the cluster's changes can be detected.

// eventCommandSet is the first version of the Raft commands in which a queue can also hold
// broadcasts and changes to replays, and in which entries have a basis.
const eventCommandSet = state.CommandSet050

// Register adds the commands that commit a queue. catalog.RegisterEvents must be called first.
func Register(reg *state.Registry) {
	catalog.RegisterAbandoned(reg)
	catalog.RegisterQueuedEdits(reg)
	catalog.RegisterNarrowingEdits(reg)
	reg.AddSchema(state.Schema{Package: "offline", Steps: []string{`
CREATE TABLE offline_queue (
	id TEXT PRIMARY KEY,
	applied INTEGER NOT NULL -- the last sequence number
) STRICT, WITHOUT ROWID;
CREATE TABLE offline_dropped (
	queue TEXT NOT NULL,
	video TEXT NOT NULL, -- UUID, of a stream that may never have been created
	label TEXT NOT NULL,
	title TEXT NOT NULL,
	reason TEXT NOT NULL,
	at INTEGER NOT NULL,
	PRIMARY KEY (queue, video, label)
) STRICT, WITHOUT ROWID;`}})
	reg.AddSince(state.CommandSet040, &batchV1{})
	reg.AddSince(eventCommandSet, &batch{})
}

// RegisterStaging adds the tables and commands that send a large queue in several Raft commands. It
// also adds the table that keeps the titles of recordings whose sessions the cluster has refused.
func RegisterStaging(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: stagedTable, Steps: []string{stagedTables + titleTables}})
	reg.AddSince(state.CommandSet060, &stageEntries{}, &stagedBatch{})
	reg.AddSince(state.CommandSet080, &screenedBatch{})
}

// batch commits a node's queue in one transaction, so that no other node sees a state in between.
// It skips the commands that an earlier attempt has applied, and returns an outcome for each of the
// others.
type batch struct {
	Node     string   `json:"node"`
	Queue    string   `json:"queue,omitempty"`
	Commands []entry  `json:"commands,omitempty"`
	Running  []string `json:"running,omitempty"` // see catalog.ResumeAbandoned
	Preview  bool     `json:"preview,omitempty"` // gives new videos provisional IDs; never in the log

	registry *state.Registry // set by Unpack
}

// outcome is the result of one entry: its command's value, or the reason why it was refused.
type outcome struct {
	Kind, Video string
	Refusal     *state.Refusal
	value       any
}

func (*batch) Kind() string { return "offline.queue.commit/2" }

// Unpack implements state.Container.
func (b *batch) Unpack(reg *state.Registry) error {
	b.registry = reg
	for i := range b.Commands {
		if err := b.Commands[i].unpack(reg); err != nil {
			return err
		}
	}
	return nil
}

// adopt prepares a batch that this node has read from a file or from another board.
func (b *batch) adopt(reg *state.Registry) error {
	if err := b.Unpack(reg); err != nil {
		return err
	}
	for i := range b.Commands {
		if err := b.Commands[i].prepare(); err != nil {
			return err
		}
	}
	return nil
}

// lastSeq returns the sequence number of the last entry, or 0.
func (b *batch) lastSeq() int64 {
	if len(b.Commands) == 0 {
		return 0
	}
	return b.Commands[len(b.Commands)-1].Seq
}

// forCommit returns a copy of b to propose to the cluster. In the copy, Preview is false, and each
// entry records how far the clock has jumped between its addition and now.
func (b batch) forCommit(now clock.Reading) batch {
	b.Preview = false
	b.Commands = slices.Clone(b.Commands)
	for i := range b.Commands {
		b.Commands[i].correctDates(now)
	}
	return b
}

// oldestForm returns b as a batchV1, which older releases understand too, unless an entry has a
// basis. In that case it returns b itself.
func (b batch) oldestForm() state.Command {
	old := &batchV1{Node: b.Node, Queue: b.Queue, Running: b.Running, Preview: b.Preview}
	for _, e := range b.Commands {
		if e.Basis != nil {
			return &b // batchV1 cannot carry a basis
		}
		old.Commands = append(old.Commands, e.queued)
	}
	return old
}

// After implements fsm.Extension. If b starts with the entries of an earlier batch, After returns
// the remaining entries, or nil if there are none, so that a preview applies only those. Applying
// the whole queue for each new entry would block every read of the state for seconds on a board.
func (b *batch) After(earlier state.Command) (rest state.Command, ok bool) {
	old, ok := earlier.(*batch)
	if !ok || old.Queue != b.Queue || len(old.Commands) > len(b.Commands) {
		return nil, false
	}
	n := len(old.Commands)
	isSame := func(x, y entry) bool { return x.Seq == y.Seq && bytes.Equal(x.Command, y.Command) }
	if !slices.EqualFunc(old.Commands, b.Commands[:n], isSame) {
		return nil, false
	}
	if n == len(b.Commands) {
		return nil, true
	}
	// Preview is left unset, because Apply would reset the counter of provisional IDs.
	return &batch{Node: b.Node, Queue: b.Queue, Commands: b.Commands[n:], Running: b.Running}, true
}

func (b *batch) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("offline_queue"); err != nil {
		return nil, err
	}
	if b.Preview {
		// Raise the counter of video IDs, so that new videos in a preview get provisional IDs.
		if _, err := tx.Exec(`INSERT OR REPLACE INTO counter VALUES ('video', ?)`, catalog.FirstProvisionalID); err != nil {
			return nil, err
		}
	}
	// The cluster may have ended this node's broadcasts while the node was unreachable. Reopen the
	// streams of those that are still running, or that the node has continued in another session.
	resumed, err := catalog.ResumeAbandoned(tx, b.Node, slices.Concat(b.Running, b.rolledOver()))
	if err != nil {
		return nil, err
	}
	outcomes, err := b.applyCommands(tx)
	if err != nil {
		return nil, err
	}
	if b.Preview {
		// A refused entry may have taken content or access away. After a real commit, the node
		// repeats that part in a separate command. Show the effect in the preview too.
		if err := b.previewLostWithdrawals(tx); err != nil {
			return nil, err
		}
	}
	// A resumed stream whose running broadcast was on a break continues in rehearsal.
	for _, session := range resumed {
		if !slices.Contains(b.Running, session) {
			continue
		}
		if err := catalog.RehearseAfterBreak(tx, session); err != nil {
			return nil, err
		}
	}
	return outcomes, nil
}

// rolledOver lists the sessions whose broadcasts have continued in another session.
func (b *batch) rolledOver() (sessions []string) {
	for _, e := range b.Commands {
		if ended, begun := e.sessions(); ended != "" && begun != "" {
			sessions = append(sessions, ended)
		}
	}
	return sessions
}

// lastApplied returns the sequence number of the queue's last committed entry, or 0.
func (b *batch) lastApplied(q state.Querier) (int64, error) {
	return state.One(context.Background(), q, "queue position", nil, state.ScanColumn[int64],
		`SELECT applied FROM offline_queue WHERE id = ?`, b.Queue)
}

// applyCommands applies the entries that are not committed yet, and returns their outcomes. A
// refused entry is recorded for users to see, and does not stop the others. It then keeps the
// running broadcasts' earlier media from a wider audience, and stores the last applied sequence
// number.
func (b *batch) applyCommands(tx *state.Tx) (outcomes []outcome, err error) {
	applied, err := b.lastApplied(tx)
	if err != nil {
		return nil, err
	}
	m := merge{tx: tx, node: b.Node, begun: map[string]*begunSession{}, contested: map[string]bool{}}
	for _, e := range b.Commands {
		if e.Seq <= applied {
			continue
		}
		o := outcome{Kind: e.command.Kind(), Video: e.Video}
		o.value, err = m.apply(e)
		if errors.As(err, &o.Refusal) {
			err = b.recordDropped(tx, e, o.Refusal)
		}
		if err != nil {
			return nil, err
		}
		outcomes, applied = append(outcomes, o), e.Seq
	}
	if len(outcomes) == 0 {
		return nil, nil
	}
	if err := m.protectRunning(b.Running); err != nil {
		return nil, err
	}
	_, err = tx.Exec(`INSERT OR REPLACE INTO offline_queue VALUES (?, ?)`, b.Queue, applied)
	return outcomes, err
}

// batchV1 is a batch whose entries have no basis.
type batchV1 struct {
	Node     string   `json:"node"`
	Queue    string   `json:"queue,omitempty"`
	Commands []queued `json:"commands,omitempty"`
	Running  []string `json:"running,omitempty"`
	Preview  bool     `json:"preview,omitempty"`

	registry *state.Registry // set by Unpack
}

func (*batchV1) Kind() string { return "offline.queue.commit/1" }

// Unpack implements state.Container.
func (old *batchV1) Unpack(reg *state.Registry) error {
	old.registry = reg
	for i := range old.Commands {
		if err := old.Commands[i].unpack(reg); err != nil {
			return err
		}
	}
	return nil
}

func (old *batchV1) Apply(tx *state.Tx) (any, error) {
	b := batch{Node: old.Node, Queue: old.Queue, Running: old.Running, Preview: old.Preview, registry: old.registry}
	for _, c := range old.Commands {
		b.Commands = append(b.Commands, entry{queued: c})
	}
	return b.Apply(tx)
}
