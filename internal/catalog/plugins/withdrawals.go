package plugins

import (
	"context"

	"shoal/internal/catalog/withdrawals"
)

// Withdrawals turns a plugin off after a restore if it has since been turned off or removed.
func (s *Store) Withdrawals() withdrawals.Kind {
	return withdrawals.Content[struct{}]{
		Info: withdrawals.Info{Name: "plugin", Table: "plugin", Commands: []string{"plugins.remove", "plugins.configure"}},
		List: withdrawals.Query(`SELECT name, '', '{}' FROM plugin WHERE enabled ORDER BY name`),
		Apply: func(ctx context.Context, name string, _, _ *struct{}) error {
			return s.Configure(ctx, name, new(false), nil)
		},
	}
}
