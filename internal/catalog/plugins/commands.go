package plugins

import (
	"maps"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// maxPlugins limits the installed plugins and themes. The install command enforces it, so changing
// it requires a new command.
const maxPlugins = 16

// Register adds the tables and commands. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "plugins", Steps: []string{tables}})
	reg.AddSince(state.CommandSetSecondRelease, install{}, configure{}, remove{}, setData{})
}

const tables = `
CREATE TABLE plugin (
	name TEXT PRIMARY KEY,
	theme INTEGER NOT NULL,
	enabled INTEGER NOT NULL,
	digest TEXT NOT NULL, -- of the manifest and the files
	manifest TEXT NOT NULL, -- JSON
	settings TEXT NOT NULL -- JSON
) STRICT;
CREATE TABLE plugin_file (
	plugin TEXT NOT NULL REFERENCES plugin ON DELETE CASCADE,
	path TEXT NOT NULL,
	content BLOB NOT NULL,
	PRIMARY KEY (plugin, path)
) STRICT, WITHOUT ROWID;
CREATE TABLE plugin_data (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	plugin TEXT NOT NULL REFERENCES plugin ON DELETE CASCADE,
	value TEXT NOT NULL, -- JSON
	PRIMARY KEY (video_id, plugin)
) STRICT, WITHOUT ROWID;`

// execChange runs a statement, and returns the given refusal error if the statement affects no row.
func execChange(tx *state.Tx, refusal error, query string, args ...any) error {
	if err := tx.RequireTable("plugin"); err != nil {
		return err
	}
	return tx.Change(refusal, query, args...)
}

// disableOtherThemes keeps at most one theme enabled.
func disableOtherThemes(tx *state.Tx, name string) error {
	_, err := tx.Exec(`UPDATE plugin SET enabled = 0 WHERE theme AND name <> ?1
		AND EXISTS (SELECT 1 FROM plugin WHERE name = ?1 AND theme AND enabled)`, name)
	return err
}

// install adds and enables a plugin, or replaces the manifest and files of an installed one.
type install struct {
	Name     string            `json:"name"`
	Theme    bool              `json:"theme,omitempty"`
	Digest   string            `json:"digest"`
	Manifest string            `json:"manifest"`
	Files    map[string][]byte `json:"files"`
}

func (install) Kind() string { return "plugins.install/1" }

func (c install) Apply(tx *state.Tx) (any, error) {
	if err := execChange(tx, ErrLimit, `INSERT INTO plugin (name, theme, enabled, digest, manifest, settings)
		SELECT ?1, ?2, 1, ?3, ?4, '{}' WHERE (SELECT count(*) FROM plugin WHERE name <> ?1) < ?5
		ON CONFLICT DO UPDATE SET theme = ?2, digest = ?3, manifest = ?4`,
		c.Name, c.Theme, c.Digest, c.Manifest, maxPlugins); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`DELETE FROM plugin_file WHERE plugin = ?`, c.Name); err != nil {
		return nil, err
	}
	for _, path := range slices.Sorted(maps.Keys(c.Files)) {
		if _, err := tx.Exec(`INSERT INTO plugin_file (plugin, path, content) VALUES (?, ?, coalesce(?, x''))`,
			c.Name, path, c.Files[path]); err != nil {
			return nil, err
		}
	}
	return nil, disableOtherThemes(tx, c.Name)
}

// configure is the command that updates a plugin. It sets the fields that are not nil.
type configure struct {
	Name     string  `json:"name"`
	Enabled  *bool   `json:"enabled,omitempty"`
	Settings *string `json:"settings,omitempty"`
}

func (configure) Kind() string { return "plugins.configure/1" }

func (c configure) Apply(tx *state.Tx) (any, error) {
	if err := execChange(tx, catalog.ErrNotFound, `UPDATE plugin SET enabled = coalesce(?, enabled), settings = coalesce(?, settings)
		WHERE name = ?`, c.Enabled, c.Settings, c.Name); err != nil {
		return nil, err
	}
	return nil, disableOtherThemes(tx, c.Name)
}

type remove struct {
	Name string `json:"name"`
}

func (remove) Kind() string { return "plugins.remove/1" }

func (c remove) Apply(tx *state.Tx) (any, error) {
	return nil, execChange(tx, catalog.ErrNotFound, `DELETE FROM plugin WHERE name = ?`, c.Name)
}

// setData stores a plugin's data for a video, or deletes it if Value is empty.
type setData struct {
	Name  string `json:"name"`
	Video int64  `json:"video"`
	Value string `json:"value,omitempty"`
}

func (setData) Kind() string { return "plugins.data.set/1" }

func (c setData) Apply(tx *state.Tx) (any, error) {
	if c.Value == "" {
		// The nil refusal means that deleting data that does not exist is not an error.
		return nil, execChange(tx, nil, `DELETE FROM plugin_data WHERE video_id = ? AND plugin = ?`, c.Video, c.Name)
	}
	return nil, execChange(tx, catalog.ErrNotFound, `INSERT OR REPLACE INTO plugin_data (video_id, plugin, value)
		SELECT v.id, p.name, ? FROM video v, plugin p WHERE v.id = ? AND p.name = ? AND p.enabled AND NOT p.theme`,
		c.Value, c.Video, c.Name)
}
