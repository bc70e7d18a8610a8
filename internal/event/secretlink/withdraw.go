package secretlink

import "shoal/internal/catalog/streamconfig"

// Withdrawals implements streamconfig.Withdrawer for a link. If the key has changed, it returns a
// withdrawal that replaces the old key with a fresh random one. It does not use the key in link,
// because the user who saw that key may have lost access by the time the withdrawal is applied.
func Withdrawals(stored streamconfig.Entry, link Link) ([]streamconfig.Withdrawal, error) {
	var old struct {
		Key string `json:"key"`
	}
	if err := stored.Decode(&old); err != nil {
		return nil, err
	}
	if old.Key == link.Secret() {
		return nil, nil
	}
	return []streamconfig.Withdrawal{{
		Where: streamconfig.Fields{"key": old.Key},
		Set:   streamconfig.Fields{"key": NewKey(stored.Stream)},
	}}, nil
}

// anyLink is the stored value of a link of any kind.
type anyLink map[string]any

// Secret implements Link.
func (l anyLink) Secret() string {
	key, _ := l["key"].(string)
	return key
}

// Withdrawals implements streamconfig.Withdrawer.
func (l anyLink) Withdrawals(stored streamconfig.Entry) ([]streamconfig.Withdrawal, error) {
	return Withdrawals(stored, l)
}
