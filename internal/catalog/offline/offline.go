// Package offline lets a user log in and go live on a node that has no Raft quorum, for example
// because it is cut off from the other nodes. On a venue's board, a Queue also accepts what the
// crew does during an event: streams, talks, broadcasts, replays, restrictions and deletions.
//
// A Store keeps those changes on the disk, applies them on top of the catalog, and commits them when
// quorum returns. Each change records the state on which it was based. A change is ignored once the
// node learns that the rest of the cluster has changed that state, except for what it withdraws.
package offline

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/diskio"
	"shoal/internal/sys/late"
	"shoal/internal/sys/retry"
)

const (
	commitInterval = 500 * time.Millisecond
	// diskTimeout is how long a login or Go live waits for this node's disk before it is kept locally.
	diskTimeout = 3 * time.Second
)

// Store wraps a catalog so that logging in, logging out and pressing Go live also work without
// quorum. It is safe for concurrent use.
type Store struct {
	*catalog.Catalog

	broadcasts *late.Ref[Broadcasts] // may be nil
	calendar   *late.Ref[Calendar]   // may be nil

	queue  *Queue // may be nil
	files  files
	savers [ending + 1]diskio.Saver // for update, by priority
	log    *slog.Logger

	changeMu sync.Mutex // held while pending is replaced
	pending  atomic.Pointer[changes]
	updates  retry.Wakers
}

// Broadcasts knows what the catalog cannot learn without quorum; broadcast.Lives implements it.
type Broadcasts interface {
	// LocalBroadcasts lists the UUIDs of the broadcasts that are open on this node.
	LocalBroadcasts() []string
	// Uncommitted reports whether a broadcast is open, if its start or end is not committed.
	Uncommitted(session string) (open, ok bool)
}

// changes holds the changes made without quorum, as stored in the snapshot. It is immutable once it is
// in Store.pending.
type changes struct {
	Logins   []login   `json:"logins"` // the oldest first
	Releases []release `json:"releases"`
	Batch    batch     `json:"batch"`            // see Queue
	Copies   []batch   `json:"copies,omitempty"` // the queues of the venue's other boards

	updateCount uint64        // number of updates since Open
	preview     state.Command // Batch, as one value for which the node can cache a preview
}

// Open loads the changes that are waiting in the file at path, and in a journal next to it. With an
// empty path they are kept in memory.
func Open(c *catalog.Catalog, path string, log *slog.Logger) *Store {
	s := &Store{Catalog: c, log: log}
	s.pending.Store(s.files.load(path, log))
	return s
}

// Close moves the journal's changes into the snapshot file. Earlier releases read only that file,
// so the changes then survive a rollback of the software.
func (s *Store) Close() {
	if err := s.files.compact(s.pending.Load); err != nil {
		s.log.Warn("failed to compact changes made without quorum", "error", err)
	}
}

// Index is like Catalog.Index, and also grows with each local change.
func (s *Store) Index() uint64 { return s.Catalog.Index() + s.pending.Load().updateCount }

// Pending reports whether any changes are waiting for Commit.
func (s *Store) Pending() bool { return !s.pending.Load().empty() }

// Queues reports whether new streams and their settings are accepted without quorum.
func (s *Store) Queues() bool { return s.queue != nil && s.queue.Enabled() }

func (c *changes) empty() bool { return len(c.Logins)+len(c.Releases) == 0 && !c.hasCommands() }

func (c *changes) hasCommands() bool { return len(c.Batch.Commands)+len(c.Copies) > 0 }

// copyOf returns the copy of another board's queue, or the zero value.
func (c *changes) copyOf(node string) batch {
	for _, b := range c.Copies {
		if b.Node == node {
			return b
		}
	}
	return batch{}
}

// update applies a change and saves it. If the disk fails or has no room for its priority, the change
// lasts until the next restart.
func (s *Store) update(p priority, change func(*changes)) {
	s.publish(change)
	if err := s.savers[p].Save(func() error { return s.save(p) }); err != nil {
		s.log.Warn("failed to save changes made without quorum", "error", err)
	}
}

// save writes the changes to the journal. Until all nodes run Shoal 0.6.0, this node's software can
// be rolled back after a power cut, so save also writes the snapshot file, which earlier releases
// read.
func (s *Store) save(p priority) error {
	err := s.files.save(s.pending.Load, p)
	if err == nil && s.queue != nil && s.queue.Node.Versions().Commands < state.CommandSet060 {
		_ = s.files.compact(s.pending.Load) // if the disk is full, the journal still has them
	}
	return err
}

// publish applies a change in memory.
func (s *Store) publish(change func(*changes)) {
	s.changeMu.Lock()
	defer s.changeMu.Unlock()
	old := s.pending.Load()
	next := &changes{
		Logins:      slices.Clone(old.Logins),
		Releases:    slices.Clone(old.Releases),
		Batch:       old.Batch,
		Copies:      slices.Clone(old.Copies),
		updateCount: old.updateCount + 1,
	}
	change(next)
	next.preview = next.Batch.oldestForm()
	s.pending.Store(next)
	s.updates.Wake()
}

// tryCommit calls commit, which must be idempotent. It reports whether the change must be kept on
// this node instead, because it has no quorum or its disk does not accept writes. The first attempt
// is limited to diskTimeout, so that a stalled disk is noticed soon.
func tryCommit(ctx context.Context, commit func(context.Context) error) (keepLocally bool, err error) {
	attempt, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	err = commit(attempt)
	// timedOut is true if diskTimeout has expired, but the caller's own context has not.
	timedOut := err != nil && attempt.Err() != nil && ctx.Err() == nil
	if timedOut && !cannotCommit(err) {
		err = commit(ctx) // an election or a slow line gets the usual time
	}
	return cannotCommit(err), err
}

func cannotCommit(err error) bool {
	return errors.Is(err, state.ErrNoQuorum) || errors.Is(err, state.ErrDiskFailed)
}

// Cluster reports on this node's connection to the Raft leader.
type Cluster interface {
	// Quorum reports whether this node can commit changes.
	Quorum() bool
	// Consistent waits until reads include every committed change.
	Consistent(context.Context) error
}

// Run calls Commit whenever there are changes and the node has quorum, until ctx ends. It passes
// endPending to Commit. With a queue, it also keeps the queue's local view of the state up to date,
// records the broadcasts that run while the node is isolated, and sends the queue to the venue's
// other nodes.
func (s *Store) Run(ctx context.Context, c Cluster, endPending func(video string) bool) error {
	if s.queue != nil {
		var refreshing sync.WaitGroup
		defer refreshing.Wait()
		refreshing.Go(func() { s.queue.refreshPreviews(ctx) })
	}
	// The cluster may have ended this node's broadcasts while the node was off or cut off. wasAway
	// therefore asks for one Commit, even if no changes are pending.
	wasAway := s.Queues()
	var wake <-chan struct{}
	if s.queue != nil && s.queue.Peers != nil {
		wake = state.Changes(ctx, s.queue)
	}
	// A node that has peers can start to queue changes at any time.
	isBusy := func() bool { return wasAway || s.Pending() || s.Queues() || len(s.queue.Peers()) > 0 }
	for range retry.WhileBusy(ctx, commitInterval, isBusy, wake) {
		if s.queue != nil {
			// Asking for room allocates the journal's reserve, which must exist before the disk
			// fills up.
			s.files.room(0)
		}
		broadcasts := s.broadcasts.Get()
		if s.Queues() && broadcasts != nil && s.queue.Node.Isolated() {
			wasAway = true
			s.queue.setRunning(broadcasts.LocalBroadcasts())
		}
		if s.Queues() {
			s.queue.sendCopies(ctx)
		}
		needsCommit := s.Pending() || wasAway
		if !needsCommit || !c.Quorum() {
			continue
		}
		err := s.catchUpAndCommit(ctx, c, endPending)
		if err == nil {
			wasAway = false
		} else if !state.IsTemporary(err) && ctx.Err() == nil {
			s.log.Warn("failed to commit changes made without quorum; retrying", "error", err)
		}
	}
	return nil
}

// catchUpAndCommit waits until the catalog has caught up with the leader, and then calls Commit.
func (s *Store) catchUpAndCommit(ctx context.Context, c Cluster, endPending func(video string) bool) error {
	if err := c.Consistent(ctx); err != nil {
		return err
	}
	return s.Commit(ctx, endPending)
}

// Commit proposes the pending changes that are still valid and drops the others. The catalog must
// have caught up with the leader. The endPending function reports whether a stream has a broadcast
// that has ended on this node but is still open in the catalog. Commit skips such a stream for now,
// because closing that broadcast returns the stream to rehearsal and would undo the Go live.
func (s *Store) Commit(ctx context.Context, endPending func(video string) bool) error {
	if s.queue != nil {
		if err := s.queue.settle(ctx); err != nil {
			return err
		}
	}
	pending := s.pending.Load()
	for _, l := range pending.Logins {
		if err := s.commitLogin(ctx, l); err != nil {
			return fmt.Errorf("commit login: %w", err)
		}
		s.update(ending, func(c *changes) {
			c.Logins = slices.DeleteFunc(c.Logins, func(current login) bool { return current == l })
		})
	}
	for _, r := range pending.Releases {
		if endPending(r.Video) {
			continue
		}
		if err := s.commitRelease(ctx, r); err != nil {
			return fmt.Errorf("commit Go live: %w", err)
		}
		s.update(ending, func(c *changes) { c.Releases = slices.DeleteFunc(c.Releases, r.equal) })
	}
	return nil
}

// credential identifies a user's password and role. Changing either ends the user's sessions.
type credential struct {
	User   int64  `json:"user"`
	Digest string `json:"digest"`
}

// credentialOf returns a user and their current credential. It returns catalog.ErrNotFound or
// catalog.ErrBlocked for a user who cannot log in.
func (s *Store) credentialOf(ctx context.Context, id int64) (credential, catalog.User, error) {
	u, err := s.User(ctx, id)
	if err != nil {
		return credential{}, u, err
	}
	// Read the user again by name, because only that query returns the password's hash.
	u, hash, err := s.UserByName(ctx, u.Name)
	if err == nil && u.Blocked {
		err = catalog.ErrBlocked
	}
	return credential{User: id, Digest: digest(fmt.Sprintf("%d %s", u.Role, hash))}, u, err
}

// verify returns the user who holds a credential, or catalog.ErrNotFound if the credential is no
// longer valid.
func (s *Store) verify(ctx context.Context, c credential) (catalog.User, error) {
	current, u, err := s.credentialOf(ctx, c.User)
	hasChanged := err == nil && current != c
	if state.IsRefusal(err) || hasChanged {
		err = catalog.ErrNotFound
	}
	return u, err
}
