package restream

import (
	"slices"

	"shoal/internal/catalog/streamconfig"
)

// Withdrawals implements streamconfig.Withdrawer. It compares the new setting s with the stored one.
// For each active target that s pauses, removes or gives another URL or key, it returns a withdrawal
// that pauses the stored target.
func (s Setting) Withdrawals(stored streamconfig.Entry) (all []streamconfig.Withdrawal, err error) {
	var old Setting
	if err := stored.Decode(&old); err != nil {
		return nil, err
	}
	for _, was := range old.Targets {
		continues := slices.ContainsFunc(s.Targets, func(t Target) bool {
			return !t.Paused && t.URL == was.URL && t.Key == was.Key
		})
		if !was.Paused && !continues {
			all = append(all, streamconfig.Withdrawal{
				Path:  []string{"targets"},
				Where: streamconfig.Fields{"id": was.ID},
				Set:   streamconfig.Fields{"paused": true},
			})
		}
	}
	return all, nil
}
