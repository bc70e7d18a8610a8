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
	"golang.org/x/sync/errgroup"

	"shoal/cluster/fsm"
	"shoal/cluster/logstore"
	"shoal/cluster/state"
)

// The names in the data folder.
const (
	folderName = "cluster"
	logFile    = "log.db"
)

// Node is this node's part in the cluster. Its methods are safe for concurrent use.
type Node struct {
	catchUps catchUps

	folder  string
	reserve int64
	ballast ballast
	reg     *state.Registry
	log     *slog.Logger
	meters  meters
	dog     *watchdog

	id       string
	link     Link // nil for a node that is always alone
	timing   Timing
	joined   bool
	promote  bool
	copyRate int64 // bytes per second
	shipped  shipment
	opened   time.Time
	hold     func() bool // may be nil

	reachable func(node string) bool // may be nil

	generation uint64
	store      *logstore.Store
	machine    *fsm.Machine
	clock      stateClock
	wall       func() time.Time // nil for time.Now
	storedTime time.Time
	raft       *raft.Raft

	started            atomic.Bool   // raft runs its own goroutines
	cutting            sync.Mutex    // held while the link is severed or restored
	severed            atomic.Bool   // from the others; see cutOff
	removed            atomic.Bool   // from the cluster; see lookAtServers
	member             atomic.Bool   // was part of the cluster once since it was opened
	yielded            atomic.Int64  // when leadership was last given away, after opened; 0 for never
	barrier            atomic.Uint64 // the term in which this node leads and has committed something
	logFull, stateFull atomic.Bool   // a write waits for room

	pending   *pending
	asked     chan struct{} // has one token for each question of another node
	wire      *wire         // nil without a link
	observers sync.WaitGroup
	changedMu sync.Mutex
	changed   chan struct{} // closed at the next change of leader

	broken   chan struct{} // closed when the log broke
	failOnce sync.Once
	err      error // why: set before broken is closed

	stop chan struct{} // closed when Close begins

	mu        sync.Mutex
	stopping  bool
	proposals sync.WaitGroup // begun under mu, before stopping
}

var _ state.Reader = (*Node)(nil)

// Status says how a node is.
type Status struct {
	ID       string
	Leader   string // the ID of the node that leads, "" if there is none now
	Term     uint64
	Applied  uint64 // index of the last command in the state
	LastLog  uint64 // index of the last entry of the log
	Err      error  // why changes are refused until the node starts again
	DiskFull bool   // only essential commands are accepted, if any
	Severed  bool   // the disk does not answer, or Err: the node has cut itself off from the others
	Removed  bool   // the node is no part of the cluster any more
	Quorum   bool   // see Node.Quorum

	Stalled   bool // a write has hung for Config.Stall
	Migrating bool // a schema migration is being written

	Generation uint64 // of the cluster: see Config.Promote
	Servers    []Server
}

// Open opens the node's log and state, or makes them, and starts raft. Reg must hold all commands and schemas by now; those
// of fsm are added if they are missing. Errors are those of logstore and fsm (ErrDamaged, ErrTooNew, ErrBehind, ErrLocked),
// with what to do, and those of the file system. Metrics may be nil.
func Open(cfg Config, reg *state.Registry, log *slog.Logger, metrics prometheus.Registerer) (*Node, error) {
	return open(cfg, reg, log, metrics, func(*raft.Config) {})
}

// open is Open with raft's settings in the hands of tests.
func open(cfg Config, reg *state.Registry, log *slog.Logger, metrics prometheus.Registerer, tune func(*raft.Config)) (*Node, error) {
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
		folder: filepath.Join(cfg.Data, folderName), reserve: cfg.Reserve, reg: reg, log: log,
		link: cfg.Link, timing: cmp.Or(cfg.Timing, LAN), joined: cfg.Joined, promote: cfg.Promote,
		copyRate: cmp.Or(cfg.CopyRate, DefaultCopyRate), opened: time.Now(), hold: cfg.HoldVersions, reachable: cfg.Reachable,
		pending: newPending(), asked: make(chan struct{}, most), changed: make(chan struct{}),
		broken: make(chan struct{}), stop: make(chan struct{}),
	}
	if err := os.Mkdir(n.folder, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("open cluster: %w", err)
	}
	n.openBallast()
	if err := n.openStores(); err != nil {
		return nil, errors.Join(n.remedy(err), n.closeStores())
	}
	n.wall, n.storedTime = cfg.Now, n.machine.Time()
	n.meters = newMeters(metrics, n)
	n.shipped.sweep(n.folder)
	n.dog = &watchdog{
		log: log, stalls: n.meters.stalls, excused: n.excusesWrite,
		patience: cmp.Or(cfg.Stall, DefaultStall), changed: n.cutOff,
	}
	if err := n.start(tune); err != nil {
		return nil, errors.Join(n.remedy(err), n.closeStores())
	}
	return n, nil
}

// excusesWrite reports whether a slow write to the log or the state is no sign of a failing disk.
// All nodes migrate at once, so disconnecting during a migration would only cost the leader.
func (n *Node) excusesWrite(what string) bool {
	return n.logFull.Load() || n.stateFull.Load() || what == "state" && n.machine.Migrating()
}

// openStores opens the files, both at once: most of it is reading and checking them.
func (n *Node) openStores() error {
	logPath := filepath.Join(n.folder, logFile)
	_, err := os.Stat(logPath)
	fresh := errors.Is(err, fs.ErrNotExist)
	id, err := loadIdentity(n.folder, fresh)
	if err != nil {
		return err
	}
	n.id, n.generation = id.ID, id.Generation
	if fresh && id.Begun {
		return fmt.Errorf("%w: %s is missing from an initialized node. Restore the whole data directory from a backup", logstore.ErrDamaged, logPath)
	}
	var g errgroup.Group
	g.Go(func() (err error) {
		n.store, err = logstore.Open(logPath)
		return err
	})
	g.Go(func() (err error) {
		n.machine, err = fsm.Open(filepath.Join(n.folder, "state.db"), n.reg, fsm.Options{
			Log: n.log, Full: func(err error) { n.full(&n.stateFull, err) },
		})
		return err
	})
	if err := g.Wait(); err != nil || id.Begun {
		return err
	}
	return id.begin(n.folder)
}

// remedy adds what to do about damage where the others have what is lost.
func (n *Node) remedy(err error) error {
	if err == nil || !n.joined {
		return err
	}
	for _, is := range []error{logstore.ErrDamaged, fsm.ErrDamaged, fsm.ErrBehind, fsm.ErrDiverged} {
		if errors.Is(err, is) {
			return fmt.Errorf("%w. However, this node belongs to a multi-node cluster, where rolling it back could lose committed changes: do not restore a backup. "+
				"Instead, run \"shoal cluster remove\" on another node, empty this node's data directory and rejoin the cluster", err)
		}
	}
	return err
}

// closeStores closes the files that are open.
func (n *Node) closeStores() error {
	n.shipped.close()
	var all []error
	if n.machine != nil {
		all = append(all, n.machine.Close())
	}
	if n.store != nil {
		all = append(all, n.store.Close())
	}
	return errors.Join(all...)
}

// begin runs f, which waits for raft, in a goroutine that Close waits for; false if the node is stopping.
func (n *Node) begin(f func()) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.stopping {
		return false
	}
	n.proposals.Go(f)
	return true
}

// Run waits for the context to end, and says once, loudly, if the node breaks: it must not take running lives with it.
// Health should ask Err.
func (n *Node) Run(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-n.broken:
	case <-n.machine.Failed():
	}
	n.log.Error("changes are rejected until the node restarts; running streams continue, but logins and new streams will fail", "err", n.Err())
	<-ctx.Done()
	return nil
}

// Err says why changes are refused until the node starts again, nil if they are not.
func (n *Node) Err() error {
	select {
	case <-n.broken:
		return n.err
	default:
		return n.machine.Err()
	}
}

// fail keeps why the log broke.
func (n *Node) fail(err error) {
	n.failOnce.Do(func() {
		n.err = err
		close(n.broken)
	})
}

// full notes that something waits for room, or no longer does.
func (n *Node) full(what *atomic.Bool, err error) {
	switch is := err != nil; {
	case is == what.Load():
	case is:
		what.Store(true)
		n.log.Error("disk is full; changes are rejected until space is freed", "folder", n.folder, "err", err)
		n.adjustBallast(ballastSize) // the write may need more than the headroom
	default:
		what.Store(false)
		n.log.Info("disk space is available again; changes resumed")
	}
}

// Read implements state.Reader.
func (n *Node) Read(ctx context.Context, f func(state.Querier) error) error {
	return n.machine.Read(ctx, f)
}

// Index implements state.Reader.
func (n *Node) Index() uint64 { return n.machine.Index() }

// Hash gives the hash of the state, which is the same on every node at the same index; see fsm.
func (n *Node) Hash(ctx context.Context) (hash string, index uint64, err error) {
	return n.machine.Hash(ctx)
}

// Status says how the node is. It answers at once.
func (n *Node) Status() Status {
	n.lookAtServers()
	return Status{
		ID: n.id, Leader: n.Leader(), Term: n.raft.CurrentTerm(), Applied: n.machine.Applied(), LastLog: n.raft.LastIndex(),
		Err: n.Err(), DiskFull: n.room() != nil, Severed: n.severed.Load(), Removed: n.removed.Load(),
		Quorum: n.Quorum(), Generation: n.generation, Servers: n.Servers(),
		Stalled: n.dog.stalled(), Migrating: n.machine.Migrating(),
	}
}

// closing says whether Close has begun.
func (n *Node) closing() bool {
	select {
	case <-n.stop:
		return true
	default:
		return false
	}
}

// Close refuses new proposals, waits for those on their way, and closes everything. What waits for room is given up: its
// outcome is unknown.
func (n *Node) Close() error {
	n.mu.Lock()
	again := n.stopping
	n.stopping = true
	n.mu.Unlock()
	if again {
		return nil
	}
	done := make(chan struct{})
	go func() {
		n.proposals.Wait()
		close(done)
	}()
	if n.Err() == nil && n.room() == nil {
		wait := patience
		if n.link != nil && !n.alone() {
			wait = min(wait, 4*timeouts[n.timing].heartbeat) // others may be gone for good
		}
		select {
		case <-done:
		case <-n.broken:
		case <-time.After(wait):
		}
	}
	n.leaveWell()
	close(n.stop)
	defer n.shipped.close()
	err := n.machine.Close()
	// Raft answers what is left as long as it runs.
	select {
	case <-done:
	case <-n.broken:
	case <-time.After(lastWait):
	}
	if n.link != nil {
		n.link.Sever() // raft waits for the answers of others, and some take their time
	}
	err = errors.Join(err, n.raft.Shutdown().Error())
	n.observers.Wait()
	if n.wire != nil {
		err = errors.Join(err, n.wire.Close())
	}
	return errors.Join(err, n.store.Close())
}
