// Package inventory lists the catalog's content for package loss. Each list covers only the rows that a
// command has changed, so its cost does not grow with the number of videos.
package inventory

import (
	"context"
	"encoding/json"

	"shoal/cluster/state"
	"shoal/internal/sys/effect/loss"
)

// All returns the catalog's inventories.
func All() []loss.Inventory {
	// Remote content is only a cache, and its accounts have no user.
	const isLocal = ` IN (SELECT id FROM account WHERE user_id IS NOT NULL)`
	return []loss.Inventory{
		deletedRows(loss.Channel, "channel", `name, display`, `account_id`+isLocal),
		deletedRows(loss.Stream, "video", `uuid, name`, `is_live AND +account_id`+isLocal),
		deletedRows(loss.Video, "video", `uuid, name`, `NOT is_live AND +account_id`+isLocal),
		deletedRows(loss.Playlist, "playlist", `uuid, name`, `NOT later AND account`+isLocal),
		{List: listCaptions},
		{List: listPublications},
		{List: listPlayouts},
	}
}

// deletedRows returns the inventory of a table's rows. The columns are an item's ID and name.
func deletedRows(kind loss.Kind, table, columns, condition string) loss.Inventory {
	query := `SELECT ` + columns + ` FROM ` + table + ` WHERE id IN (SELECT value FROM json_each(?)) AND ` + condition + ` ORDER BY id`
	return loss.Inventory{List: func(ctx context.Context, q state.Querier, changes state.ChangedRows) ([]loss.Item, error) {
		if !changes.Deletes(table) {
			return nil, nil
		}
		return list(ctx, q, kind, query, jsonArray(changes.Deleted[table]))
	}}
}

func list(ctx context.Context, q state.Querier, kind loss.Kind, query string, args ...any) ([]loss.Item, error) {
	scan := func(row state.Row) (loss.Item, error) {
		item := loss.Item{Kind: kind}
		err := row.Scan(&item.ID, &item.Name)
		return item, err
	}
	return state.List(ctx, q, "the inventory of kind "+string(kind), scan, query, args...)
}

func jsonArray(ids []int64) string {
	text, _ := json.Marshal(ids) // numbers always encode
	return string(text)
}

func listCaptions(ctx context.Context, q state.Querier, changes state.ChangedRows) ([]loss.Item, error) {
	if !changes.Deletes("caption") || changes.Deletes("video") { // the loss of a video includes its captions
		return nil, nil
	}
	return list(ctx, q, loss.Captions, `SELECT v.uuid || ' ' || c.language, v.name || ' (' || c.language || ')'
		FROM caption c CROSS JOIN video v ON v.id = c.video_id`)
}

// listPublications lists the videos that are not private, if the command deletes a recording. That makes the videos
// private that have a copy of its media.
func listPublications(ctx context.Context, q state.Querier, changes state.ChangedRows) ([]loss.Item, error) {
	if !changes.Deletes("recording") || len(changes.Updated["video"]) == 0 {
		return nil, nil
	}
	return list(ctx, q, loss.Publication, `SELECT uuid, name FROM video WHERE privacy <> 3
		AND id IN (SELECT value FROM json_each(?) EXCEPT SELECT value FROM json_each(?))`,
		jsonArray(changes.Updated["video"]), jsonArray(changes.Deleted["video"]))
}

// listPlayouts lists each playlist and video that a stream's setting names, such as a schedule or a fallback, if
// it has something to play.
func listPlayouts(ctx context.Context, q state.Querier, changes state.ChangedRows) ([]loss.Item, error) {
	if !changes.Deletes("playlist", "playlist_video", "recording") {
		return nil, nil
	}
	scan := func(row state.Row) (loss.Item, error) {
		item := loss.Item{Kind: loss.Playout}
		err := row.Scan(&item.ID, &item.Name, &item.Parent, &item.Owner, &item.Channel)
		return item, err
	}
	// A setting refers to a playlist or a video by its UUID, in a field of that name. A consent can list a whole library.
	const query = `WITH used AS MATERIALIZED (
			SELECT DISTINCT c.video_id AS stream, j.atom AS uuid
			FROM stream_config c, json_tree(json_remove(CAST(c.value AS TEXT), '$.consent')) j WHERE j.key IN ('playlist', 'video')
		), playable AS (
			SELECT u.stream, u.uuid, v.name FROM used u CROSS JOIN video v ON v.uuid = u.uuid
			WHERE EXISTS (SELECT 1 FROM recording WHERE video_id = v.id)
			UNION ALL SELECT u.stream, u.uuid, p.name FROM used u CROSS JOIN playlist p ON p.uuid = u.uuid
			WHERE EXISTS (SELECT 1 FROM playlist_video e CROSS JOIN recording r ON r.video_id = e.video WHERE e.playlist = p.id)
		)
		SELECT s.uuid || ' ' || p.uuid, s.name || ' (' || p.name || ')', s.uuid, coalesce(a.user_id, 0), s.channel_id
		FROM playable p CROSS JOIN video s ON s.id = p.stream CROSS JOIN account a ON a.id = s.account_id ORDER BY 2`
	for _, table := range []string{"playlist", "stream_config"} {
		exists, err := state.HasTable(ctx, q, table)
		if err != nil {
			return nil, err
		}
		if !exists {
			return nil, nil
		}
	}
	return state.List(ctx, q, "what streams play", scan, query)
}
