package webhooks

import (
	"context"
	"encoding/json"
	"maps"

	"shoal/cluster/state"
	"shoal/federation/moderation"
	"shoal/internal/catalog"
)

// A delivery is queued with its event's data, but can be sent many hours later. By then, a video or
// a report's subject may have been renamed, made private or deleted. Each attempt therefore takes
// their IDs from the queued data, and reads their details again.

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
		title, err := s.reportTitle(ctx, data["id"])
		data["title"] = title
		return data, err
	}
	uuid, isAboutVideo := data["uuid"]
	if !isAboutVideo {
		return data, nil
	}
	var extraArgs string
	if m.event == ReplayReady {
		// Add the replay's duration, converted from nanoseconds to seconds.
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

// subjectTitles has a query for the current title of each kind of subject, which is the video,
// comment or account that was reported. The query's parameter is moderation.Subject.Ref.
var subjectTitles = map[moderation.Kind]string{
	moderation.OfVideo:   `SELECT name FROM video WHERE uuid = ?`,
	moderation.OfComment: `SELECT text FROM remark WHERE id = CAST(? AS INTEGER)`, // a deleted one may remain without its text
	moderation.OfAccount: `SELECT display FROM account WHERE name = ?`,
}

// maxTitleLength is the number of characters that a report keeps of its subject's title.
const maxTitleLength = 250

// reportTitle returns the current title of a report's subject, or "" if the report or the subject was deleted.
func (s *Store) reportTitle(ctx context.Context, report any) (string, error) {
	scanSubject := func(r state.Row) (about moderation.Subject, err error) {
		err = r.Scan(&about.Kind, &about.Ref)
		return about, err
	}
	return state.Get(ctx, s.reader, func(q state.Querier) (string, error) {
		about, err := state.One(ctx, q, "report", nil, scanSubject, `SELECT kind, ref FROM moderation_report WHERE id = ?`, report)
		if err != nil {
			return "", err
		}
		titleQuery, ok := subjectTitles[about.Kind]
		if !ok {
			return "", nil
		}
		return state.Value[string](ctx, q, "title of a report", `SELECT coalesce(substr((`+titleQuery+`), 1, ?), '')`,
			about.Ref, maxTitleLength)
	})
}

// readObject decodes the JSON object that a query returns in its only row.
func (s *Store) readObject(ctx context.Context, sql string, args ...any) (object map[string]any, err error) {
	rows, err := query(ctx, s, scanString, sql, args...)
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 {
		return nil, catalog.ErrNotFound // the webhook tables are missing, as after restoring an old backup
	}
	err = json.Unmarshal([]byte(rows[0]), &object)
	return object, err
}
