package branding

import (
	"context"
	"strconv"

	"shoal/cluster/state"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/withdrawals"
)

// Withdrawals deletes the logo from a restored backup if it was removed or replaced after the
// backup. The list of withdrawals holds only a checksum, because the image is too large for it.
func Withdrawals(s *siteconfig.Store) withdrawals.Kind {
	stored := withdrawals.Query(`SELECT name, '', value FROM site_config WHERE name = '` + LogoSetting + `'`)
	return withdrawals.Content[string]{
		Info: withdrawals.Info{Name: "logo", Table: "site_config"},
		List: func(ctx context.Context, q state.Querier, visit func(withdrawals.Item) error) error {
			return stored(ctx, q, func(it withdrawals.Item) error {
				it.Value = strconv.AppendQuote(nil, withdrawals.Checksum(it.Value))
				return visit(it)
			})
		},
		Apply: func(ctx context.Context, name string, _, _ *string) error {
			return s.Delete(ctx, name)
		},
	}
}
