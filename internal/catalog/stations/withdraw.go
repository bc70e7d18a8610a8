package stations

import (
	"maps"
	"slices"

	"shoal/internal/catalog/streamconfig"
)

// Withdrawals implements streamconfig.Withdrawer. A URL that is no longer relayed is suspended, and
// a consent that has ended is removed.
func (s Schedule) Withdrawals(stored streamconfig.Entry) (all []streamconfig.Withdrawal, err error) {
	var old Schedule
	if err := stored.Decode(&old); err != nil {
		return nil, err
	}
	for _, url := range slices.Sorted(maps.Keys(old.Origins)) {
		origin, exists := s.Origins[url]
		if !old.Origins[url].Suspended && (!exists || origin.Suspended) {
			all = append(all, streamconfig.Withdrawal{Path: []string{"origins", url}, Set: streamconfig.Fields{"suspended": true}})
		}
	}
	if old.Consent != nil && s.Consent == nil {
		all = append(all, streamconfig.Withdrawal{Path: []string{"consent"}, Remove: true})
	}
	return all, nil
}
