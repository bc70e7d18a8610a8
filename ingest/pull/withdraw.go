package pull

import "shoal/internal/catalog/streamconfig"

// Declaration declares which values of the setting are narrower.
var Declaration = streamconfig.Declare[Setting](Name)

// Withdrawals returns what s takes away from the stored setting.
//
// Deprecated: A store finds that by itself, from Declaration.
func (s Setting) Withdrawals(stored streamconfig.Entry) ([]streamconfig.Withdrawal, error) {
	return Declaration.Withdrawals(stored, s)
}
