package restream

import "shoal/internal/catalog/streamconfig"

// These declare which values of a stream's own targets, and of those of Accounts, are narrower.
var (
	Declaration         = streamconfig.Declare[Setting](SettingName)
	AccountsDeclaration = streamconfig.Declare[Setting](accountsSettingName)
)

// Withdrawals returns what s takes away from the stored setting.
//
// Deprecated: A store finds that by itself, from Declaration.
func (s Setting) Withdrawals(stored streamconfig.Entry) ([]streamconfig.Withdrawal, error) {
	return Declaration.Withdrawals(stored, s)
}
