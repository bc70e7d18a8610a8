package pull

import "shoal/internal/catalog/streamconfig"

// Withdrawals implements streamconfig.Withdrawer. A withdrawal is the part of a change that takes
// access away. It is applied even if s was saved offline and is later discarded in a conflict with
// another change. If s replaces or suspends the stored source, the withdrawal suspends the old URL.
// If s mutes the source, the withdrawal mutes that URL.
func (s Setting) Withdrawals(stored streamconfig.Entry) ([]streamconfig.Withdrawal, error) {
	var old Setting
	if err := stored.Decode(&old); err != nil {
		return nil, err
	}
	if old.Suspended {
		return nil, nil
	}
	w := streamconfig.Withdrawal{Where: streamconfig.Fields{"url": old.URL}}
	switch {
	case s.Suspended || s.URL != old.URL:
		w.Set = streamconfig.Fields{"suspended": true}
	case s.Mute && !old.Mute:
		w.Set = streamconfig.Fields{"mute": true}
	default:
		return nil, nil
	}
	return []streamconfig.Withdrawal{w}, nil
}
