package secretlink

import "shoal/internal/catalog/streamconfig"

// Withdrawals implements streamconfig.Withdrawer for a link. A key that was replaced is replaced by one
// that nobody has seen, because the user who replaced it may have lost access meanwhile.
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
