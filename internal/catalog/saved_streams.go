package catalog

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"shoal/cluster/state"
)

// WithSavedStreams returns a WITH clause for what Reopen or ResumeAbandoned could restore. It defines
// saved_stream (video_id, channel_id, key, settings) and saved_setting (video_id, channel_id, name, value, admin).
func WithSavedStreams(ctx context.Context, q state.Querier) (string, error) {
	sources := []struct{ table, query string }{
		{table: "ended_stream", query: `SELECT video_id, stream FROM ended_stream`},
		{
			table: "abandoned_session",
			query: `SELECT s.video_id, a.stream FROM abandoned_session a JOIN session s ON s.uuid = a.session
				WHERE a.stream ->> 'access' >= 0`,
		},
	}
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

// ForgetEndedStreamsWith keeps a channel's ended one-time streams from continuing, if any of them
// would get back a per-stream setting with one of the given names. A name that ends in a slash
// matches all that start with it.
func (c *Catalog) ForgetEndedStreamsWith(ctx context.Context, channel int64, settings ...string) error {
	saved, err := state.Get(ctx, state.TableReader(c.reader, "ended_stream"), func(q state.Querier) ([]string, error) {
		with, err := WithSavedStreams(ctx, q)
		if err != nil {
			return nil, err
		}
		return state.List(ctx, q, "settings of ended streams", state.ScanColumn[string],
			with+` SELECT name FROM saved_setting WHERE channel_id = ?`, channel)
	})
	if err != nil {
		return err
	}
	for _, name := range saved {
		group := strings.SplitAfter(name, "/")[0]
		if slices.Contains(settings, group) {
			return c.ForgetEndedStreams(ctx, channel)
		}
	}
	return nil
}

// ForgetEndedStreamsFrom is like ForgetEndedStreamsWith, for each channel in which those settings hold
// a URL that the user may have entered. It reads the JSON form of streamconfig.Authorship.
func (c *Catalog) ForgetEndedStreamsFrom(ctx context.Context, user int64, settings ...string) error {
	names, err := json.Marshal(settings)
	if err != nil {
		return err
	}
	channels, err := state.Get(ctx, c.reader, func(q state.Querier) ([]int64, error) {
		with, err := WithSavedStreams(ctx, q)
		if err != nil {
			return nil, err
		}
		return state.List(ctx, q, "addresses of ended streams", state.ScanColumn[int64],
			with+` SELECT DISTINCT channel_id FROM saved_setting s, json_tree(s.value) field
			WHERE s.name IN (SELECT value FROM json_each(?2)) AND field.key = 'url'
				AND coalesce(s.value ->> (field.path || '.addedBy'), ?1) = ?1`, user, string(names))
	})
	if err != nil {
		return err
	}
	for _, channel := range channels {
		if err := c.ForgetEndedStreams(ctx, channel); err != nil {
			return err
		}
	}
	return nil
}
