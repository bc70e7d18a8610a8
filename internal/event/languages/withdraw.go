package languages

import (
	"slices"

	"shoal/internal/catalog/streamconfig"
)

// Withdrawals implements streamconfig.Withdrawer. For each key that was reset or removed, it returns a
// withdrawal that replaces the old key with a fresh random one. It does not use the key in s, because
// the user who saw that key may have lost access by the time the withdrawal is applied.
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
