package offline

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/effect/watch"
	"shoal/internal/sys/late"
)

// proposeTimeout is how long a change waits for a bad uplink before it is queued.
const proposeTimeout = 3 * time.Second

// Node is this node's copy of the replicated state; cluster.Node implements it.
type Node interface {
	state.Proposer
	state.Reader
	// Preview is like fsm.Machine.Preview.
	Preview(state.Command, func(q state.Querier, value any, failure error) error) error
	// ReadPreview and RefreshPreviews are like those of fsm.Machine.
	ReadPreview(latest func() state.Command, f func(state.Querier) error) error
	RefreshPreviews(ctx context.Context, latest func() state.Command, onRefresh func())
	// Consistent waits until the node has applied the cluster's latest changes.
	Consistent(context.Context) error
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
	// Trial is like fsm.Machine.Trial. Only a command whose losses must be confirmed needs it.
	Trial func(base state.Command, f func(state.Trial) error) error
	// Screen may be nil.
	Screen ScreenFunc
	// Broadcasts and Calendar are built later, because they use the Store. Both may be nil.
	Broadcasts *late.Ref[Broadcasts]
	Calendar   *late.Ref[Calendar]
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

	stagedBudget budget // tests make it smaller
}

// OpenWithQueue is like Open, for a catalog that reads and writes through a Queue.
func OpenWithQueue(o Options, path string, log *slog.Logger) (*Store, *Queue) {
	q := &Queue{Options: o, committing: make(chan struct{}, 1), stagedBudget: stagedBudget}
	q.sent.sending = make(chan struct{}, 1)
	q.store = Open(catalog.New(q, q), path, log)
	q.store.queue = q
	q.store.broadcasts, q.store.calendar = o.Broadcasts, o.Calendar
	saved := q.store.pending.Load() // not shared yet
	// Nothing runs after a restart, and the queue is applied as a preview until it is committed.
	saved.Batch.Node, saved.Batch.Running, saved.Batch.Preview = o.Self, nil, true
	adopt := func(b *batch) {
		if err := b.adopt(o.Registry); err != nil {
			log.Warn("ignoring unreadable changes made without quorum", "file", path, "error", err)
			b.Commands = nil
		}
	}
	adopt(&saved.Batch)
	for i := range saved.Copies {
		adopt(&saved.Copies[i])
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

// Read implements state.Reader. It reads the preview, which is the committed state with the queue
// applied on top. After the committed state has changed, rebuilding the preview of a long queue
// takes time. Until that is done, Read sees the previous preview, and Index increases again
// afterwards.
func (q *Queue) Read(ctx context.Context, f func(state.Querier) error) error {
	if len(q.entries()) == 0 {
		return q.Node.Read(ctx, f)
	}
	return q.Node.ReadPreview(q.latest, f)
}

// latest returns the command that applies the queue.
func (q *Queue) latest() state.Command { return q.store.pending.Load().preview }

// readCurrent is like Read, but waits for the current state. The caller must hold q.mu.
func (q *Queue) readCurrent(ctx context.Context, f func(state.Querier) error) error {
	if len(q.entries()) == 0 {
		return q.Node.Read(ctx, f)
	}
	return q.Node.Preview(q.latest(), func(db state.Querier, _ any, _ error) error { return f(db) })
}

// refreshPreviews rebuilds the preview in the background until ctx ends, so that reads need not
// wait while a long queue is applied again.
func (q *Queue) refreshPreviews(ctx context.Context) {
	// Publishing an empty change raises Index, so that caches read the refreshed preview.
	q.Node.RefreshPreviews(ctx, q.latest, func() { q.store.publish(func(*changes) {}) })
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

// Propose implements state.Proposer. A user's change is queued only if the context names the user
// (see auth.WithUser).
func (q *Queue) Propose(ctx context.Context, c state.Command) (any, error) {
	// If the command can withdraw content or access, set the flag in ctx that tells the caller so.
	watch.Note(ctx, c)
	// During an upgrade, two forms of the command matter. newer is the newest form that may be
	// stored inside a queue entry, where it is kept for its withdrawals. If some node cannot apply
	// newer yet, c becomes an older form that every node can apply.
	c = q.attachableForm(c)
	newer, hasOlder := c.(Newer)
	usesOlder := hasOlder && !q.isActive(c)
	if usesOlder {
		c = q.activeForm(c)
	}
	if !q.isActive(c) {
		return nil, state.ErrNotYet // the caller may have an older command that can wait
	}
	user := auth.UserOf(ctx)
	r, ok := ruleOf(c)
	if !ok {
		return q.proposeInOrder(ctx, c)
	}
	if usesOlder {
		r = r.withNewer(newer)
	}
	// admitted says on what condition the command may be queued. If it is refused, it needs quorum.
	admitted := q.admit(ctx, r, user)
	if admitted == refused {
		return q.proposeInOrder(ctx, c)
	}
	// Try the cluster first, and queue the command only if the cluster does not answer.
	value, unanswered, clusterErr := q.tryCluster(ctx, c, admitted)
	if !unanswered {
		return value, clusterErr
	}
	value, err := q.add(context.WithoutCancel(ctx), c, r, user, admitted)
	// If the queue cannot take the command either, report why the cluster did not. A full queue is
	// the better explanation, unless the cluster may have applied the command.
	switch {
	case errors.Is(err, ErrFull) && !errors.Is(clusterErr, state.ErrUnknownOutcome): // keep ErrFull
	case errors.Is(err, errNeedsQuorum):
		err = clusterErr
	}
	if err == nil && user != 0 {
		// Give the other boards the change now, because the user may switch this board off next.
		q.sendCopies(ctx)
	}
	return value, err
}

// isActive reports whether every node knows a command.
func (q *Queue) isActive(c state.Command) bool {
	return q.Registry.Since(c.Kind()) <= q.Node.Versions().Commands
}

// proposeInOrder commits the queue first, because the command may depend on it.
func (q *Queue) proposeInOrder(ctx context.Context, c state.Command) (any, error) {
	const evenIfEmpty = false
	if err := q.commit(ctx, evenIfEmpty); errors.Is(err, state.ErrNoQuorum) {
		return nil, errNeedsQuorum // whatever happened to the queue, c was not sent
	} else if err != nil {
		return nil, err
	}
	return q.Node.Propose(ctx, c)
}
