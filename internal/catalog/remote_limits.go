package catalog

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"shoal/cluster/state"
)

// remoteLimits bounds the number of stored remote videos.
type remoteLimits struct {
	perHost  int
	searched int // videos that are stored only because of a search, across all hosts
	// keepCommented protects the videos on which a local user has commented, because comments are
	// deleted with their video. These videos still count towards the limits.
	keepCommented bool
}

// evictableSQL returns the SQL condition that the video in the column video_id may be evicted.
func (l remoteLimits) evictableSQL() string {
	if !l.keepCommented {
		return `TRUE`
	}
	// A comment ("remark") is local if its host is empty, and deleted if its author ("who") is
	// empty.
	return `NOT EXISTS (SELECT 1 FROM video v CROSS JOIN remark r ON r.video = v.uuid
		WHERE v.id = video_id AND r.host = '' AND r.who <> '')`
}

// makeRoom reports whether a new video can be stored. If its host is at the limit, makeRoom deletes
// the host's oldest evictable video, provided that the new video was published later.
func (d remoteVideoData) makeRoom(tx *state.Tx, limits remoteLimits) (bool, error) {
	var videoCount int
	if err := tx.QueryRow(`SELECT count(*) FROM elsewhere_video WHERE host = ?`, d.Host).Scan(&videoCount); err != nil {
		return false, fmt.Errorf("count the videos of a host: %w", err)
	}
	if videoCount < limits.perHost {
		return true, nil
	}
	var oldestID int64
	err := tx.QueryRow(`SELECT video_id FROM elsewhere_video WHERE host = ? AND published < ? AND `+limits.evictableSQL()+`
		ORDER BY published, video_id LIMIT 1`, d.Host, d.Published).Scan(&oldestID)
	if errors.Is(err, sql.ErrNoRows) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("find oldest video of host: %w", err)
	}
	return true, removeRemote(tx, oldestID)
}

// evictSearched deletes the search results that exceed the limit, in the order in which they were
// added, and returns their IDs. That includes the newest if no other is evictable.
func (l remoteLimits) evictSearched(tx *state.Tx) ([]int64, error) {
	if tx.Versions().Schemas["catalog"] < searchedStep {
		return nil, nil
	}
	ids, err := list(context.Background(), tx, "expired search results", state.ScanColumn[int64],
		`SELECT video_id FROM elsewhere_found WHERE `+l.evictableSQL()+`
		ORDER BY video_id LIMIT max(0, (SELECT count(*) FROM elsewhere_found) - ?)`, l.searched)
	if err != nil {
		return nil, err
	}
	return ids, removeRemote(tx, ids...)
}
