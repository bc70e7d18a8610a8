package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"shoal/internal/admin/recovery/restrictions"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/damage"
)

// Restoring a backup, forcing a promotion or joining a cluster can replace a node's state with one
// that lacks recent changes, which could make a private video public again or revive a revoked key.
// To prevent that, each node stores a "list of restrictions" (withdrawn content and revoked access)
// in each "location": the recordings disk and the S3 bucket.
//
// When the state is replaced, MarkBehind leaves a "marker" file for each location. At the next
// start, that location's keeper applies the lists that the state has missed, and removes the
// marker. The "lineage" is the part of the state that records which lists it already includes.

// Position is a point in a site's history. A restore or a forced promotion starts a new generation.
type Position struct {
	Generation uint64 `json:"generation"`
	Index      uint64 `json:"index"`
	Promoted   bool   `json:"promoted,omitempty"` // a forced promotion continues from here
	// Joined means that the node has joined a cluster, so the state is not its own and has no position.
	Joined bool `json:"joined,omitempty"`
}

// readPosition reads a marker file. A damaged one gives the zero Position, so that every stored
// list of restrictions counts as newer than the state, and is applied.
func readPosition(marker string) (p Position, err error) {
	content, err := os.ReadFile(marker)
	_ = json.Unmarshal(content, &p)
	return p, err
}

// markerPath returns the path of a location's marker file. The file holds the state's Position, and
// exists until the location's newer lists of restrictions have been applied.
func markerPath(dataDir string, l location) string {
	return filepath.Join(dataDir, "cluster", "behind-"+l.String()+".json")
}

// MarkBehind records that the state in a data directory may lack the changes after p, so that
// Scheduler.CatchUp looks for them. An existing marker is kept, because the changes after its
// position have not been applied yet. Only the marker of a join is replaced, as it has no position.
func MarkBehind(dataDir string, p Position) error {
	content, err := json.Marshal(p)
	if err != nil {
		return err
	}
	// Empty locations suffice, because a marker's path depends only on the kind of location.
	locations := []location{diskLocation(""), bucketLocation{}}
	if p.Joined {
		// Mark only the disk. The cluster that the node joins has the bucket anyway.
		locations = locations[:1]
	}
	for _, l := range locations {
		marker := markerPath(dataDir, l)
		earlier, err := readPosition(marker)
		if errors.Is(err, fs.ErrNotExist) || earlier.Joined {
			err = atomicfile.Write(marker, content, 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// CatchUp applies the stored restrictions that a restored, promoted or joined state has missed. It must be
// called before the node serves requests. KeepRestrictions retries and reports any failure.
//
// CatchUp reports whether the state now has all withdrawals. It has if a list was found, and none may be missing.
func (s *Scheduler) CatchUp(ctx context.Context) (knowsWithdrawals bool) {
	found := noList
	for _, k := range s.keepers {
		_ = k.catchUp(ctx)
		if !k.caughtUp {
			k.found = unreadableList
		}
		found = max(found, k.found)
	}
	return found == intactList
}

// finding is what a location has of the withdrawals that a state has missed. The highest value decides.
type finding int

const (
	noList finding = iota
	intactList
	unreadableList // damaged, or out of reach
)

// catchUp applies the location's lists of restrictions that the state has missed, if a marker file
// says that it may have missed any.
func (k *keeper) catchUp(ctx context.Context) error {
	if k.caughtUp {
		return nil
	}
	position, err := readPosition(markerPath(k.store.target.Data, k.location))
	if errors.Is(err, fs.ErrNotExist) {
		k.caughtUp = true
		return nil
	} else if err != nil {
		return err
	}
	included, err := k.src.readLineage(ctx)
	// At the first start after a restore or promotion, the new generation has no branch ID yet. That
	// ID marks the lists written from now on. Create it, and record the position from which the
	// generation continues. A join begins no new generation.
	if err == nil && included.Branches[k.src.Generation] == 0 && !position.Joined {
		err = k.src.beginBranch(ctx, position)
	}
	if err != nil {
		return err
	}
	// The recordings disk is missing or has failed. caughtUp stays false, so a later call tries
	// again.
	if k.isDiskAway() {
		return nil
	}
	err = k.applyMissed(ctx, included, position)
	k.caughtUp = err == nil
	return err
}

// applyMissed applies the other nodes' lists that the state does not include yet. If all succeed,
// it records them in the lineage and removes the location's marker.
func (k *keeper) applyMissed(ctx context.Context, included lineage, position Position) error {
	lists, err := k.otherLists(ctx, position)
	if err != nil {
		return err
	}
	if _, onDisk := k.location.(diskLocation); onDisk && len(lists) == 0 {
		// Keep the marker, because the old disk with the lists may be mounted before a later start.
		return nil
	}
	for _, e := range lists {
		if !included.hasApplied(e) {
			hasCommitted := included.hasCommitted(e, position, k.src.Generation)
			err = errors.Join(err, k.applyList(ctx, e, position, hasCommitted))
		}
	}
	if err != nil {
		return err
	}
	if err := k.src.addToLineage(ctx, lists); err != nil {
		return err
	}
	marker := markerPath(k.store.target.Data, k.location)
	return errors.Join(os.Remove(marker), atomicfile.Sync(filepath.Dir(marker)))
}

// otherLists returns the lists of other nodes, which include this machine's earlier identities.
func (k *keeper) otherLists(ctx context.Context, position Position) (lists []entry, err error) {
	locations := []location{k.location}
	// A join may have moved the node's recordings, and the lists among them, into a directory for
	// discarded data. Search those directories too.
	if position.Joined {
		data := k.store.target.Data
		dirs, _ := fs.Glob(os.DirFS(data), path.Join(damage.DiscardedDirPrefix+"*", k.store.target.Recordings, diskDir))
		for _, dir := range dirs {
			locations = append(locations, diskLocation(filepath.Join(data, dir)))
		}
	}
	for _, l := range locations {
		found, err := k.store.listIn(ctx, l, restrictionsSuffix)
		if err != nil {
			return nil, err
		}
		lists = append(lists, found...)
	}
	return slices.DeleteFunc(lists, k.isOwn), nil
}

// applyList applies a list of restrictions. hasCommitted means that the state already includes all
// that the list's node had committed. The list is then skipped, unless its first line says that it
// also has changes that were queued without quorum.
func (k *keeper) applyList(ctx context.Context, e entry, position Position, hasCommitted bool) error {
	content, err := readAll(ctx, e)
	if err != nil {
		return err
	}
	var list []restrictions.Restriction
	err = restrictions.Read(content, func(r restrictions.Restriction) { list = append(list, r) })
	if err != nil {
		k.store.log.Error("ignoring damaged restrictions; check who can see your videos", "name", e.name(), "error", err)
		k.found = unreadableList
		return nil
	}
	target := k.src.State
	isOfSite, err := target.IsOfSite(ctx, list)
	if !isOfSite {
		return err
	}
	if !list[0].Unreviewed {
		k.found = max(k.found, intactList)
	}
	if hasCommitted && !list[0].Queued {
		return nil
	}
	if position.Joined {
		target.Withdrawals = target.Withdrawals.AfterJoin()
	}
	// After a promotion or a join, do not let a list block or demote administrators. The list may
	// come from a stolen node, and a thief must not be able to lock the owner out.
	target.KeepAdmins = position.Promoted || position.Joined
	return k.src.keepingLogin(ctx, func() error { return target.Apply(ctx, list) })
}
