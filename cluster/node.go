package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/fsm"
	"shoal/cluster/logstore"
	"shoal/cluster/state"
	"shoal/internal/sys/ballast"
)

// Names in the data directory.
const (
	dirName = "cluster"
	logFile = "log.db"
)

// Node is one node's Raft instance and replicated state. It is safe for concurrent use.
type Node struct {
	catchUps catchUpGroup

	dir      string
	reserve  int64 // free bytes below which only essential commands are accepted
	reg      *state.Registry
	log      *slog.Logger
	metrics  metrics
	watchdog *watchdog

	id            string
	link          Link // nil for a standalone node
	timing        Timing
	joined        bool  // see Config.Joined
	promote       bool  // see Config.Promote
	copyRate      int64 // bytes per second
	outgoingCache outgoingCache
	openedAt      time.Time
	holdVersions  func() bool // may be nil

	reachable func(node string) bool // may be nil

	record     atomic.Pointer[identityRecord] // node.json
	recordMu   sync.Mutex                     // serializes changes to node.json
	baseCopyMu sync.Mutex                     // serializes changes to the base copy
	filter     rpcFilter

	generation uint64
	store      *logstore.Store
	machine    *fsm.Machine
	clock      stateClock       // corrects wallClock when it is behind the state's time; see Now
	wallClock  func() time.Time // nil for time.Now
	storedTime time.Time        // the state's time when the node was opened
	raft       *raft.Raft

	started            atomic.Bool   // Raft's goroutines are running
	severMu            sync.Mutex    // held during calls to Link.Sever and Link.Restore
	severed            atomic.Bool   // disconnected from Raft; see updateIsolation
	removed            atomic.Bool   // removed from the cluster; see checkMembership
	wasMember          atomic.Bool   // has been a member at some point since Open
	lastYieldNanos     atomic.Int64  // time since openedAt of the last yield attempt; 0 if none
	committedTerm      atomic.Uint64 // the last term in which this node committed as leader
	logFull, stateFull atomic.Bool   // a write is waiting for disk space

	pending      *pendingProposals
	requestSlots chan struct{}  // semaphore for requests from other nodes
	transport    *raftTransport // nil without a link
	pacer        *pacer
	observers    sync.WaitGroup
	changedMu    sync.Mutex
	changed      chan struct{} // closed at the next change of leader

	logFailed chan struct{} // closed when the log fails
	failOnce  sync.Once
	err       error // the log's error; set before logFailed is closed

	// Close has two phases. It first sets stopping, which rejects new proposals. After it has waited
	// for the pending ones, it closes stop, and from then on the method closing returns true.
	stop chan struct{}

	mu        sync.Mutex
	stopping  bool
	proposals sync.WaitGroup // goroutines of goTracked; Add needs mu and !stopping
}

var _ state.Reader = (*Node)(nil)

// Status is a node's current condition.
type Status struct {
	ID       string
	Leader   string // node ID; "" if no leader is known
	Term     uint64
	Applied  uint64 // index of the last applied command
	LastLog  uint64 // index of the last log entry
	Err      error  // a permanent failure that blocks proposals until a restart
	DiskFull bool   // the disk is nearly full, so at most essential commands are accepted
	Severed  bool   // disconnected from Raft because of a hung disk or Err
	Removed  bool   // no longer a member of the cluster
	Quorum   bool   // see Node.Quorum

	Stalled   bool // a disk write has been blocked for at least Config.Stall
	Migrating bool // a schema migration is being written
	Stale     bool // the database lost changes to damage, and has not caught up with the cluster yet
	// Incomplete is set if a stale node has lost its log too, so that it cannot be promoted.
	Incomplete bool

	Generation uint64 // see Config.Promote
	Servers    []Server
}

// Open opens or creates the node's log and database, and starts Raft. All commands and schemas must
// already be in reg; Open adds the built-in commands of package fsm if they are missing. It repairs
// damaged files, or returns a *damage.Error that wraps ErrDamaged or ErrBehind of logstore or fsm.
// It also returns ErrTooNew, ErrLocked and file system errors. The metrics registerer may be nil.
func Open(cfg Config, reg *state.Registry, log *slog.Logger, metrics prometheus.Registerer) (*Node, error) {
	return open(cfg, reg, log, metrics, func(*raft.Config) {})
}

// open is Open with a hook that lets tests change Raft's configuration.
func open(cfg Config, reg *state.Registry, log *slog.Logger, metrics prometheus.Registerer, configure func(*raft.Config)) (*Node, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("open cluster: %w", err)
	}
	if cfg.Reserve == 0 {
		cfg.Reserve = DefaultReserve
	}
	if !slices.Contains(reg.Kinds(), (fsm.Raise{}).Kind()) {
		fsm.Register(reg)
	}
	n := &Node{
		dir: filepath.Join(cfg.Data, dirName), reserve: cfg.Reserve, reg: reg, log: log,
		link: cfg.Link, timing: cmp.Or(cfg.Timing, LAN), joined: cfg.Joined, promote: cfg.Promote,
		copyRate: cmp.Or(cfg.CopyRate, DefaultCopyRate), openedAt: time.Now(), holdVersions: cfg.HoldVersions, reachable: cfg.Reachable,
		pending: newPendingProposals(), requestSlots: make(chan struct{}, maxPeerRequests), changed: make(chan struct{}),
		pacer: newPacer(), logFailed: make(chan struct{}), stop: make(chan struct{}),
	}
	if err := os.Mkdir(n.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("open cluster: %w", err)
	}
	// The ballast is a file that only reserves disk space, and is shrunk when the disk fills up.
	n.openBallast()
	if err := n.openStores(); err != nil {
		return nil, errors.Join(err, n.closeStores())
	}
	n.wallClock, n.storedTime = cfg.Now, n.machine.Time()
	n.metrics = newMetrics(metrics, n)
	n.outgoingCache.removeLeftovers(n.dir)
	n.watchdog = &watchdog{
		log: log, stalls: n.metrics.stalls, isSlowExpected: n.expectsSlowWrite,
		timeout: cmp.Or(cfg.Stall, DefaultStall), changed: n.updateIsolation,
	}
	if err := n.start(configure); err != nil {
		return nil, errors.Join(err, n.closeStores())
	}
	return n, nil
}

// expectsSlowWrite reports whether a slow write to target ("log" or "state") is expected, because
// the disk is full or the state machine is running a migration or a lengthy command. The watchdog
// then does not treat the disk as hung, which would disconnect this node. All nodes apply the same
// command at about the same time, so they would all disconnect and leave the cluster without a leader.
func (n *Node) expectsSlowWrite(target string) bool {
	return n.logFull.Load() || n.stateFull.Load() || target == "state" && n.machine.IsBusy()
}

// closeStores closes whichever stores are open.
func (n *Node) closeStores() error {
	n.outgoingCache.close()
	var errs []error
	if n.machine != nil {
		errs = append(errs, n.machine.Close())
	}
	if n.store != nil {
		errs = append(errs, n.store.Close())
	}
	return errors.Join(errs...)
}

// goTracked runs f on a new goroutine, and Close waits for that goroutine. It is used for calls
// that block on Raft. It returns false without running f if the node is stopping.
func (n *Node) goTracked(f func()) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.stopping {
		return false
	}
	n.proposals.Go(f)
	return true
}

// Run blocks until ctx ends. If the node fails, Run logs the error once but does not return, so
// that live streams continue. Health checks should call Err.
func (n *Node) Run(ctx context.Context) error {
	n.goTracked(n.checkBaseCopy) // not in Open, to keep the start quick
	select {
	case <-ctx.Done():
		return nil
	case <-n.logFailed:
	case <-n.machine.Failed():
	}
	n.log.Error("changes are rejected until the node restarts; streams continue for as long as the state can be read",
		"error", n.Err())
	<-ctx.Done()
	return nil
}

// Err returns the reason why proposals are rejected until the node restarts, or nil.
func (n *Node) Err() error {
	select {
	case <-n.logFailed:
		return n.err
	default:
		return n.machine.Err()
	}
}

// fail records the log's first permanent error.
func (n *Node) fail(err error) {
	n.failOnce.Do(func() {
		n.err = err
		close(n.logFailed)
	})
}

// setFull records in flag whether a write is waiting for disk space, which it is if err is not nil. It
// logs each change of the flag. When the disk becomes full, it also frees the space that the ballast
// file reserves.
func (n *Node) setFull(flag *atomic.Bool, err error) {
	switch full := err != nil; {
	case full == flag.Load():
	case full:
		flag.Store(true)
		n.log.Error("disk is full; changes are rejected until space is freed", "folder", n.dir, "error", err)
		n.adjustBallast(ballast.FullSize) // release the whole ballast, as one step may not be enough
	default:
		flag.Store(false)
		n.log.Info("disk space is available again; changes resumed")
	}
}

// Read implements state.Reader.
func (n *Node) Read(ctx context.Context, f func(state.Querier) error) error {
	return n.machine.Read(ctx, f)
}

// Preview shows the effect of a command on this node's state, without proposing it. See
// fsm.Machine.Preview.
func (n *Node) Preview(c state.Command, f func(q state.Querier, value any, failure error) error) error {
	return n.machine.Preview(c, n.Now(), f)
}

// ReadPreview is like fsm.Machine.ReadPreview.
func (n *Node) ReadPreview(latest func() state.Command, f func(state.Querier) error) error {
	return n.machine.ReadPreview(latest, n.Now(), f)
}

// RefreshPreviews is like fsm.Machine.RefreshPreviews.
func (n *Node) RefreshPreviews(ctx context.Context, latest func() state.Command, onRefresh func()) {
	n.machine.RefreshPreviews(ctx, latest, n.Now, onRefresh)
}

// Index implements state.Reader.
func (n *Node) Index() uint64 { return n.machine.Index() }

// NotifyChanges implements state.Notifier.
func (n *Node) NotifyChanges(ctx context.Context, c chan<- struct{}) bool {
	return n.machine.NotifyChanges(ctx, c)
}

// Hash returns the checksum of the state and the log index at which it was computed. All nodes have
// the same checksum at the same index; see package fsm.
func (n *Node) Hash(ctx context.Context) (hash string, index uint64, err error) {
	return n.machine.Hash(ctx)
}

// Status returns the node's current condition without waiting for other nodes.
func (n *Node) Status() Status {
	n.checkMembership()
	return Status{
		ID: n.id, Leader: n.Leader(), Term: n.raft.CurrentTerm(), Applied: n.machine.Applied(), LastLog: n.raft.LastIndex(),
		Err: n.Err(), DiskFull: n.checkReserve() != nil, Severed: n.severed.Load(), Removed: n.removed.Load(),
		Quorum: n.Quorum(), Generation: n.generation, Servers: n.Servers(),
		Stalled: n.watchdog.stalled(), Migrating: n.machine.Migrating(), Stale: n.isStale(), Incomplete: n.isStale() && n.abstains(),
	}
}

// closing reports whether Close has stopped waiting for proposals and is shutting down.
func (n *Node) closing() bool {
	select {
	case <-n.stop:
		return true
	default:
		return false
	}
}

// Close rejects new proposals, waits for pending proposals and closes the node. Proposals that are
// waiting for disk space are abandoned with an unknown outcome.
func (n *Node) Close() error {
	n.mu.Lock()
	alreadyStopping := n.stopping
	n.stopping = true
	n.mu.Unlock()
	if alreadyStopping {
		return nil
	}
	done := make(chan struct{})
	go func() {
		n.proposals.Wait()
		close(done)
	}()
	// Give pending proposals time to finish, unless a failure or a full disk would block them.
	if n.Err() == nil && n.checkReserve() == nil {
		wait := proposeTimeout
		if n.link != nil && !n.isOnlyMember() {
			wait = min(wait, 4*timeouts[n.timing].heartbeat) // the peers may never return
		}
		select {
		case <-done:
		case <-n.logFailed:
		case <-time.After(wait):
		}
	}
	// The pacer delays heartbeats to save CPU time. Turn it off for good, so that none of Raft's
	// goroutines keeps waiting in it.
	n.pacer.hurry()
	n.handOverLeadership()
	close(n.stop)
	defer n.outgoingCache.close()
	err := n.machine.Close()
	// Wait briefly again before shutting Raft down, because it resolves the remaining proposals only
	// while it is running.
	select {
	case <-done:
	case <-n.logFailed:
	case <-time.After(maxRetryDelay):
	}
	if n.link != nil {
		n.link.Sever() // otherwise Raft waits for slow peers to respond
	}
	err = errors.Join(err, n.raft.Shutdown().Error())
	n.observers.Wait()
	if n.transport != nil {
		err = errors.Join(err, n.transport.Close())
	}
	return errors.Join(err, n.store.Close())
}
