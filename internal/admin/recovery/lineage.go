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

// lineage says which lists of restrictions a state already includes. It is part of that state, and
// so of its backups.
type lineage struct {
	// Branches has a random ID for each generation that a restore or promotion began. Two restores of
	// one backup have the same generation, but their log indexes cannot be compared.
	Branches map[uint64]uint64 `json:"branches"`
	Lists    []string          `json:"lists"` // by entry.id
}

func (l lineage) branch(generation uint64) uint64 { return cmp.Or(l.Branches[generation], generation) }

// includes reports whether a state that continues from p includes a list. A list with p's index can
// still add the changes that its node accepted without quorum.
func (l lineage) includes(list entry, p Position) bool {
	isEarlier := list.sequence == l.branch(p.Generation) && list.index < p.Index
	return isEarlier || slices.Contains(l.Lists, list.id())
}

func (s Source) readLineage(ctx context.Context) (lineage, error) {
	stored, err := siteconfig.Get[lineage](ctx, s.State.SiteConfig, lineageSetting)
	return *cmp.Or(stored, &lineage{}), err
}

// extendLineage gives the current generation a branch ID if it has none, and adds the lists.
func (s Source) extendLineage(ctx context.Context, lists ...entry) error {
	_, err := siteconfig.Update(ctx, s.State.SiteConfig, lineageSetting, func(l *lineage) (lineage, error) {
		if l == nil {
			l = &lineage{Branches: map[uint64]uint64{}}
		}
		if l.Branches[s.Generation] == 0 {
			l.Branches[s.Generation] = uint64(rand.Int64())
		}
		for _, e := range lists {
			if !slices.Contains(l.Lists, e.id()) {
				l.Lists = append(l.Lists, e.id())
			}
		}
		return *l, nil
	})
	if errors.Is(err, state.ErrNotYet) {
		return nil // a promotion during an upgrade from an early release must still apply its lists
	}
	return err
}
