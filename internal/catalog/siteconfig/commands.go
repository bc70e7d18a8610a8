package siteconfig

import (
	"context"

	"shoal/cluster/state"
)

// Register adds the table and commands.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "siteconfig", Steps: []string{table}})
	reg.AddSince(state.CommandSetSecondRelease, set{})
}

const table = `
CREATE TABLE site_config (
	name TEXT PRIMARY KEY,
	value TEXT NOT NULL -- JSON
) STRICT;`

// set stores a setting, or deletes it if Value is empty. If Old is not nil, the command succeeds
// only if the setting still has that value. An empty Old means that the setting must not exist.
type set struct {
	Name  string  `json:"name"`
	Value string  `json:"value,omitempty"`
	Old   *string `json:"old,omitempty"`
}

func (set) Kind() string { return "siteconfig.set/1" }

func (c set) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	if err := tx.RequireTable("site_config"); err != nil {
		return nil, err
	}
	if c.Old != nil {
		if current, err := load(ctx, tx, c.Name); err != nil {
			return nil, err
		} else if current != *c.Old {
			return nil, ErrConflict
		}
	}
	if c.Value == "" {
		_, err := tx.Exec(`DELETE FROM site_config WHERE name = ?`, c.Name)
		return nil, err
	}
	_, err := tx.Exec(`INSERT INTO site_config (name, value) VALUES (?, ?) ON CONFLICT DO UPDATE SET value = excluded.value`,
		c.Name, c.Value)
	return nil, err
}

// load returns a setting's JSON, or "" if it is not set.
func load(ctx context.Context, q state.Querier, name string) (value string, err error) {
	err = q.QueryRowContext(ctx, `SELECT COALESCE((SELECT value FROM site_config WHERE name = ?), '')`, name).Scan(&value)
	return value, err
}
