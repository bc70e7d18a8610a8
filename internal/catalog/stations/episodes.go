package stations

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
)

// defaultName is a GLOB pattern for the name of a replay that nobody has renamed.
const defaultName = `* - ????-??-?? ??:?? UTC`

// hasDefaultName returns an SQL condition that is true if nobody has renamed the replay v. Without a
// confirmed clock, its name has a number in place of the time.
func hasDefaultName(ctx context.Context, q state.Querier) (string, error) {
	isNumbered, err := catalog.HasNumberedTitle(ctx, q)
	return `(v.name GLOB '` + defaultName + `' OR ` + isNumbered + `)`, err
}

// SetEpisode records the name of the show that a session is recording, or "" between shows. The
// show cannot be derived from the session's start time, because that time changes when the clock is
// corrected.
func (s *Store) SetEpisode(ctx context.Context, session, name string) error {
	_, err := s.proposer.Propose(ctx, setEpisode{session, name})
	return err
}

// Episode returns the show name that SetEpisode recorded for a session. ok is false if SetEpisode
// was never called for the session.
func (s *Store) Episode(ctx context.Context, session string) (name string, ok bool, err error) {
	names, err := state.Get(ctx, state.TableReader(s.reader, "episode"), func(q state.Querier) ([]string, error) {
		return state.List(ctx, q, "episode", state.ScanColumn[string],
			`SELECT name FROM episode WHERE session_id = (SELECT id FROM session WHERE uuid = ?)`, session)
	})
	if len(names) == 0 {
		return "", false, err
	}
	return names[0], true, err
}

// ReplaysBetweenShows returns the IDs of a channel's replays that were recorded between scheduled
// shows. It omits replays that no longer have their default name, because a replay that the owner
// has renamed counts as an episode.
func (s *Store) ReplaysBetweenShows(ctx context.Context, channel int64) ([]int64, error) {
	return state.Get(ctx, state.TableReader(s.reader, "episode"), func(q state.Querier) ([]int64, error) {
		isDefault, err := hasDefaultName(ctx, q)
		if err != nil {
			return nil, err
		}
		parts, err := partsTable(ctx, q)
		if err != nil {
			return nil, err
		}
		// The first SELECT lists whole sessions. The second lists the replays that a user has cut on the
		// timeline, which partsTable defines as the table edited.
		return state.List(ctx, q, "replays between shows", state.ScanColumn[int64], `WITH `+parts+` SELECT v.id
			FROM episode e CROSS JOIN session s ON s.id = e.session_id CROSS JOIN video v ON v.uuid = s.replay
			WHERE e.name = '' AND v.channel_id = ?1 AND `+isDefault+`
			UNION SELECT v.id FROM edited part CROSS JOIN session s ON s.uuid = part.begins_in
				CROSS JOIN episode e ON e.session_id = s.id CROSS JOIN video v ON v.id = part.video_id
			WHERE part.is_music AND e.name = '' AND v.channel_id = ?1 AND `+isDefault, channel)
	})
}

// PublishedMusic returns the UUIDs of a stream's replays that are neither shows, nor renamed, nor
// private. It includes the videos that a change of codec has split off from such replays. Such a
// video has its replay's channel and publication time, and a label in parentheses after the name.
func (s *Store) PublishedMusic(ctx context.Context, id media.LiveID) ([]string, error) {
	return state.Get(ctx, state.TableReader(s.reader, "episode"), func(q state.Querier) ([]string, error) {
		isDefault, err := hasDefaultName(ctx, q)
		if err != nil {
			return nil, err
		}
		parts, err := partsTable(ctx, q)
		if err != nil {
			return nil, err
		}
		// partsTable defines the table edited, whose rows are the replays that a user has cut on the
		// timeline. The table music has both those and the uncut replays. The last SELECT lists the
		// videos that were split off.
		return state.List(ctx, q, "published music", state.ScanColumn[string], `WITH `+parts+`, music AS (
				SELECT v.uuid, v.privacy, v.channel_id, v.published FROM session s CROSS JOIN video v ON v.uuid = s.replay
				WHERE s.video_id = (SELECT id FROM video WHERE uuid = ?1) AND `+isDefault+`
					AND NOT EXISTS (SELECT 1 FROM episode WHERE session_id = s.id AND name <> '')
				UNION SELECT v.uuid, v.privacy, v.channel_id, v.published FROM edited part CROSS JOIN video v ON v.id = part.video_id
				WHERE part.is_music AND part.stream_id = (SELECT id FROM video WHERE uuid = ?1) AND `+isDefault+`)
			SELECT uuid FROM music WHERE privacy <> ?3
			UNION ALL SELECT uuid FROM video WHERE privacy <> ?3 AND (name GLOB ?2 || ' (*)' OR name GLOB '* - #[0-9]* (*)')
				AND (+channel_id, +published) IN (SELECT channel_id, published FROM music)`, string(id), defaultName, catalog.Private)
	})
}

// PublishOnlyShows sets a station's Settings.Publish to PublishShows. It returns catalog.ErrNotFound
// if the stream is not a station.
func (s *Store) PublishOnlyShows(ctx context.Context, id media.LiveID) error {
	found, err := streamconfig.Update(ctx, s.settings, id, StationSetting, func(settings *Settings, _ bool) bool {
		settings.Publish = PublishShows
		return true
	})
	if err == nil && !found {
		return catalog.ErrNotFound
	}
	return err
}
