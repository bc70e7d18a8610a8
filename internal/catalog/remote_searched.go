package catalog

import (
	"context"

	"shoal/cluster/state"
)

// searchedTables is schema version 7. It marks the remote videos that are stored only because
// someone searched for their URL.
const searchedTables = `
CREATE TABLE elsewhere_found (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE
) STRICT;
`

const (
	// searchedStep is the schema version that added searchedTables.
	searchedStep = 7
	// maxSearchedVideos limits the videos stored because of a search, across all hosts. The limit
	// is needed because anyone who can search can add videos. The most recently added videos are
	// kept.
	maxSearchedVideos = 2000
)

// isFromSearch reports whether a remote video is stored only because of a search.
func isFromSearch(ctx context.Context, q state.Querier, id int64) (bool, error) {
	migrated, err := state.HasTable(ctx, q, "elsewhere_found")
	if err != nil {
		return false, err
	}
	if !migrated {
		return false, nil
	}
	return queryOne(ctx, q, "source of remote video", state.ScanColumn[bool],
		`SELECT EXISTS (SELECT 1 FROM elsewhere_found WHERE video_id = ?)`, id)
}

// markSearchOrigin records why a video is stored. A video that also arrives through a follow loses
// its search mark.
func (d *remoteVideoData) markSearchOrigin(tx *state.Tx, id int64, isNew bool) error {
	if tx.Versions().Schemas["catalog"] < searchedStep {
		return nil
	}
	if !d.Found {
		_, err := tx.Exec(`DELETE FROM elsewhere_found WHERE video_id = ?`, id)
		return err
	}
	if !isNew {
		return nil
	}
	_, err := tx.Exec(`INSERT INTO elsewhere_found (video_id) VALUES (?)`, id)
	return err
}
