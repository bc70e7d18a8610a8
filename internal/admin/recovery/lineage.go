package recovery

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog/siteconfig"
)

const lineageSetting = "lineage"

// LineageDeclaration declares the setting that holds the state's lineage.
var LineageDeclaration = siteconfig.PublishesNothing(lineageSetting)

// lineage says which lists of restrictions (files that name withdrawn content and revoked access) a
// state already includes. It is part of that state, and so of its backups. Each restore or forced
// promotion begins a new generation of the state, and with it a new branch of its history.
type lineage struct {
	// Branches has a random ID for each generation that a restore or promotion began. Two restores of
	// one backup have the same generation, but their log indexes cannot be compared.
	Branches map[uint64]uint64 `json:"branches"`
	Lists    []string          `json:"lists"` // by entry.id
	// Forks has, for each earlier branch, the log index up to which the state includes it.
	Forks map[uint64]uint64 `json:"forks,omitempty"`
}

// branch returns a generation's branch ID, or the generation's own number if it has none.
func (l lineage) branch(generation uint64) uint64 { return cmp.Or(l.Branches[generation], generation) }

func (l lineage) hasApplied(list entry) bool { return slices.Contains(l.Lists, list.id()) }

// precedes reports whether a list was written on p's branch, before p. For a list, entry.sequence
// holds the ID of its branch. A list with exactly p's index counts as later. It may include changes
// that were queued without quorum, and Shoal 0.5.0 did not mark such lists.
func (l lineage) precedes(list entry, p Position) bool {
	return list.sequence == l.branch(p.Generation) && list.index < p.Index
}

// hasCommitted reports whether the state includes all changes that were committed when a list was
// written. p is the position from which the state continues, and generation is its current
// generation.
func (l lineage) hasCommitted(list entry, p Position, generation uint64) bool {
	if p.Joined {
		// The node has joined a cluster and taken its state, so p has no generation or index. That
		// state includes every list of its current branch. From an earlier branch, it includes the
		// lists that were written before the fork.
		return list.sequence == l.branch(generation) || list.index < l.Forks[list.sequence]
	}
	return l.precedes(list, p)
}

func (s Source) readLineage(ctx context.Context) (lineage, error) {
	stored, err := siteconfig.Get[lineage](ctx, s.State.SiteConfig, lineageSetting)
	return *cmp.Or(stored, &lineage{}), err
}

// beginBranch gives the current generation, which continues from p, a branch ID if it has none.
func (s Source) beginBranch(ctx context.Context, p Position) error {
	return s.updateLineage(ctx, func(l *lineage) {
		if l.Branches[s.Generation] == 0 {
			l.Forks[l.branch(p.Generation)] = p.Index
			l.Branches[s.Generation] = uint64(rand.Int64())
		}
	})
}

// addToLineage records that the state includes some lists.
func (s Source) addToLineage(ctx context.Context, lists []entry) error {
	return s.updateLineage(ctx, func(l *lineage) {
		for _, e := range lists {
			if !l.hasApplied(e) {
				l.Lists = append(l.Lists, e.id())
			}
		}
	})
}

func (s Source) updateLineage(ctx context.Context, change func(*lineage)) error {
	_, err := siteconfig.Update(ctx, s.State.SiteConfig, lineageSetting, func(l *lineage) (lineage, error) {
		if l == nil {
			l = &lineage{Branches: map[uint64]uint64{}}
		}
		if l.Forks == nil {
			l.Forks = map[uint64]uint64{}
		}
		change(l)
		return *l, nil
	})
	if errors.Is(err, state.ErrNotYet) {
		return nil // a promotion during an upgrade from an early release must still apply its lists
	}
	return err
}
