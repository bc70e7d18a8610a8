package catalog

import (
	"context"

	"shoal/cluster/state"
)

// WithSavedStreams returns a WITH clause for the keys and settings of ended one-time streams, which
// Reopen or ResumeAbandoned could restore. It defines saved_stream (video_id, channel_id, key,
// settings) and saved_setting (video_id, channel_id, name, value, admin).
//
// In both source tables, the column "stream" is a savedStream as JSON. An access version of -1
// marks a stream that cannot resume (see ForgetEndedStreams).
func WithSavedStreams(ctx context.Context, q state.Querier) (string, error) {
	sources := []struct{ table, query string }{
		{table: "ended_stream", query: `SELECT video_id, stream FROM ended_stream`},
		{
			table: "abandoned_session",
			query: `SELECT s.video_id, a.stream FROM abandoned_session a JOIN session s ON s.uuid = a.session
				WHERE a.stream ->> 'access' >= 0`,
		},
	}
	// This row names the columns even if neither table exists. The join with video drops it.
	union := `SELECT NULL AS video_id, NULL AS stream`
	for _, source := range sources {
		exists, err := state.HasTable(ctx, q, source.table)
		if err != nil {
			return "", err
		}
		if exists {
			union += ` UNION ALL ` + source.query
		}
	}
	return `WITH saved_stream (video_id, channel_id, key, settings) AS (
		SELECT v.id, v.channel_id, stream ->> 'key', nullif(stream ->> 'settings', '')
		FROM (` + union + `) CROSS JOIN video v ON v.id = video_id WHERE NOT v.is_live
	), saved_setting (video_id, channel_id, name, value, admin) AS (
		SELECT video_id, channel_id, s.value ->> 0, s.value ->> 1, s.value ->> 2 FROM saved_stream, json_each(settings) s
	)`, nil
}
