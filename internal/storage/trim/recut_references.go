package trim

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
)

// A join moves a video's short links, comments and playlist entries. This file notes whose they were,
// so that they follow that video's media through later edits, and return with it.

// noteReferences must run before the video from is joined into the one with the ID into.
func noteReferences(tx *state.Tx, from *catalog.Video, into int64) error {
	migrated, err := state.HasTable(context.Background(), tx, historyTable)
	if !migrated {
		return err
	}
	for _, r := range []struct{ table, query string }{
		{"short_link", `SELECT 'link', name, ?2, json_object('anyPrivacy', any_privacy) FROM short_link WHERE video_id = ?1`},
		{"remark", `SELECT DISTINCT 'thread', thread, ?2, '{}' FROM remark WHERE video = ?2`},
		{"playlist_video", `SELECT 'entry', id, ?2, json_object('playlist', playlist, 'place', place, 'start', start, 'stop', stop)
			FROM playlist_video WHERE video = ?1`},
	} {
		// What came from a video that was joined into this one still belongs to that video.
		err := execIfTable(tx, r.table, `INSERT INTO joined_reference `+r.query+`
			ON CONFLICT DO UPDATE SET uuid = excluded.uuid, saved = excluded.saved
			WHERE uuid NOT IN (SELECT uuid FROM joined_video WHERE video_id = ?1)`, from.ID, from.UUID)
		if err != nil {
			return err
		}
	}
	_, err = tx.Exec(`UPDATE former_part SET holder = ? WHERE holder = ?`, into, from.ID)
	return err
}

// followJoined moves the history and the references of a joined video to the video to, which is either
// that video again, or has its media now.
func followJoined(tx *state.Tx, joined string, to *catalog.Video) error {
	ctx := context.Background()
	var from catalog.Video
	err := tx.QueryRow(`SELECT v.id, v.uuid, v.privacy FROM joined_video j CROSS JOIN video v ON v.id = j.video_id
		WHERE j.uuid = ?`, joined).Scan(&from.ID, &from.UUID, &from.Privacy)
	if err := state.RowError(err, "joined video", nil); err != nil {
		return err
	}
	if _, err := tx.Exec(`UPDATE former_part SET holder = ? WHERE video = ? AND holder = ?`, to.ID, joined, from.ID); err != nil {
		return err
	}
	threads, err := state.List(ctx, tx, "threads of a joined video", state.ScanColumn[int64],
		`SELECT CAST(name AS INTEGER) FROM joined_reference WHERE kind = 'thread' AND uuid = ? ORDER BY name`, joined)
	if err != nil {
		return err
	}
	if err := comments.MoveThreadsTx(tx, threads, from.UUID, to.UUID); err != nil {
		return err
	}
	// As in a join, a link that works at any privacy must not open a video that its holders were not given.
	returns := to.UUID == joined
	err = execIfTable(tx, "short_link", `UPDATE short_link SET video_id = ?1,
			any_privacy = iif(?4, r.saved ->> 'anyPrivacy', any_privacy AND ?5)
		FROM joined_reference r WHERE r.kind = 'link' AND r.uuid = ?3 AND r.name = short_link.name AND video_id = ?2`,
		to.ID, from.ID, joined, returns, from.Privacy == to.Privacy)
	if err != nil {
		return err
	}
	if !returns {
		return nil
	}
	return returnEntries(tx, to)
}

// returnEntries puts a joined video back into its playlists. The join has either moved or removed an entry.
func returnEntries(tx *state.Tx, v *catalog.Video) error {
	return execIfTable(tx, "playlist_video", `INSERT INTO playlist_video (id, playlist, video, place, start, stop)
		SELECT CAST(r.name AS INTEGER), p.id, ?1, r.saved ->> 'place', r.saved ->> 'start', r.saved ->> 'stop'
		FROM joined_reference r CROSS JOIN playlist p ON p.id = r.saved ->> 'playlist' WHERE r.kind = 'entry' AND r.uuid = ?2
		ON CONFLICT (id) DO UPDATE SET video = excluded.video, start = excluded.start, stop = excluded.stop
		WHERE playlist = excluded.playlist`, v.ID, v.UUID)
}

func execIfTable(tx *state.Tx, table, statement string, args ...any) error {
	exists, err := state.HasTable(context.Background(), tx, table)
	if exists {
		_, err = tx.Exec(statement, args...)
	}
	return err
}
