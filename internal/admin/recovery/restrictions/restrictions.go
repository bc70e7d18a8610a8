// Package restrictions lists what a catalog withholds from the public and which access it has
// revoked, and applies such a list to an older copy of that catalog.
package restrictions

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
)

// Kind is the type of a restriction's subject.
type Kind string

// Kinds of restrictions.
const (
	Video            Kind = "video"
	Playlist         Kind = "playlist"
	DeletedRecording Kind = "deletedRecording"
	Site             Kind = "site"    // the first entry of a list
	Grant            Kind = "grant"   // listed only so that the next list can tell when it is gone
	Revoked          Kind = "revoked" // a former Grant
)

// Restriction describes the widest audience that its subject may have. Its JSON form is stored.
type Restriction struct {
	Kind        Kind   `json:"kind"`
	UUID        string `json:"uuid,omitempty"`
	Session     string `json:"session,omitempty"`     // the video's recording
	Fingerprint string `json:"fingerprint,omitempty"` // of a site or a grant

	Privacy       catalog.Privacy `json:"privacy,omitempty"`
	Passwords     []string        `json:"passwords,omitempty"` // hashes
	NoDownload    bool            `json:"noDownload,omitempty"`
	ReplayPrivacy catalog.Privacy `json:"replayPrivacy,omitempty"` // of a stream's next replay; 0 for no limit
	TrimStart     time.Duration   `json:"trimStart,omitempty"`
	TrimEnd       time.Duration   `json:"trimEnd,omitempty"` // 0 for the end of the recording
}

func (r Restriction) id() string { return cmp.Or(r.UUID, r.Fingerprint) }

// In these queries, privacy 1 is catalog.Public, 3 is Private, 5 is PasswordProtected and 9 is
// RemotePublic. The table news remembers deleted videos and playlists that were once public. The
// filter of videosQuery does not use the joined recording, so that it is read only for listed videos.
const (
	videosQuery = `SELECT v.uuid, coalesce(r.session, ''), v.privacy, NOT v.download,
			CASE v.privacy WHEN 5 THEN
				(SELECT json_group_array(hash ORDER BY position) FROM video_password WHERE video_id = v.id) END,
			CASE WHEN l.video_id IS NULL THEN 0 WHEN l.save_replay THEN l.replay_privacy ELSE 3 END AS replay,
			coalesce(t.start_at, 0), coalesce(t.end_at, 0)
		FROM video v
		LEFT JOIN live l ON l.video_id = v.id
		LEFT JOIN recording r ON r.video_id = v.id
		LEFT JOIN trim t ON t.session = r.session
		WHERE v.privacy <> 9 AND (v.privacy <> 1 OR NOT v.download OR replay > 1
			OR v.id IN (SELECT video_id FROM trim CROSS JOIN recording USING (session) WHERE start_at + end_at > 0))
		ORDER BY v.id`
	deletedVideosQuery = `SELECT video, '', 3 FROM news
		WHERE gone AND instr(video, '/') = 0 AND video NOT IN (SELECT uuid FROM video)`
	deletedRecordingsQuery = `SELECT '', session, 3 FROM deleted_recording
		WHERE session NOT IN (SELECT session FROM recording)`
	playlistsQuery        = `SELECT uuid, '', privacy FROM playlist WHERE privacy NOT IN (1, 9) AND NOT later`
	deletedPlaylistsQuery = `SELECT substr(video, instr(video, '/') + 1) AS list, '', 3 FROM news
		WHERE gone AND instr(video, '/') > 0 AND list NOT IN (SELECT uuid FROM playlist)`
)

// Each calls visit for the site and each of its restrictions and grants. It omits what is entirely public.
func Each(ctx context.Context, r *grants.Registry, visit func(Restriction) error) error {
	sources := []struct {
		table, query string
		scan         func(state.Row) (Restriction, error)
	}{
		{"trim", videosQuery, scanVideo},
		{"news", deletedVideosQuery, privacyScanner(Video)},
		{"deleted_recording", deletedRecordingsQuery, privacyScanner(DeletedRecording)},
		{"playlist", playlistsQuery, privacyScanner(Playlist)},
		{"playlist", deletedPlaylistsQuery, privacyScanner(Playlist)},
	}
	return r.Reader.Read(ctx, func(q state.Querier) error {
		key, err := grants.ReadSiteKey(ctx, q)
		if err != nil {
			return err
		}
		if err := visit(Restriction{Kind: Site, Fingerprint: key.Fingerprint()}); err != nil {
			return err
		}
		for _, source := range sources {
			err := eachRow(ctx, q, source.table, source.query, func(row state.Row) error {
				restriction, err := source.scan(row)
				if err != nil {
					return err
				}
				return visit(restriction)
			})
			if err != nil {
				return err
			}
		}
		ids, err := r.Snapshot(ctx, q)
		for _, id := range ids {
			err = cmp.Or(err, visit(Restriction{Kind: Grant, Fingerprint: id}))
		}
		return err
	})
}

// eachRow runs a query unless its table is missing, as during an upgrade from an early release.
func eachRow(ctx context.Context, q state.Querier, table, query string, visit func(state.Row) error, args ...any) error {
	exists, err := state.HasTable(ctx, q, table)
	if err != nil || !exists {
		return err
	}
	return state.Each(ctx, q, "restrictions", visit, query, args...)
}

func scanVideo(row state.Row) (Restriction, error) {
	r := Restriction{Kind: Video}
	var passwords []byte
	err := row.Scan(&r.UUID, &r.Session, &r.Privacy, &r.NoDownload, &passwords, &r.ReplayPrivacy, &r.TrimStart, &r.TrimEnd)
	if err == nil && passwords != nil {
		err = json.Unmarshal(passwords, &r.Passwords)
	}
	return r, err
}

func privacyScanner(kind Kind) func(state.Row) (Restriction, error) {
	return func(row state.Row) (Restriction, error) {
		r := Restriction{Kind: kind}
		err := row.Scan(&r.UUID, &r.Session, &r.Privacy)
		return r, err
	}
}
