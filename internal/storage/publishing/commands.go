package publishing

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Register adds the tables and the command. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "publishing", Steps: []string{tables}})
	reg.AddSince(state.CommandSet050, set{})
}

const tables = `
CREATE TABLE publishing_destination (
	id TEXT PRIMARY KEY,
	user_id INTEGER NOT NULL REFERENCES user ON DELETE CASCADE,
	value TEXT NOT NULL -- JSON
) STRICT;

CREATE TABLE publishing_copy (
	destination TEXT NOT NULL REFERENCES publishing_destination ON DELETE CASCADE,
	video TEXT NOT NULL, -- UUID; the row outlives the video until the copy is deleted too
	value TEXT NOT NULL, -- JSON
	PRIMARY KEY (destination, video)
) STRICT;`

var errConflict = &state.Refusal{Code: "constraint", Text: "Publishing was changed by someone else. Try again."}

// set is the Raft command that replaces one JSON record by Value. If Video is empty, the record is
// the destination's. Otherwise it is that of the video's copy at the destination. The command fails
// unless the record still equals Old. An empty Old means that there was no record, and an empty
// Value deletes it.
type set struct {
	Destination string `json:"destination"`
	Video       string `json:"video,omitempty"`
	Old         string `json:"old,omitempty"`
	Value       string `json:"value,omitempty"`
}

func (set) Kind() string { return "publishing.set/1" }

func (c set) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("publishing_copy"); err != nil {
		return nil, err
	}
	current, err := c.current(context.Background(), tx)
	switch {
	case err != nil: // returned below
	case current != c.Old:
		err = errConflict
	case c.Video == "" && c.Value == "":
		_, err = tx.Exec(`DELETE FROM publishing_destination WHERE id = ?`, c.Destination)
	case c.Video == "":
		err = tx.Change(catalog.ErrNotFound, `INSERT INTO publishing_destination SELECT ?1, id, ?2 FROM user WHERE id = ?2 ->> 'user'
			ON CONFLICT DO UPDATE SET value = excluded.value`, c.Destination, c.Value)
	case c.Value == "":
		_, err = tx.Exec(`DELETE FROM publishing_copy WHERE destination = ? AND video = ?`, c.Destination, c.Video)
	default:
		err = tx.Change(catalog.ErrNotFound, `INSERT INTO publishing_copy SELECT id, ?2, ?3 FROM publishing_destination WHERE id = ?1
			ON CONFLICT DO UPDATE SET value = excluded.value`, c.Destination, c.Video, c.Value)
	}
	return nil, err
}

// current returns the JSON that the command would replace.
func (c set) current(ctx context.Context, q state.Querier) (string, error) {
	return state.One(ctx, q, "publishing record", nil, state.ScanColumn[string], `
		SELECT value FROM publishing_destination WHERE id = ?1 AND ?2 = '' UNION ALL
		SELECT value FROM publishing_copy WHERE destination = ?1 AND video = ?2`, c.Destination, c.Video)
}
