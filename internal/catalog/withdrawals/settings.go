package withdrawals

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
)

// settingNamed is an SQL condition for the settings s that a declaration covers. ?1 is the
// declaration's name. It matches that name exactly, or as a prefix if it ends in a slash.
const settingNamed = `(s.name = ?1 OR ?1 GLOB '*/' AND instr(s.name, ?1) = 1)`

// errUnchanged leaves a site setting as it is.
var errUnchanged = errors.New("setting is unchanged")

// OfStreamSettings returns a kind for each declared stream setting that a restore can narrow. To
// narrow a setting is to remove from its older value, such as a backup's, what the newer state no
// longer publishes.
func OfStreamSettings(store *streamconfig.Store) (kinds []Kind) {
	for _, d := range store.Declarations() {
		if !d.Rules.NeedsSummary() {
			continue
		}
		kinds = append(kinds, Fields{
			Info:  Info{Name: "stream setting " + d.Name, Table: "stream_config"},
			Rules: d.Rules,
			List: Query(`SELECT v.uuid || '/' || s.name, v.uuid, s.value FROM stream_config s CROSS JOIN video v ON v.id = s.video_id
				WHERE `+settingNamed+` ORDER BY s.video_id, s.name`, d.Name),
			Update: func(ctx context.Context, key string, newer Newer) error {
				return narrowStreamSetting(ctx, store, d, key, newer)
			},
		})
	}
	return kinds
}

// narrowStreamSetting withdraws from a stored setting what the newer state has withdrawn from it. The key
// is the stream's UUID, a slash and the setting's name.
func narrowStreamSetting(ctx context.Context, store *streamconfig.Store, d *streamconfig.Declaration, key string, newer Newer) error {
	stream, name, _ := strings.Cut(key, "/")
	if !d.Covers(name) {
		return nil // a damaged line
	}
	edit := func(stored *json.RawMessage, admin bool) (*json.RawMessage, bool, error) {
		// A missing setting publishes nothing, unless it is a restriction such as a delay. That one is
		// created, by narrowing an empty object.
		older := "{}"
		if stored != nil {
			older = string(*stored)
		} else if !d.Restricts {
			return nil, false, streamconfig.ErrUnchanged
		}
		narrowed, err := newer.Narrow(older)
		switch {
		case err != nil:
			return nil, false, err
		case narrowed == older:
			return nil, false, streamconfig.ErrUnchanged
		case narrowed == "":
			return nil, false, nil // deletes the setting
		}
		return new(json.RawMessage(narrowed)), admin, nil
	}
	return streamconfig.Modify(ctx, store, media.LiveID(stream), name, edit)
}

// OfSiteSettings returns a kind for each of a store's declarations that has a field to narrow.
func OfSiteSettings(store *siteconfig.Store) (kinds []Kind) {
	for _, d := range store.Declarations() {
		if !d.Rules.NeedsSummary() {
			continue
		}
		kinds = append(kinds, Fields{
			Info:  Info{Name: "site setting " + d.Name, Table: "site_config"},
			Rules: d.Rules,
			List:  Query(`SELECT s.name, '', s.value FROM site_config s WHERE `+settingNamed+` ORDER BY s.name`, d.Name),
			Update: func(ctx context.Context, name string, newer Newer) error {
				return narrowSiteSetting(ctx, store, d, name, newer)
			},
		})
	}
	return kinds
}

// narrowSiteSetting is like narrowStreamSetting, but never creates a setting.
func narrowSiteSetting(ctx context.Context, store *siteconfig.Store, d *siteconfig.Declaration, name string, newer Newer) error {
	if !d.Covers(name) {
		return nil // a damaged line
	}
	_, err := siteconfig.Update(ctx, store, name, func(stored *json.RawMessage) (json.RawMessage, error) {
		if stored == nil {
			return nil, errUnchanged
		}
		narrowed, err := newer.Narrow(string(*stored))
		if err != nil {
			return nil, err
		}
		if narrowed == string(*stored) {
			return nil, errUnchanged
		}
		return json.RawMessage(narrowed), nil
	})
	if errors.Is(err, errUnchanged) {
		return nil
	}
	return err
}
