package stations

import (
	"context"

	"shoal/cluster/state"
)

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
		return state.List(ctx, q, "replays between shows", state.ScanColumn[int64], `SELECT v.id
			FROM episode e CROSS JOIN session s ON s.id = e.session_id CROSS JOIN video v ON v.uuid = s.replay
			WHERE e.name = '' AND v.channel_id = ? AND v.name GLOB '* - ????-??-?? ??:?? UTC'`, channel)
	})
}
