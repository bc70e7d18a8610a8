package branding

import (
	"context"

	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/withdrawals"
)

// Withdrawals keeps a removed or replaced logo away after a restore. Its length stands for the image,
// which is too large for a list.
func Withdrawals(s *siteconfig.Store) withdrawals.Kind {
	return withdrawals.Content[int]{
		Info: withdrawals.Info{Name: "logo", Table: "site_config", Commands: []string{"siteconfig.set"}},
		List: withdrawals.Query(`SELECT name, '', CAST(octet_length(value) AS TEXT) FROM site_config WHERE name = '` + LogoSetting + `'`),
		Apply: func(ctx context.Context, name string, _, _ *int) error {
			return s.Delete(ctx, name)
		},
	}
}
