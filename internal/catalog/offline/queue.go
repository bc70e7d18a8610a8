package offline

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/effect"
	"shoal/internal/sys/effect/watch"
)

const (
	// proposeTimeout is how long a change waits for a bad line before it is queued.
	proposeTimeout = 3 * time.Second
	// A queue must fit in one Raft command. Bulky commands may fill only half of it.
	maxCommands, maxBytes = 1000, 2 << 20
)

// Node is this node's copy of the replicated state; cluster.Node implements it.
type Node interface {
	state.Proposer
	state.Reader
	// Preview is like fsm.Machine.Preview.
	Preview(state.Command, func(q state.Querier, value any, failure error) error) error
	// Isolated reports whether the node cannot reach a majority of the voters.
	Isolated() bool
	// Now returns the cluster's time.
	Now() time.Time
	// Versions returns the versions that all nodes support.
	Versions() state.Versions
}

// Options configures a Queue.
type Options struct {
	Node     Node
	Self     string // the node's ID
	Registry *state.Registry
	// Enabled reports whether the node is meant to work without the cluster's voter.
	Enabled func() bool
	// InVenue reports whether another node is in the same venue.
	InVenue func(node string) bool
	// Peers lists the other reachable nodes, and Open connects to one.
	Peers func() []string
	Open  rpc.Open
}

// Queue is a view of the replicated state that accepts changes to streams and replays without quorum.
// Reads see the queued commands on top of the latest committed state. It is safe for concurrent use.
type Queue struct {
	Options
	store      *Store
	mu         sync.Mutex    // held while a command is checked and added, or commands are removed
	committing chan struct{} // held during a commit
	gate       gate
	sent       sentCopies

	// previewMu makes choosing a version of the queue and previewing it one step. A preview can only
	// grow, so a reader with an older version would make the node apply the whole queue again.
	previewMu sync.Mutex
}

// OpenWithQueue is like Open, for a catalog that reads and writes through a Queue.
func OpenWithQueue(o Options, path string, log *slog.Logger) (*Store, *Queue) {
	q := &Queue{Options: o, committing: make(chan struct{}, 1)}
	q.sent.sending = make(chan struct{}, 1)
	q.store = Open(catalog.New(q, q), path, log)
	q.store.queue = q
	saved := q.store.pending.Load() // not shared yet
	saved.Batch.Node, saved.Batch.Running, saved.Batch.Preview = o.Self, nil, true
	if err := saved.Batch.Unpack(o.Registry); err != nil {
		log.Warn("ignoring unreadable changes made without quorum", "file", path, "error", err)
		saved.Batch.Commands = nil
	}
	saved.preview = saved.Batch.oldestForm()
	return q.store, q
}

func (q *Queue) entries() []entry { return q.store.pending.Load().Batch.Commands }

// Index implements state.Reader.
func (q *Queue) Index() uint64 { return q.Node.Index() + q.store.pending.Load().updateCount }

// NotifyChanges implements state.Notifier.
func (q *Queue) NotifyChanges(ctx context.Context, c chan<- struct{}) bool {
	q.store.updates.Add(ctx, c)
	return state.NotifyChanges(ctx, q.Node, c)
}

// Read implements state.Reader.
func (q *Queue) Read(ctx context.Context, f func(state.Querier) error) error {
	if len(q.entries()) == 0 {
		return q.Node.Read(ctx, f)
	}
	q.previewMu.Lock()
	defer q.previewMu.Unlock()
	return q.Node.Preview(q.store.pending.Load().preview, func(db state.Querier, _ any, _ error) error { return f(db) })
}

// AcceptsSessions reports whether broadcasts can begin, roll over and end without quorum.
func (q *Queue) AcceptsSessions() bool { return q.Enabled() && q.hasEventCommands() }

func (q *Queue) hasEventCommands() bool { return q.Node.Versions().Commands >= eventCommandSet }

// HasSession reports whether the start or the end of a session is waiting to be committed.
func (q *Queue) HasSession(session string) bool {
	return session != "" && slices.ContainsFunc(q.entries(), func(e entry) bool {
		ended, begun := e.sessions()
		return session == ended || session == begun
	})
}

// ruleFor returns the rule by which a command is queued, or false if it needs quorum.
func (q *Queue) ruleFor(c state.Command, user int64) (rule, bool) {
	r, ok := ruleOf(c)
	isAllowed := user != 0 || r.Automatic
	if !ok || !isAllowed {
		return r, false
	}
	if !r.AnyCluster && !q.Enabled() {
		return r, false
	}
	return r, r.Since040 || q.hasEventCommands()
}

// Propose implements state.Proposer. A user's change is queued only if the context names the user
// (see auth.WithUser).
func (q *Queue) Propose(ctx context.Context, c state.Command) (any, error) {
	watch.Note(ctx, c)
	if q.Registry.Since(c.Kind()) > q.Node.Versions().Commands {
		return nil, state.ErrNotYet // the caller may have an older command that can wait
	}
	user := auth.UserOf(ctx)
	r, ok := q.ruleFor(c, user)
	if !ok {
		return q.proposeInOrder(ctx, c)
	}
	failure := errNeedsQuorum
	if !q.Node.Isolated() {
		attempt, cancel := context.WithTimeout(ctx, proposeTimeout)
		defer cancel()
		value, err := q.proposeInOrder(attempt, c)
		unanswered := errors.Is(err, state.ErrNoQuorum) || attempt.Err() != nil
		if !state.IsTemporary(err) || !unanswered {
			return value, err
		}
		failure = err
	}
	value, err := q.add(context.WithoutCancel(ctx), c, r, user)
	if errors.Is(err, errNeedsQuorum) {
		err = failure
	}
	if err == nil && user != 0 {
		q.sendCopies(ctx) // the user may switch this board off next
	}
	return value, err
}

// proposeInOrder commits the queue first, because the command may depend on it.
func (q *Queue) proposeInOrder(ctx context.Context, c state.Command) (any, error) {
	if err := q.commit(ctx, false); errors.Is(err, state.ErrNoQuorum) {
		return nil, errNeedsQuorum // whatever happened to the queue, c was not sent
	} else if err != nil {
		return nil, err
	}
	return q.Node.Propose(ctx, c)
}

// add queues a command if it succeeds on this node, and returns its result.
func (q *Queue) add(ctx context.Context, c state.Command, r rule, user int64) (any, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	e, err := q.newEntry(c)
	if err != nil {
		return nil, err
	}
	before, err := state.Get(ctx, q, func(db state.Querier) (snapshot, error) {
		if err := e.describe(db, r, user); err != nil {
			return snapshot{}, err
		}
		return e.takeSnapshot(db, r)
	})
	if err != nil {
		return nil, err
	}
	if r.subject == effect.Session {
		e.Basis.MayBeReplay, err = state.Get(ctx, q.Node, func(db state.Querier) (bool, error) { return isRunningOneTime(db, e.Video) })
		if err != nil {
			return nil, err
		}
	}
	next := q.store.pending.Load().Batch
	if n := len(next.Commands); n > 0 {
		e.Seq = next.Commands[n-1].Seq + 1
	} else {
		e.Seq, next.Queue = 1, rand.Text()
	}
	next.Commands = append(slices.Clip(next.Commands), e)
	if !fits(next.Commands, r) {
		return nil, errNeedsQuorum
	}
	value, withdrawn, err := q.extend(ctx, next, r, before)
	if err != nil {
		return nil, err
	}
	q.store.savePending()
	if withdrawn {
		q.gate.resetAll()
	}
	return value, nil
}

// extend makes next the queue in memory, if its last entry succeeds. It returns that entry's result,
// and whether it has withdrawn anything. before is the state that the entry was added to.
func (q *Queue) extend(ctx context.Context, next batch, r rule, before snapshot) (value any, withdrawn bool, err error) {
	q.previewMu.Lock()
	defer q.previewMu.Unlock()
	last := len(next.Commands) - 1
	e := next.Commands[last]
	err = q.Node.Preview(next.oldestForm(), func(db state.Querier, result any, failure error) (err error) {
		if value, err = lastResult(result, failure, r); err != nil {
			return err
		}
		e.Title, err = state.One(ctx, db, "title", nil, state.ScanColumn[string], `SELECT name FROM video WHERE uuid = ?`, e.Video)
		if err == nil {
			withdrawn, err = e.recordLimits(db, r, before)
		}
		return err
	})
	if err != nil {
		return nil, false, err
	}
	commands := append(next.Commands[:last:last], e)
	q.store.publish(func(c *changes) { c.Batch.Queue, c.Batch.Commands = next.Queue, commands })
	return value, withdrawn, nil
}

func (q *Queue) newEntry(c state.Command) (e entry, err error) {
	e.addedAt = clock.Read(q.Node.Now)
	if q.hasEventCommands() {
		e.Basis = new(basis)
	}
	if e.Command, err = q.Registry.Encode(c, time.UnixMilli(0)); err != nil {
		return e, err
	}
	return e, e.unpack(q.Registry)
}

// lastResult returns the result of the last command of a previewed batch.
func lastResult(result any, failure error, r rule) (any, error) {
	outcomes, _ := result.([]outcome)
	if failure != nil || len(outcomes) == 0 {
		return nil, errNeedsQuorum
	}
	switch last := outcomes[len(outcomes)-1]; {
	case last.Refusal == nil:
		return last.value, nil
	case r.subject == effect.Session:
		return nil, errNeedsQuorum // only the cluster can say what becomes of the recording
	default:
		return nil, last.Refusal
	}
}

func fits(entries []entry, last rule) bool {
	size, weight := 0, 1
	for _, e := range entries {
		size += len(e.Command)
	}
	if last.Bulky {
		weight = 2
	}
	return weight*len(entries) <= maxCommands && weight*size <= maxBytes
}

// commit proposes the other boards' queues and then this node's, unless it is empty and evenIfEmpty is
// false. Repeated calls apply each command once.
func (q *Queue) commit(ctx context.Context, evenIfEmpty bool) error {
	if !q.store.pending.Load().hasCommands() && !evenIfEmpty {
		return nil
	}
	if q.Node.Isolated() {
		return errNeedsQuorum
	}
	// A slow line must not carry the queue several times at once.
	select {
	case q.committing <- struct{}{}:
		defer func() { <-q.committing }()
	case <-ctx.Done():
		return errors.Join(errNeedsQuorum, ctx.Err())
	}
	if err := q.commitCopies(ctx); err != nil {
		return err
	}
	b := q.store.pending.Load().Batch
	if len(b.Commands) == 0 && !evenIfEmpty {
		return nil
	}
	return q.send(ctx, b.forCommit(clock.Read(q.Node.Now)))
}

// send proposes a batch, and removes its entries from the queue. If the database rejects the batch as
// a whole, send proposes each half, so that only the entry at fault is lost.
func (q *Queue) send(ctx context.Context, b batch) error {
	outcomes, err := state.Do[[]outcome](ctx, q.Node, b.oldestForm())
	switch half := len(b.Commands) / 2; {
	case state.IsRefusal(err) && half > 0:
		first, second := b, b
		first.Commands, second.Commands = b.Commands[:half], b.Commands[half:]
		if err := q.send(ctx, first); err != nil {
			return err
		}
		return q.send(ctx, second)
	case state.IsRefusal(err):
		q.store.log.Error("dropping a change made without quorum", "error", err)
	case err != nil:
		return fmt.Errorf("commit changes made without quorum: %w", err)
	}
	for _, o := range outcomes {
		if o.Refusal != nil {
			q.store.log.Warn("dropping a change made without quorum", "kind", o.Kind, "video", o.Video, "reason", o.Refusal)
		}
	}
	q.removeCommitted(&b)
	return nil
}

func (q *Queue) removeCommitted(b *batch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.store.update(func(c *changes) {
		if n := len(b.Commands); n > 0 && c.Batch.Queue == b.Queue {
			c.Batch.Commands = slices.DeleteFunc(slices.Clone(c.Batch.Commands), func(e entry) bool { return e.Seq <= b.Commands[n-1].Seq })
		}
	})
}

// setRunning records the broadcasts that run on this node while it is isolated.
func (q *Queue) setRunning(sessions []string) {
	slices.Sort(sessions)
	if !slices.Equal(sessions, q.store.pending.Load().Batch.Running) {
		q.store.update(func(c *changes) { c.Batch.Running = sessions })
	}
}

// settle commits the queue, and resumes the streams that the cluster has ended in the node's absence.
func (q *Queue) settle(ctx context.Context) error {
	abandoned, err := q.store.HasAbandoned(ctx, q.Self)
	if err == nil {
		err = q.commit(ctx, abandoned)
	}
	if err == nil {
		q.setRunning(nil)
	}
	return err
}
