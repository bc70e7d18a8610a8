package replica

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
)

// This file finds out which recordings would be lost if a "holder" went away. A holder is a node or
// the S3 bucket. What it has is known from two sources: a "registered" replica is a record in the
// replicated state, and a "reported" one is in the inventory of its disk that a node has just sent.
// The bucket sends no inventory.

// OnlyCopy is a recording that would be lost, or become shorter, without one of its holders.
type OnlyCopy struct {
	Session string
	Bytes   int64
	// Copied is how many of those bytes another holder has, including an unfinished transfer.
	Copied int64
	// Growing is set if the holder is still recording the broadcast.
	Growing bool
	// Seen is set if the holder has listed the files. Otherwise the holder or its disk is away.
	Seen bool
}

// OnlyCopies lists the recordings that would be lost without a holder, which is a node or
// ArchiveNodeID. Whatever gives up a holder must ask here first.
//
// Another copy counts only if it has all of the holder's media, and is in the bucket or on a
// reachable node that is not draining. A node that cannot list its files is assumed to have every
// recording that lacks such a copy, because it may have been unable to register its replica.
func (m *Manager) OnlyCopies(ctx context.Context, holder string) ([]OnlyCopy, error) {
	c, err := m.newComparison(ctx, holder)
	if err != nil {
		return nil, err
	}
	if c == nil {
		return nil, nil
	}
	var all []OnlyCopy
	growing := c.growing()
	err = m.eachRecording(ctx, func(r *catalog.Recording, replicas []Replica) {
		if only, ok := c.onlyCopy(ctx, r, replicas); ok {
			all = append(all, only)
		}
		delete(growing, r.Session)
	})
	if err != nil {
		return nil, err
	}
	for _, session := range slices.Sorted(maps.Keys(growing)) {
		if only, ok := c.onlyGrowingCopy(ctx, session, growing[session]); ok {
			all = append(all, only)
		}
	}
	return all, ctx.Err()
}

// eachRecording calls visit for each recording that a video uses, with its registered replicas.
func (m *Manager) eachRecording(ctx context.Context, visit func(*catalog.Recording, []Replica)) error {
	for after := ""; ; {
		batch, err := m.catalog.Recordings(ctx, after, batchSize)
		if err != nil {
			return fmt.Errorf("list recordings: %w", err)
		}
		if len(batch) == 0 {
			return nil
		}
		after = batch[len(batch)-1].Session
		replicas, err := m.replicasBetween(ctx, batch[0].Session, after)
		if err != nil {
			return err
		}
		for i := range batch {
			visit(&batch[i], replicas[batch[i].Session])
		}
	}
}

// comparison compares one holder's replicas with those of the holders that would remain.
type comparison struct {
	manager     *Manager
	holder      string
	others      []string // the bucket is last
	inventories map[string]*inventory
}

// newComparison collects the nodes' inventories. It returns nil if the holder stores no recordings.
func (m *Manager) newComparison(ctx context.Context, holder string) (*comparison, error) {
	members, err := m.members(ctx)
	if err != nil {
		return nil, err
	}
	if len(members) == 0 {
		members = []Node{{ID: m.self, Media: true}}
	}
	c := &comparison{manager: m, holder: holder}
	isMediaNode := false
	for _, n := range members {
		switch {
		case !n.Media:
		case n.ID == holder:
			isMediaNode = true
		case !n.Draining && (n.ID == m.self || m.network.Alive(n.ID)):
			c.others = append(c.others, n.ID)
		}
	}
	if holder == ArchiveNodeID {
		c.inventories = m.inventories(ctx, c.others)
		return c, nil
	}
	if !isMediaNode {
		return nil, nil
	}
	// Measure the holder first. A recording that is growing on two nodes would otherwise seem
	// larger on the holder only because it was measured later.
	own := m.inventories(ctx, []string{holder})
	c.inventories = m.inventories(ctx, c.others)
	maps.Copy(c.inventories, own)
	if m.archive != nil {
		c.others = append(c.others, ArchiveNodeID)
	}
	return c, nil
}

// growing returns the sizes of the recordings that the holder is writing, by session.
func (c *comparison) growing() map[string]int64 {
	sizes := map[string]int64{}
	if inv := c.inventories[c.holder]; inv != nil {
		for session, files := range inv.Recordings {
			if files.Growing {
				sizes[session] = files.Bytes
			}
		}
	}
	return sizes
}

// files returns what a holder has of a recording, and whether the holder itself has reported that.
// Otherwise the size is the registered one.
func (c *comparison) files(holder, session string, replicas []Replica) (files storedFiles, isReported bool) {
	if inv := c.inventories[holder]; inv != nil {
		return inv.Recordings[session], true
	}
	return storedFiles{Bytes: replicaOn(replicas, holder).Bytes}, false
}

// replicaOn returns a holder's replica, or the zero value if it has registered none.
func replicaOn(replicas []Replica, holder string) Replica {
	if i := slices.IndexFunc(replicas, func(r Replica) bool { return r.Node == holder }); i >= 0 {
		return replicas[i]
	}
	return Replica{}
}

// onlyCopy reports whether the holder has media of a video's recording that the others lack.
func (c *comparison) onlyCopy(ctx context.Context, r *catalog.Recording, replicas []Replica) (OnlyCopy, bool) {
	own, isReported := c.files(c.holder, r.Session, replicas) // own is c.holder's, not this node's
	only := OnlyCopy{Session: r.Session, Bytes: r.Bytes, Growing: own.Growing, Seen: isReported && own.Bytes > 0}
	if own.Bytes == 0 {
		// The holder shows no files. That is believed only if its list is complete. Otherwise it
		// is assumed to have the registered size, or else the whole recording.
		hasListedAll := c.holder == ArchiveNodeID || isReported && !c.inventories[c.holder].DiskFailed
		if hasListedAll {
			return only, false
		}
		own.Bytes = r.Bytes
		if registered := replicaOn(replicas, c.holder); registered.Bytes > 0 {
			own.Bytes = registered.Bytes
		}
	}
	for _, other := range c.others {
		files, isOtherReported := c.files(other, r.Session, replicas)
		only.Copied = max(only.Copied, min(files.Bytes+files.Staged, r.Bytes))
		registered := replicaOn(replicas, other)
		hasLostFiles := files.Damaged || files.Bytes < registered.Bytes
		if files.Bytes == 0 || files.Growing || hasLostFiles {
			continue
		}
		// The bucket sends no inventory, so its registration has to be trusted.
		isSizeKnown := isOtherReported || other == ArchiveNodeID && registered.Complete
		switch {
		case isSizeKnown && files.Bytes == own.Bytes:
			return only, false // it has files of the same size
		case registered.Complete && c.contains(ctx, other, r, only.Seen, own.Bytes):
			return only, false // it has all the media, although the sizes differ or are unconfirmed
		}
	}
	return only, true
}

// contains reports whether the holder named other has all of c.holder's media, by comparing their
// indexes. isSeen means that c.holder has just listed its files. If c.holder's indexes cannot be
// read, other's replica must instead have the catalog's duration and about the given size.
func (c *comparison) contains(ctx context.Context, other string, r *catalog.Recording, isSeen bool, size int64) bool {
	theirs, err := c.listings(ctx, other, r.Session, nil)
	if err != nil {
		return false
	}
	if isSeen || c.holder == ArchiveNodeID || c.manager.network.Alive(c.holder) {
		ours, err := c.listings(ctx, c.holder, r.Session, theirs)
		if err == nil && len(ours) > 0 {
			merge := recording.PlanMerge(theirs, ours)
			return merge.Empty() // theirs would gain nothing from ours
		}
	}
	summary := recording.SummaryOf(theirs)
	return reaches(summary, r.Duration) && summary.Bytes+sizeTolerance >= size
}

// listings returns a holder's indexes. It reuses the known listings that match.
func (c *comparison) listings(ctx context.Context, holder, session string, known []recording.Listing) ([]recording.Listing, error) {
	if holder == c.manager.self {
		return c.manager.listings(session)
	}
	return c.manager.queryHolder(ctx, session, known, holder)
}

// onlyGrowingCopy reports whether the holder has recorded more than the others of a running broadcast
// that is to get a replay.
func (c *comparison) onlyGrowingCopy(ctx context.Context, session string, size int64) (OnlyCopy, bool) {
	only := OnlyCopy{Session: session, Bytes: size, Growing: true, Seen: true}
	if s, err := c.manager.catalog.Session(ctx, session); err == nil && !s.SaveReplay {
		return only, false
	}
	for _, other := range c.others {
		files, _ := c.files(other, session, nil)
		only.Copied = max(only.Copied, files.Bytes)
	}
	return only, only.Copied < size
}
