package tracks

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Class selects videos by their privacy.
type Class string

// The classes. Each is an SQL condition on the video v, in which privacy 1 is catalog.Public and 3
// is catalog.Private.
const (
	Any        Class = `true`
	Public     Class = `v.privacy = 1`
	NotPublic  Class = `v.privacy <> 1`
	NotPrivate Class = `v.privacy <> 3`
)

// Find returns the privacy, by UUID, of up to limit videos from the start of a playlist. A limit of
// -1 means all. It considers only videos of the given class that have a recording, and that are
// public or belong to the account. If few match, it is much cheaper than Playlist.
func (s *Store) Find(ctx context.Context, playlist, account int64, class Class, limit int) (map[string]catalog.Privacy, error) {
	found := map[string]catalog.Privacy{}
	return found, s.reader.Read(ctx, func(q state.Querier) error {
		return state.Each(ctx, q, "playlist privacy", func(r state.Row) error {
			var uuid string
			var privacy catalog.Privacy
			err := r.Scan(&uuid, &privacy)
			found[uuid] = privacy
			return err
		}, `SELECT v.uuid, v.privacy FROM playlist_video e CROSS JOIN video v ON v.id = e.video
			WHERE e.playlist = ? AND `+string(class)+` AND (v.privacy = 1 OR v.account_id = ?)
			AND EXISTS (SELECT 1 FROM recording WHERE video_id = v.id) ORDER BY e.place LIMIT ?`, playlist, account, limit)
	})
}

// Sessions returns the sessions of the recordings of all uploaded audio files.
func (s *Store) Sessions(ctx context.Context) (map[string]bool, error) {
	sessions := map[string]bool{}
	return sessions, s.reader.Read(ctx, func(q state.Querier) error {
		return state.Each(ctx, q, "recordings of tracks", func(r state.Row) error {
			var session string
			err := r.Scan(&session)
			sessions[session] = true
			return err
		}, `SELECT r.session FROM recording r`+audioUploads)
	})
}
