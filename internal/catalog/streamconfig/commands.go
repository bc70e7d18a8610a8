package streamconfig

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Register adds the table and commands. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "streamconfig", Steps: []string{table}})
	reg.AddSince(state.CommandSetStreamSettings, set{}, assign{})
	reg.AddSince(state.CommandSet050, replace{})
	reg.AddSince(state.CommandSet060, withdraw{})
	reg.AddSince(state.CommandSet070, withdrawV2{})
}

const table = `
CREATE TABLE stream_config (
	video_id INTEGER NOT NULL REFERENCES live ON DELETE CASCADE,
	name TEXT NOT NULL,
	value TEXT NOT NULL, -- JSON
	admin INTEGER NOT NULL, -- 1 if an administrator saved it
	node TEXT NOT NULL, -- the node that runs the setting's job; '' if none is assigned
	PRIMARY KEY (video_id, name)
) STRICT, WITHOUT ROWID;`

// liveID is a subquery for the video ID of the stream whose UUID is ?1.
const liveID = `(SELECT l.video_id FROM live l JOIN video v ON v.id = l.video_id WHERE v.uuid = ?1)`

// set stores a setting, or deletes it if Value is empty.
type set struct {
	Stream string `json:"stream"`
	Name   string `json:"name"`
	Value  string `json:"value,omitempty"`
	Admin  bool   `json:"admin,omitempty"`
}

func (set) Kind() string { return "streamconfig.set/1" }

func (c set) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("stream_config"); err != nil {
		return nil, err
	}
	if c.Value == "" {
		_, err := tx.Exec(`DELETE FROM stream_config WHERE video_id = `+liveID+` AND name = ?2`, c.Stream, c.Name)
		return nil, err
	}
	return nil, tx.Change(catalog.ErrNotFound, `INSERT INTO stream_config (video_id, name, value, admin, node)
		SELECT video_id, ?2, ?3, ?4, '' FROM live WHERE video_id = `+liveID+`
		ON CONFLICT DO UPDATE SET value = excluded.value, admin = excluded.admin`, c.Stream, c.Name, c.Value, c.Admin)
}

// replace is like set, provided that the setting is still Old. It is safe to repeat.
type replace struct {
	Stream string `json:"stream"`
	Name   string `json:"name"`
	Old    string `json:"old,omitempty"`
	Value  string `json:"value"`
	Admin  bool   `json:"admin,omitempty"`
}

func (replace) Kind() string { return "streamconfig.set/2" }

func (c replace) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("stream_config"); err != nil {
		return nil, err
	}
	current, err := readValue(tx, c.Stream, c.Name)
	if err != nil {
		return nil, err
	}
	if current != c.Old && current != c.Value {
		return nil, ErrConflict
	}
	return c.Older().Apply(tx)
}

// Older returns the command of Shoal 0.4.0, which compares nothing.
func (c replace) Older() state.Command {
	return set{Stream: c.Stream, Name: c.Name, Value: c.Value, Admin: c.Admin}
}

// assign moves a setting's job from one node (From) to another (To). It does nothing if the job is
// no longer assigned to the first node.
type assign struct {
	Stream string `json:"stream"`
	Name   string `json:"name"`
	From   string `json:"from"`
	To     string `json:"to"`
}

func (assign) Kind() string { return "streamconfig.assign/1" }

func (c assign) Apply(tx *state.Tx) (any, error) {
	migrated, err := state.HasTable(context.Background(), tx, "stream_config")
	if err != nil {
		return nil, err
	}
	if !migrated {
		return nil, nil
	}
	_, err = tx.Exec(`UPDATE stream_config SET node = ?4 WHERE video_id = `+liveID+` AND name = ?2 AND node = ?3`,
		c.Stream, c.Name, c.From, c.To)
	return nil, err
}
