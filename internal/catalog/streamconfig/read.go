package streamconfig

import (
	"context"

	"shoal/cluster/state"
)

// Index returns a number that changes whenever a setting may have changed.
func (s *Store) Index() uint64 { return s.reader.Index() }

// Read calls read with one version of the Store's state, so that it can compare the settings (see
// ReadAll) with other data. It does nothing until all nodes support settings.
func (s *Store) Read(ctx context.Context, read func(state.Querier) error) error {
	return s.reader.Read(ctx, read)
}

// ReadAll returns the settings of all streams.
func ReadAll(ctx context.Context, q state.Querier) ([]Entry, error) { return readEntries(ctx, q, `1`) }

func readEntries(ctx context.Context, q state.Querier, where string, args ...any) ([]Entry, error) {
	scan := func(r state.Row) (e Entry, err error) {
		err = r.Scan(&e.Stream, &e.Name, &e.JSON, &e.Admin, &e.Node, &e.Key)
		return e, err
	}
	return state.List(ctx, q, "stream settings", scan, `SELECT v.uuid, c.name, c.value, c.admin, c.node, l.key
		FROM stream_config c CROSS JOIN live l USING (video_id) CROSS JOIN video v ON v.id = c.video_id
		WHERE `+where+` ORDER BY c.video_id, c.name`, args...)
}
