package catalog

import (
	"context"

	"shoal/cluster/state"
)

// foundTables are version 7: which videos of other instances are here only since somebody has looked for them by their address.
const foundTables = `
CREATE TABLE elsewhere_found (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE
) STRICT;
`

const (
	foundStep = 7
	// maxFound is how many of them are kept, of all hosts: the last that were looked for. Anybody who may search can bring more.
	maxFound = 2000
)

// isFound says whether a video of another instance is here for that reason alone.
func isFound(ctx context.Context, q state.Querier, id int64) (bool, error) {
	if ok, err := state.HasTable(ctx, q, "elsewhere_found"); err != nil || !ok {
		return false, err
	}
	return one(ctx, q, "source of remote video", value[bool], `SELECT EXISTS (SELECT 1 FROM elsewhere_found WHERE video_id = ?)`, id)
}

// find notes why a video is here. One that is followed, too, stays for that; of those that are not the oldest goes, if there are too many.
func (e *elsewhereVideo) find(tx *state.Tx, id int64, isNew bool) error {
	if tx.Versions().Schemas["catalog"] < foundStep {
		return nil
	}
	if !e.Found {
		_, err := tx.Exec(`DELETE FROM elsewhere_found WHERE video_id = ?`, id)
		return err
	}
	if !isNew {
		return nil
	}
	if _, err := tx.Exec(`INSERT INTO elsewhere_found (video_id) VALUES (?)`, id); err != nil {
		return err
	}
	old, err := list(context.Background(), tx, "expired search results", value[int64],
		`SELECT video_id FROM elsewhere_found ORDER BY video_id DESC LIMIT -1 OFFSET ?`, maxFound)
	if err != nil {
		return err
	}
	return removeElsewhere(tx, old...)
}
