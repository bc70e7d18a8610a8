package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"shoal/cluster/fsm"
	"shoal/cluster/logstore"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/ballast"
	"shoal/internal/sys/damage"
)

// This file repairs a node's Raft log (log.db) or database (state.db) at startup. Either file can be
// rebuilt from the other. A member of a larger cluster can also discard the files and receive them
// again from the leader, which is called a resync. Until the resync has ended, a node that lost its
// log "abstains" (does not vote), and a database that lost changes is "stale". A forced promotion
// (n.promote) makes this node the only voter. New files are built in a scratch file.

// errUnrepairable means that a repair would lose changes. No file has been changed.
var errUnrepairable = errors.New("it cannot be repaired without losing changes")

// repair repairs the damage in d, or prepares its repair by the cluster (see resync). It returns a
// *damage.Error if neither is possible. A repair that is interrupted starts again at the next Open.
func (n *Node) repair(d diagnosis) error {
	// An abstaining node's log is incomplete until the leader has refilled it. After a forced
	// promotion no leader ever will, so treat the log as damaged and rebuild it from the database.
	if n.promote && n.abstains() && d.logErr == nil {
		d.logErr = fmt.Errorf("%w: %s has not been restored from the cluster", logstore.ErrDamaged, n.path(logFile))
	}
	if d.logErr == nil && d.dbErr == nil && !d.db.WALDamaged {
		return nil
	}
	cause := errors.Join(d.logErr, d.dbErr)
	n.log.Warn("state files are damaged; attempting a repair", "error", cause, "wal_damaged", d.db.WALDamaged)
	r := &repairer{Node: n, diagnosis: d, report: damage.Repair{Part: damage.Database, File: filepath.Join(dirName, stateName)}}
	if d.logErr != nil && d.dbErr == nil {
		r.report.Part, r.report.File = damage.Log, filepath.Join(dirName, logFile)
	}
	r.salvage()
	// Make room for the repair. The ballast is a file that only reserves disk space. adjustBallast
	// shrinks that file when less than half of wantFree is free, so wantFree is twice what the repair
	// needs.
	wantFree := int64(2 * ballast.FullSize)
	if info, err := os.Stat(n.path(stateName)); err == nil {
		wantFree += 4 * info.Size() // twice the size of a new database and its WAL
	}
	n.adjustBallast(wantFree)
	repairErr := r.explain(cause, r.run())
	if err := errors.Join(repairErr, r.removeDatabase(scratchName)); err != nil {
		return err
	}
	// If the node still has to catch up with the cluster, resync records the repair when it is
	// done.
	if n.record.Load().Resync == nil {
		n.recordRepair(r.report)
	}
	return nil
}

// explain converts err, the failure of a repair, to a *damage.Error if a restart alone would not
// help. cause is the damage that was to be repaired.
//
// SQLite's errors do not always reveal a full disk, so explain also checks the free space. It must
// therefore be called before the scratch file is deleted, which would free space.
func (r *repairer) explain(cause, err error) error {
	if err == nil {
		return nil
	}
	e := &damage.Error{Part: r.report.Part, File: filepath.Join(r.dataDir(), r.report.File), Member: r.hasPeers()}
	isPermanent := errors.Is(err, errUnrepairable) || isFileDamage(err)
	advice := "Restore a backup; if the disk is failing, replace it first"
	const minFreeBytes, noExtraSpace = 1 << 20, 0
	switch {
	// An unexplained error is attributed to a full disk if less than minFreeBytes is free.
	case logstore.IsFull(err), !isPermanent && errors.Is(r.requireSpace(minFreeBytes, noExtraSpace), ErrDiskFull):
		e.DiskFull, advice = true, "The repair needs more disk space. Free up space in "+r.dataDir()+" and restart the node"
	case !isPermanent:
		return fmt.Errorf("repair %s: %w", r.report.File, err)
	case e.Member: // the cluster has other nodes
		advice = "Other nodes have the data, so do not restore a backup. "
		if isOnlyVoter(r.members.Servers, r.id) {
			advice += `This node was the only voter, so first run "shoal cluster promote --force" on a standby. `
		}
		advice += "Remove this node from the cluster, empty its data directory except for the recordings, and rejoin the cluster"
	}
	e.Err = fmt.Errorf("%w. %s", errors.Join(cause, err), advice)
	return e
}

func (n *Node) dataDir() string { return filepath.Dir(n.dir) }

func (n *Node) recordRepair(r damage.Repair) {
	if err := damage.Record(n.dataDir(), r); err != nil {
		n.log.Warn("failed to record a repair", "file", r.File, "error", err)
	}
}

// repairer holds the state of one repair.
type repairer struct {
	*Node
	diagnosis
	salvaged logstore.Salvaged
	members  membership // the latest that is known
	term     uint64     // the highest that is known
	report   damage.Repair
	diskFull bool
	closers  sync.WaitGroup // see openForReplay
}

// salvage reads what is left of the log.
func (r *repairer) salvage() {
	// To save memory, Salvage omits the data of the commands up to this index: by default, of all.
	skipUpTo := ^uint64(0)
	if r.logErr != nil && r.dbErr == nil { // only rebuildLog needs the commands
		skipUpTo = r.db.Applied
	}
	r.salvaged, r.members = logstore.Salvage(r.path(logFile), skipUpTo), r.record.Load().Members
	// Prefer a newer configuration from the log to the one in node.json, because earlier releases
	// change the membership without updating node.json.
	consider := func(index uint64, c raft.Configuration) {
		if index >= r.members.Index {
			r.members = membership{Index: index, Servers: c.Servers}
		}
	}
	for _, l := range r.salvaged.Entries {
		r.term = l.Term
		if l.Type == raft.LogConfiguration {
			consider(l.Index, raft.DecodeConfiguration(l.Data))
		}
	}
	for _, raw := range r.salvaged.Values[string(snapshotKey)] {
		var snap storedSnapshot
		if json.Unmarshal(raw, &snap) == nil {
			consider(snap.Meta.Index, snap.Meta.Configuration)
			// A snapshot names the last command that the database had synced to disk, so the log must
			// have reached at least that command.
			durable, _ := fsm.ReferenceIndex(snap.Reference)
			r.term, r.salvaged.LastCommand = max(r.term, snap.Meta.Term), max(r.salvaged.LastCommand, durable)
		}
	}
}

// hasPeers reports whether the cluster has other nodes. If no list of members has survived, a node
// that joined a cluster is assumed to have peers.
func (r *repairer) hasPeers() bool {
	if len(r.members.Servers) == 0 {
		return r.joined
	}
	return slices.ContainsFunc(r.members.Servers, func(s raft.Server) bool { return string(s.ID) != r.id })
}

// decidesAlone reports whether this node is the only voter or is being promoted to that. Every
// entry in its log then is, or will be, committed.
func (r *repairer) decidesAlone() bool { return r.promote || isOnlyVoter(r.members.Servers, r.id) }

// run tries the possible repairs, starting with the one that discards the least.
func (r *repairer) run() error {
	canResync := !r.decidesAlone() && r.hasPeers() && r.link != nil
	logIsIntact, dbIsIntact := r.logErr == nil, r.dbErr == nil
	err := errUnrepairable
	switch {
	case logIsIntact && dbIsIntact: // only the database's write-ahead log (WAL) is damaged
		return r.dropWAL()
	case logIsIntact:
		err = r.rebuildDatabase()
	case dbIsIntact && (canResync || r.decidesAlone()):
		err = r.repairLog()
	}
	if errors.Is(err, errUnrepairable) && canResync {
		return r.discard()
	}
	return err
}

// repairLog repairs the log while the database is intact. It first tries to replace a damaged bbolt
// meta page. If that is not enough and no leader can refill the log, it rebuilds the log from the
// database.
func (r *repairer) repairLog() error {
	// The repair is reported as unverified if the log's last write may be lost, and neither the
	// database nor a leader is sure to have it.
	mayLoseWrite := r.salvaged.MayHideWrite || !r.salvaged.TailKnown
	r.report.Unverified = r.decidesAlone() && r.databaseMayLag() && mayLoseWrite
	err := r.useOtherMeta()
	if errors.Is(err, errUnrepairable) && r.decidesAlone() {
		return r.rebuildLog()
	}
	return err
}

// begin must be called before the named files are replaced. It preserves the damaged files (see
// damage.Keep). If the node depends on a leader, begin also records two restrictions in node.json,
// which last until the node has caught up: a node that replaces its log must not vote (Abstain),
// and a database that has lost changes must not be served without quorum (Stale).
func (r *repairer) begin(source damage.Source, names ...string) error {
	var paths []string
	for _, name := range names {
		paths = append(paths, r.path(name))
	}
	r.report.Source, r.report.Kept = source, damage.Keep(r.dataDir(), paths...)
	if r.decidesAlone() || !r.hasPeers() {
		return nil
	}
	// The database is stale if an earlier repair left it so, or if it is empty, has lost commits from
	// its WAL, or is damaged.
	stale := r.isStale() || r.db.Applied == 0 || r.db.WALDamaged
	if r.dbErr != nil {
		stale = true
	}
	next := &resyncState{Abstain: r.abstains() || slices.Contains(names, logFile), Stale: stale, Repair: r.report}
	return r.updateRecord(func(record *identityRecord) { record.Members, record.Resync = r.members, next })
}

// dropWAL moves the intact start of the WAL into the database. Raft then replays the rest.
func (r *repairer) dropWAL() error {
	r.report.File += walSuffix
	if err := r.begin(damage.FromLog, stateName+walSuffix); err != nil {
		return err
	}
	m, err := r.openMachine(stateName)
	if err != nil {
		return err
	}
	return m.Close()
}

// discard removes the log, and the database if it is damaged, so that the leader sends them again.
func (r *repairer) discard() error {
	names := []string{logFile}
	if r.dbErr != nil {
		names = append(names, stateName+walSuffix, stateName)
	}
	if err := errors.Join(r.closeLog(), r.begin(damage.FromCluster, names...)); err != nil {
		return err
	}
	return r.remove(names...)
}

// remove durably removes files from the cluster directory, if they exist.
func (r *repairer) remove(names ...string) error {
	for _, name := range names {
		if err := os.RemoveAll(r.path(name)); err != nil {
			return err
		}
	}
	return atomicfile.Sync(r.dir)
}

func (r *repairer) removeDatabase(name string) error {
	return r.remove(name+walSuffix, name+"-shm", name+"-journal", name)
}

// install replaces a file with the scratch file.
func (r *repairer) install(name string) error {
	if err := os.Rename(r.path(scratchName), r.path(name)); err != nil {
		return err
	}
	return atomicfile.Sync(r.dir)
}
