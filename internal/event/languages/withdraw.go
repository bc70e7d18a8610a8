package languages

import (
	"slices"

	"shoal/internal/catalog/streamconfig"
)

// Withdrawals implements streamconfig.Withdrawer. A key that was reset or removed is replaced by one
// that nobody has seen, because the user who reset it may have lost access meanwhile.
func (s setting) Withdrawals(stored streamconfig.Entry) (all []streamconfig.Withdrawal, err error) {
	var old setting
	if err := stored.Decode(&old); err != nil {
		return nil, err
	}
	for _, was := range old.Languages {
		if !slices.ContainsFunc(s.Languages, func(l language) bool { return l.Key == was.Key }) {
			all = append(all, streamconfig.Withdrawal{
				Path:  []string{"languages"},
				Where: streamconfig.Fields{"key": was.Key},
				Set:   streamconfig.Fields{"key": newKey()},
			})
		}
	}
	return all, nil
}
