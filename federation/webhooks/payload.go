package webhooks

import (
	"context"
	"encoding/json"
	"maps"

	"shoal/internal/catalog"
)

// A delivery is queued with its event's data, but can be sent many hours later. Only the IDs in that
// data are used as they are. What it says about a video is read again for each attempt.

// deletedVideo replaces the data about a video that no longer exists. Its event is still sent, because a
// receiver that has seen a stream start waits for its end.
const deletedVideo = `{"name": "", "channel": "", "privacy": "private"}`

// currentData returns a delivery's data with the present values of the video that it is about.
func (s *Store) currentData(ctx context.Context, m message) (map[string]any, error) {
	var data map[string]any
	if err := json.Unmarshal([]byte(m.data), &data); err != nil {
		return nil, err
	}
	if m.event == ReportCreated {
		return data, s.refreshReport(ctx, data)
	}
	uuid, isAboutVideo := data["uuid"]
	if !isAboutVideo {
		return data, nil
	}
	var extraArgs string
	if m.event == ReplayReady {
		extraArgs = `, 'duration', v.duration / 1000000000`
	}
	current, err := s.readObject(ctx, `SELECT coalesce((SELECT `+videoDataSQL("v", extraArgs)+` FROM video v WHERE uuid = ?), ?)`,
		uuid, deletedVideo)
	if err != nil {
		return nil, err
	}
	maps.Copy(data, current)
	return data, nil
}

// refreshReport updates the title in a report's data. That is the current name of a reported video
// (kind 1), and empty if the report or the video that it concerns was deleted.
func (s *Store) refreshReport(ctx context.Context, data map[string]any) error {
	current, err := s.readObject(ctx, `SELECT json_object('title', coalesce((
		SELECT iif(r.kind = 1, v.name, r.title) FROM moderation_report r LEFT JOIN video v ON v.uuid = ?2
		WHERE r.id = ?1 AND (?2 IS NULL OR v.id IS NOT NULL)), ''))`, data["id"], data["video"])
	maps.Copy(data, current)
	return err
}

// readObject decodes the JSON object that a query returns in its only row.
func (s *Store) readObject(ctx context.Context, sql string, args ...any) (object map[string]any, err error) {
	rows, err := query(ctx, s, scanString, sql, args...)
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 {
		return nil, catalog.ErrNotFound // the state has no webhooks, as after the restore of an early backup
	}
	err = json.Unmarshal([]byte(rows[0]), &object)
	return object, err
}
