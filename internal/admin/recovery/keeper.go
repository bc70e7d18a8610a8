package recovery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"shoal/internal/admin/recovery/restrictions"
	"shoal/internal/sys/retry"
)

// A "withdrawal" is a change that takes content or access away, such as making a video private.
// Restoring an older backup would undo it. So the node stores a small "list of restrictions" with
// its withdrawals beside the backups, and a restore applies that list.
//
// Each location (the recordings disk and the S3 bucket) has a keeper. It "scans" the state for
// restrictions, and then "rests" to limit the load. A withdrawal that waits for the list to be
// stored sends a request, which ends the rest.

const (
	// keeperInterval is a multiple of retry.Grid, so that it adds no wake-ups.
	keeperInterval = time.Second
	// After a scan, a keeper rests this many times as long as the scan took, up to maxRest. That
	// limits the load of a large catalog that changes constantly.
	restFactor = 50
	maxRest    = time.Minute
	// maxRequests is how many withdrawals can share one update.
	maxRequests = 64
)

// keeper keeps a current list of the node's restrictions in one location. A backup is too large to be
// made after every change.
type keeper struct {
	store    *Store
	src      Source
	location location
	// needed is set once there may be a backup for the list to correct.
	needed  atomic.Bool
	running atomic.Bool
	lastErr atomic.Pointer[error]
	// requests cuts a rest short. The keeper closes each channel after its next update.
	requests chan chan struct{}

	found    finding // by catchUp
	caughtUp bool    // catchUp has no more lists to apply
	scanned  uint64  // index of the state that the stored list describes
	checksum uint64  // of that state's restrictions; 0 if unknown
	// expectsChange is set while a request waits. Normally update first computes the checksum, to see
	// whether anything has changed. Now it saves at once, so that the state is not scanned twice.
	expectsChange bool
}

// run updates the list at each tick outside a rest, and at once on request, until ctx ends.
func (k *keeper) run(ctx context.Context) {
	if backups, _ := k.store.listIn(ctx, k.location, backupSuffix); len(backups) > 0 {
		k.needed.Store(true)
	}
	if lists, _ := k.store.listIn(ctx, k.location, restrictionsSuffix); slices.ContainsFunc(lists, k.isOwn) {
		// An earlier run kept a list, so a backup may exist elsewhere, such as a downloaded one.
		k.needed.Store(true)
	}
	k.running.Store(true)
	defer k.running.Store(false)
	backoff := retry.Backoff{Min: keeperInterval, Max: checkInterval}
	var restUntil time.Time
	for tick := retry.NewTicker(keeperInterval); ; {
		var waiting []chan struct{}
		select {
		case <-ctx.Done():
			return
		case <-tick.Next():
			if time.Now().Before(restUntil) {
				continue
			}
		case done := <-k.requests:
			waiting = append(waiting, done)
		}
		for len(k.requests) > 0 {
			waiting = append(waiting, <-k.requests)
		}
		k.expectsChange = len(waiting) > 0
		restUntil = time.Now().Add(k.synchronize(ctx, &backoff))
		for _, done := range waiting {
			close(done)
		}
	}
}

// retryNow ends the rest after a failure, without waiting for the outcome.
func (k *keeper) retryNow() {
	if k.lastErr.Load() == nil {
		return
	}
	select {
	case k.requests <- make(chan struct{}):
	default: // other requests have ended the rest
	}
}

// synchronize applies the other nodes' lists and stores this node's. It returns how long to rest.
func (k *keeper) synchronize(ctx context.Context, backoff *retry.Backoff) time.Duration {
	catchUpErr := k.catchUp(ctx)
	rest, err := k.update(ctx)
	err = errors.Join(catchUpErr, err)
	if err == nil || ctx.Err() != nil {
		k.lastErr.Store(nil)
		backoff.Reset()
		return rest
	}
	err = fmt.Errorf("privacy settings on the %s: %w", k.location, err)
	k.store.log.Warn("failed to synchronize restrictions", "error", err)
	k.lastErr.Store(new(err))
	return max(rest, backoff.Next())
}

// isNeeded reports whether the location needs a list. It does once there may be a backup to
// correct. The disk of a node that works offline always does, because only that node knows what was
// withdrawn there without quorum.
func (k *keeper) isNeeded() bool {
	_, onDisk := k.location.(diskLocation)
	return k.needed.Load() || onDisk && k.src.WorksOffline != nil && k.src.WorksOffline()
}

func (k *keeper) isOwn(list entry) bool { return list.node == k.src.Node }

// isDiskAway reports whether the location is a missing or failed disk, which has its own alert.
func (k *keeper) isDiskAway() bool {
	_, onDisk := k.location.(diskLocation)
	return onDisk && k.src.DiskErr() != nil
}

// update stores the list if it has changed, and returns how long to rest.
func (k *keeper) update(ctx context.Context) (rest time.Duration, err error) {
	index := k.src.State.Reader.Index()
	// There is nothing to do if no list is needed, if the state has not changed since the last
	// scan, or if the disk is unavailable.
	if !k.isNeeded() || index == k.scanned || k.isDiskAway() {
		return 0, nil
	}
	start := time.Now()
	var checksum uint64
	if !k.expectsChange {
		checksum, err = k.src.State.Checksum(ctx)
	}
	rest = min(restFactor*time.Since(start), maxRest) // only the checksum's scan counts
	if err == nil && (k.expectsChange || checksum != k.checksum) {
		k.checksum = 0 // unknown until the save has succeeded
		err = k.save(ctx)
	}
	// If the state has changed meanwhile, the list may describe a later state than the one at index.
	// Leave scanned as it is then, so that the next update scans again.
	if err == nil && k.src.State.Reader.Index() == index {
		k.scanned, k.checksum = index, checksum
	}
	return rest, err
}

// save replaces the node's stored list unless it is current.
func (k *keeper) save(ctx context.Context) error {
	all, err := k.store.listIn(ctx, k.location, restrictionsSuffix)
	if err != nil {
		return err
	}
	var own []entry
	var previous [][]byte
	var readErr error
	for _, e := range all {
		if !k.isOwn(e) {
			continue
		}
		content, err := readAll(ctx, e)
		if err != nil {
			readErr = err
			continue
		}
		own = append(own, e)
		previous = append(previous, content)
	}
	// An unreadable list does not hold back new restrictions. It stays for the next attempt.
	return errors.Join(k.replace(ctx, own, previous), readErr)
}

// replace stores a new list, and removes this node's earlier lists, own. It builds the list from
// the state and from previous, which holds the contents of own. It does nothing if the only earlier
// list is already current. On the disk, it also reserves space for the next list.
func (k *keeper) replace(ctx context.Context, own []entry, previous [][]byte) error {
	var list bytes.Buffer
	if err := k.src.State.Write(ctx, &list, previous...); err != nil {
		return err
	}
	if len(previous) == 1 && bytes.Equal(previous[0], list.Bytes()) {
		return nil
	}
	known, err := k.src.readLineage(ctx)
	if err != nil {
		return err
	}
	e := entry{
		sequence: known.branch(k.src.Generation), // for a list, this ID tells which restore it follows
		made:     time.Now(),
		node:     k.src.Node,
		index:    k.src.Index(), // read after the scan, so that the list never seems older than it is
		suffix:   restrictionsSuffix,
	}
	if err := k.location.putBytes(ctx, e, list.Bytes()); err != nil {
		return err
	}
	for _, old := range own {
		// The new list has overwritten an old one with the same name.
		if old.name() == e.name() {
			continue
		}
		if err := k.location.remove(ctx, old); err != nil {
			k.store.log.Warn("failed to remove old restrictions", "name", old.name(), "error", err)
		}
	}
	if disk, ok := k.location.(diskLocation); ok {
		disk.reserve(list.Len())
	}
	return nil
}

func readAll(ctx context.Context, e entry) ([]byte, error) {
	r, err := e.location.open(ctx, e)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(io.LimitReader(r, restrictions.MaxListSize))
}
