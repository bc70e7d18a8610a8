package grants

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// View is a consistent view of the replicated state, from which a Kind.List reads its grants. It
// also records which tables and settings were read.
type View struct {
	state.Querier
	tables map[string]bool // those that were passed to Rows
	// These have the patterns that were passed to InStreams and InSite.
	streamSettings, siteSettings map[string]bool
}

func newView(q state.Querier) View {
	return View{Querier: q, tables: map[string]bool{}, streamSettings: map[string]bool{}, siteSettings: map[string]bool{}}
}

// ListedSettings returns the GLOB patterns of the settings in which a kind finds its grants.
func (k *Kind) ListedSettings(ctx context.Context, q state.Querier) (ofStreams, ofSite []string, err error) {
	v := newView(q)
	_, err = k.List(ctx, v)
	return slices.Collect(maps.Keys(v.streamSettings)), slices.Collect(maps.Keys(v.siteSettings)), err
}

// Rows lists the results of a query. The table argument has two uses:
//   - If that table does not exist yet, as during an upgrade, there are no results. It must
//     therefore be the most recently introduced of the tables that the query reads.
//   - Registry.Revoke watches that table to notice that a grant was replaced. It must therefore
//     change with every replacement.
func Rows[T any](ctx context.Context, v View, table string, scan func(state.Row) (T, error), query string, args ...any) ([]T, error) {
	v.tables[table] = true
	exists, err := state.HasTable(ctx, v.Querier, table)
	if err != nil {
		return nil, err
	}
	if !exists {
		return nil, nil
	}
	return state.List(ctx, v.Querier, "grants", scan, query, args...)
}

// Stored is a value that belongs to a video, such as a stream's setting.
type Stored[T any] struct {
	Place
	Name    string // of the setting
	Value   T
	ByAdmin bool // an administrator saved the setting
}

// Grant returns a grant whose subject is the stream.
func (s Stored[T]) Grant(item, version string) Grant {
	return Grant{Subject: string(s.Stream), Item: item, Version: version, Place: s.Place, ByAdmin: s.ByAdmin}
}

// VideoRows is like Rows, and adds each row's Place. The query selects a video's ID, and Stored's
// Name, Value, ByAdmin and Ended. It can use the tables of catalog.WithSavedStreams. The query
// becomes the table "found" (f), which is joined to its video v, channel c and account a.
func VideoRows(ctx context.Context, v View, table, query string, args ...any) ([]Stored[string], error) {
	with, err := catalog.WithSavedStreams(ctx, v.Querier)
	if err != nil {
		return nil, err
	}
	scan := func(row state.Row) (s Stored[string], err error) {
		err = row.Scan(&s.Stream, &s.Title, &s.Channel, &s.Owner, &s.Name, &s.Value, &s.ByAdmin, &s.Ended)
		return s, err
	}
	return Rows(ctx, v, table, scan, with+`, found (video_id, name, value, admin, ended) AS (`+query+`)
		SELECT v.uuid, v.name, c.id, coalesce(a.user_id, 0), f.name, f.value, f.admin, f.ended
		FROM found f CROSS JOIN video v ON v.id = f.video_id
		CROSS JOIN channel c ON c.id = v.channel_id CROSS JOIN account a ON a.id = c.account_id
		ORDER BY v.id, f.name`, args...)
}

// ChannelPlace returns the Place of a channel, or the zero value if it has been deleted.
func ChannelPlace(ctx context.Context, v View, channel int64) (Place, error) {
	scan := func(row state.Row) (p Place, err error) {
		err = row.Scan(&p.Channel, &p.Title, &p.Owner)
		return p, err
	}
	return state.One(ctx, v.Querier, "a channel", nil, scan,
		`SELECT c.id, c.name, coalesce(a.user_id, 0) FROM channel c JOIN account a ON a.id = c.account_id WHERE c.id = ?`, channel)
}

// InStreams returns a Kind.List for the per-stream settings whose names match a GLOB pattern. It
// includes the saved settings of ended one-time streams, for which the query's last column (Ended)
// is 1. The grantsOf function returns the grants in one setting.
func InStreams[T any](pattern string, grantsOf func(Stored[T]) []Grant) func(context.Context, View) ([]Grant, error) {
	return func(ctx context.Context, v View) (all []Grant, err error) {
		v.streamSettings[pattern] = true
		rows, err := VideoRows(ctx, v, "stream_config", `SELECT video_id, name, value, admin, 0 FROM stream_config WHERE name GLOB ?1
			UNION ALL SELECT video_id, name, value, admin, 1 FROM saved_setting WHERE name GLOB ?1`, pattern)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			setting := Stored[T]{Place: row.Place, Name: row.Name, ByAdmin: row.ByAdmin}
			if err := json.Unmarshal([]byte(row.Value), &setting.Value); err != nil {
				return nil, fmt.Errorf("decode %s setting: %w", row.Name, err)
			}
			all = append(all, grantsOf(setting)...)
		}
		return all, nil
	}
}

// InSite returns a Kind.List for the instance-wide settings whose names match a GLOB pattern. The
// setting's name becomes the subject of its grants.
func InSite[T any](pattern string, grantsOf func(T) []Grant) func(context.Context, View) ([]Grant, error) {
	type setting struct{ name, value string }
	scan := func(row state.Row) (s setting, err error) {
		err = row.Scan(&s.name, &s.value)
		return s, err
	}
	return func(ctx context.Context, v View) (all []Grant, err error) {
		v.siteSettings[pattern] = true
		rows, err := Rows(ctx, v, "site_config", scan, `SELECT name, value FROM site_config WHERE name GLOB ? ORDER BY name`, pattern)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			var value T
			if err := json.Unmarshal([]byte(row.value), &value); err != nil {
				return nil, fmt.Errorf("decode %s setting: %w", row.name, err)
			}
			for _, g := range grantsOf(value) {
				g.Subject = row.name
				all = append(all, g)
			}
		}
		return all, nil
	}
}
