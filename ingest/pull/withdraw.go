package pull

import "shoal/internal/catalog/streamconfig"

// Withdrawals implements streamconfig.Withdrawer. A source that was replaced or suspended is
// suspended, and one that was muted is muted.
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
