package loss

import (
	"context"
	"slices"

	"shoal/cluster/state"
)

// find returns what a command removes from the inventories.
func find(ctx context.Context, t state.Trial, c state.Command, all []Inventory) ([]Item, error) {
	inputsBefore, err := readInputs(ctx, t, all)
	if err != nil {
		return nil, err
	}
	var affected []Inventory
	var changes state.ChangedRows
	var after []Item
	err = t.Try(c, func(changed state.ChangedRows) error {
		inputsAfter, err := readInputs(ctx, t, all)
		if err != nil {
			return err
		}
		for i, inventory := range all {
			if inventory.Inputs == nil || inputsBefore[i] != inputsAfter[i] {
				affected = append(affected, inventory)
			}
		}
		changes = changed
		after, err = list(ctx, t, affected, changes)
		return err
	})
	if err != nil {
		return nil, err
	}
	before, err := list(ctx, t, affected, changes)
	if err != nil {
		return nil, err
	}
	return missing(before, after), nil
}

func readInputs(ctx context.Context, q state.Querier, all []Inventory) (inputs []string, err error) {
	inputs = make([]string, len(all))
	for i, inventory := range all {
		if inventory.Inputs == nil {
			continue
		}
		if inputs[i], err = inventory.Inputs(ctx, q); err != nil {
			return nil, err
		}
	}
	return inputs, nil
}

func list(ctx context.Context, q state.Querier, all []Inventory, changes state.ChangedRows) (items []Item, err error) {
	for _, inventory := range all {
		found, err := inventory.List(ctx, q, changes)
		if err != nil {
			return nil, err
		}
		items = append(items, found...)
	}
	return items, nil
}

// missing returns the items of before that after lacks, each once, and without those whose parent is missing too.
func missing(before, after []Item) (lost []Item) {
	type entry struct {
		itemKey
		basis string
	}
	remains := make(map[entry]bool, len(after))
	for _, item := range after {
		remains[entry{item.key(), item.Basis}] = true
	}
	isLost := map[itemKey]bool{}
	for _, item := range before {
		if !remains[entry{item.key(), item.Basis}] && !isLost[item.key()] {
			isLost[item.key()] = true
			lost = append(lost, item)
		}
	}
	return slices.DeleteFunc(lost, func(item Item) bool {
		return isLost[itemKey{Video, item.Parent}] || isLost[itemKey{Stream, item.Parent}]
	})
}
