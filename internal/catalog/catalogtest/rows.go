// Package catalogtest provides the catalog's tables and sample rows for tests of packages that
// depend on them.
//
// It does not use the catalog's commands, because other packages keep recorded commands as test
// data, and that data would then depend on how the catalog encodes its commands.
package catalogtest

import (
	"fmt"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Register adds the catalog's tables and those of the other given packages, without their commands.
// It also adds the SQLCommand command.
func Register(reg *state.Registry, others ...func(*state.Registry)) {
	whole := state.NewRegistry()
	for _, register := range append([]func(*state.Registry){catalog.Register}, others...) {
		register(whole)
	}
	for _, s := range whole.Schemas() {
		reg.AddSchema(s)
	}
	reg.Add(SQLCommand{})
}

// SQLCommand is a command that executes SQL.
type SQLCommand struct{ SQL string }

// Kind implements state.Command.
func (SQLCommand) Kind() string { return "catalogtest.rows/1" }

// Apply implements state.Command.
func (r SQLCommand) Apply(tx *state.Tx) (any, error) { return tx.Exec(r.SQL) }

// User returns a command that creates a user, an account with the same name and a channel
// NAME_channel, all with the given ID.
func User(id int64, name string) SQLCommand {
	return SQLCommand{fmt.Sprintf(`
INSERT INTO user (id, name, email, role, blocked, reason, quota, daily_quota, must_change, password, created)
	VALUES (%[1]d, '%[2]s', '', 2, 0, '', 0, 0, 0, '', 0);
INSERT INTO account (id, name, display, description, user_id, created, updated) VALUES (%[1]d, '%[2]s', '%[2]s', '', %[1]d, 0, 0);
INSERT INTO channel (id, name, display, description, support, account_id, created, updated)
	VALUES (%[1]d, '%[2]s_channel', '%[2]s', '', '', %[1]d, 0, 0);`, id, name)}
}

// Video returns a command that creates a public video owned by the User with the ID person.
func Video(id int64, uuid string, person int64) SQLCommand {
	return SQLCommand{fmt.Sprintf(`
INSERT INTO video (id, uuid, channel_id, account_id, privacy, state, is_live, nsfw, created, updated, published, original,
	duration, views, category,
	licence, language, comments, download, access, aspect, poster, alias, name, tags, support, description)
	VALUES (%d, '%s', %[3]d, %[3]d, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, '', 1, 1, 0, 0, 0, '', 'Video', '[]', '', '')`, id, uuid, person)}
}
