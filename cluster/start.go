package cluster

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// start starts Raft on the open stores. The configure function lets tests change Raft's settings.
func (n *Node) start(configure func(*raft.Config)) (err error) {
	snapshots := snapshotStore{n}
	// Finish installing a snapshot from another node, if a crash interrupted that.
	if err := snapshots.resumeInstall(); err != nil {
		return err
	}
	// There are no results to deliver yet. This only tells awaitApplied how far the database is.
	n.pending.deliver(n.machine.Applied(), nil, nil)
	// A running single node may postpone writing its term and vote until its next log entry.
	log := &guardedLog{Store: n.store, n: n, canDefer: func() bool { return n.started.Load() && n.isOnlyMember() }}
	// A node that has lost its log "abstains": it takes no part in elections until the leader has
	// refilled the log, which is called a resync. The filter rejects requests for its vote.
	n.filter.active.Store(n.abstains())
	var transport raft.Transport
	if n.link == nil {
		// A standalone node has no network. Connect an in-memory transport to itself, so that campaign
		// can send a request to this node's own Raft instance.
		address, memory := raft.NewInmemTransport(raft.ServerAddress(n.id))
		memory.Connect(address, memory)
		transport = memory
	} else {
		n.link.Restore() // a previous Node may have severed it
		n.transport = newRaftTransport(n.link.RaftLayer(), n.pacer, &n.filter, n.log)
		transport = n.transport
		defer func() {
			if err != nil {
				err = errors.Join(err, n.transport.Close())
			}
		}()
	}
	c := n.raftConfig()
	configure(c)
	// An abstaining node must not start elections either, so it gets endless timeouts. startResync
	// restores the normal settings once the leader has refilled the log.
	normal := raft.ReloadableConfig{
		TrailingLogs: c.TrailingLogs, SnapshotInterval: c.SnapshotInterval, SnapshotThreshold: c.SnapshotThreshold,
		HeartbeatTimeout: c.HeartbeatTimeout, ElectionTimeout: c.ElectionTimeout,
	}
	if n.abstains() {
		c.HeartbeatTimeout, c.ElectionTimeout = abstainTimeout, abstainTimeout
	}
	machine := &watchedFSM{n.machine, n.watchdog, n.pending, snapshots}
	switch {
	case n.promote:
		if err := n.promoteAlone(c, machine, log, snapshots, transport); err != nil {
			return err
		}
	// Make sure that the log is initialized. A node that has joined a cluster, or that waits for the
	// leader to refill its log, must not create a cluster of its own, and skips this step.
	case !n.joined && !n.abstains():
		if err := n.bootstrap(c, log, snapshots, transport); err != nil {
			return err
		}
	}
	if n.raft, err = startRaft(c, machine, log, snapshots, transport); err != nil {
		return err
	}
	return n.finishStart(transport, normal)
}

// finishStart checks the membership once Raft is running, and starts the work that depends on Raft.
// normal holds the settings to restore after a resync.
func (n *Node) finishStart(transport raft.Transport, normal raft.ReloadableConfig) error {
	n.started.Store(true)
	servers := n.servers()
	isMember := slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == n.id })
	// No other node can have removed a standalone node, so a log that lists only other nodes must come
	// from another data directory.
	if n.link == nil && len(servers) > 0 && !isMember {
		mismatch := identityError(n.path(identityFile), fmt.Errorf("the Raft log does not belong to node %s", n.id))
		return errors.Join(mismatch, n.raft.Shutdown().Error())
	}
	if err := n.recordMembers(membership{Index: n.raft.LastIndex(), Servers: servers}); err != nil {
		n.log.Warn("failed to record the cluster's members", "error", err)
	}
	if n.record.Load().Resync != nil {
		n.startResync(normal)
	}
	n.wasMember.Store(len(servers) > 0)
	n.checkMembership()
	n.observe()
	if n.link != nil {
		n.link.Handle(serviceName, n.serve)
	}
	if n.isOnlyVoter() {
		campaign(transport, raft.ServerID(n.id))
	}
	return nil
}

// promoteAlone carries out a forced promotion: it makes this node the only voter without a quorum. It
// also increases the cluster's generation number, so that this node and its old peers reject each other.
func (n *Node) promoteAlone(c *raft.Config, machine raft.FSM, log *guardedLog, s snapshotStore, t raft.Transport) error {
	single := raft.Configuration{Servers: singleVoter(n.id)}
	switch hasState, err := raft.HasExistingState(log, log, s); {
	case err != nil:
		return fmt.Errorf("promote node to sole voter: %w", err)
	case !hasState:
		return errors.New("promote node to sole voter: it has not received any cluster state yet. " +
			"Promote another node, or restore a backup")
	}
	// Store the generation first. After a crash here, the old peers reject the node and the
	// promotion is repeated.
	n.generation++
	if err := n.updateRecord(func(r *identityRecord) { r.Generation = n.generation }); err != nil {
		return err
	}
	if err := raft.RecoverCluster(c, machine, log, log, s, t, single); err != nil {
		return fmt.Errorf("promote node to sole voter: %w", err)
	}
	n.log.Warn("node promoted to sole voter of a new cluster generation; all other nodes must rejoin", "generation", n.generation)
	return nil
}

// servers returns Raft's current configuration, or the last known one while the log is refilled.
func (n *Node) servers() []raft.Server {
	if n.abstains() {
		return n.record.Load().Members.Servers
	}
	f := n.raft.GetConfiguration()
	if f.Error() != nil {
		return nil
	}
	return f.Configuration().Servers
}

// isOnlyMember reports whether this node is the only member.
func (n *Node) isOnlyMember() bool {
	all := n.servers()
	return len(all) == 1 && string(all[0].ID) == n.id
}

// isOnlyVoter reports whether this node is the only voter.
func (n *Node) isOnlyVoter() bool { return isOnlyVoter(n.servers(), n.id) }

func isOnlyVoter(servers []raft.Server, id string) bool {
	only := false
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		if string(s.ID) != id {
			return false
		}
		only = true
	}
	return only
}

// leadsOtherVoters reports whether this node is the leader and another voter could take over.
func (n *Node) leadsOtherVoters() bool {
	return n.link != nil && n.started.Load() && n.raft.State() == raft.Leader && !n.isOnlyVoter()
}

// raftConfig returns Raft's configuration. The timeouts matter only if there are peers. A single
// node elects itself without waiting (see campaign), although it still wakes up once per leader
// lease.
//
// RestoreCommittedLogs must stay off. With it, raft 1.8.0 looks for its configuration only after
// the restored entries and does not find it, so the node never leads again. It also puts those
// entries into a queue of 8,192 that has no reader yet.
func (n *Node) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(n.id)
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = time.Second, time.Second, time.Second
	if n.link != nil {
		t := timeouts[n.timing]
		c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = t.heartbeat, t.heartbeat, t.lease
	}
	c.BatchApplyCh = true
	// Check about once a minute whether 1,024 new entries call for a snapshot. Keep 4,096 entries
	// after a snapshot, so that a lagging follower can catch up without a copy of the database.
	c.TrailingLogs, c.SnapshotThreshold, c.SnapshotInterval = 4096, 1024, time.Minute
	c.NoSnapshotRestoreOnStart = true // diagnose has checked the database against the snapshot
	c.NoLegacyTelemetry = true
	c.Logger = raftLogger(n.log)
	return c
}

// bootstrap initializes an empty log as a single-node cluster.
func (n *Node) bootstrap(c *raft.Config, log *guardedLog, s snapshotStore, t raft.Transport) error {
	single := raft.Configuration{Servers: singleVoter(n.id)}
	err := raft.BootstrapCluster(c, log, log, s, t, single)
	if errors.Is(err, raft.ErrCantBootstrap) {
		// The log has been initialized before, which is the normal case after the first start.
		err = nil
		last, lastErr := log.LastIndex()
		snapshots, listErr := s.List()
		if err := errors.Join(lastErr, listErr); err != nil {
			return err
		}
		// Raft stores the term before the first entry. If a crash came in between, Raft considers the
		// log initialized although it is empty, so write that entry here.
		if last == 0 && len(snapshots) == 0 {
			err = log.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(single)})
		}
	}
	if err != nil {
		return fmt.Errorf("bootstrap cluster: %w", err)
	}
	return nil
}

// campaign makes the only voter elect itself at once, by simulating a leadership transfer.
func campaign(t raft.Transport, id raft.ServerID) {
	// If Raft has already started an election by itself, that election succeeds and the error is
	// harmless.
	_ = t.TimeoutNow(id, t.LocalAddr(), &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id),
	}}, new(raft.TimeoutNowResponse))
}
