// Package tracks is the music library: it lists an account's uploaded audio files and stores their
// tags.
//
// A track is a video of the catalog, so it shares their storage, privacy and playlists. Tags are
// optional. A track without them, such as one that an earlier release has stored, takes its artist
// and title from its name.
package tracks

import (
	"context"
	"encoding/json"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Track is a video with its tags. Its title is never empty.
type Track struct {
	ID       int64
	UUID     string
	Name     string
	Privacy  catalog.Privacy
	Duration time.Duration
	// Cover is the version of the thumbnail. It is 0 without one, and for a track with video, whose
	// frames a radio station does not broadcast.
	Cover int64
	Tags
}

// Store reads and tags tracks. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
}

// New returns a Store for the replicated state.
func New(p state.Proposer, r state.Reader) *Store { return &Store{proposer: p, reader: r} }

const (
	tagColumns   = `coalesce(t.artist, ''), coalesce(t.title, ''), coalesce(t.album, ''), coalesce(t.isrc, '')`
	coverColumn  = `iif(EXISTS (SELECT 1 FROM recording WHERE video_id = v.id AND has_video), 0, v.poster)`
	trackColumns = `v.id, v.uuid, v.name, v.privacy, v.duration, ` + coverColumn + `, ` + tagColumns
	// audioUploads joins the recordings r that are uploads without video to their videos v.
	audioUploads = ` CROSS JOIN upload u ON u.video_id = r.video_id AND r.has_video = 0 CROSS JOIN video v ON v.id = r.video_id`
)

// read calls f with the SQL that joins videos v to their tags t. Until all nodes are upgraded there
// is no table, and no video has tags.
func (s *Store) read(ctx context.Context, f func(q state.Querier, joinTags string) error) error {
	return s.reader.Read(ctx, func(q state.Querier) error {
		switch ok, err := state.HasTable(ctx, q, "track"); {
		case err != nil:
			return err
		case ok:
			return f(q, ` LEFT JOIN track t ON t.video_id = v.id`)
		}
		return f(q, ` LEFT JOIN (SELECT '' AS artist, '' AS title, '' AS album, '' AS isrc) t`)
	})
}

func scanTrack(r state.Row) (t Track, err error) {
	err = r.Scan(&t.ID, &t.UUID, &t.Name, &t.Privacy, &t.Duration, &t.Cover, &t.Artist, &t.Title, &t.Album, &t.ISRC)
	t.Tags = t.orName(t.Name)
	return t, err
}

// Get returns any video as a track, or catalog.ErrNotFound.
func (s *Store) Get(ctx context.Context, video int64) (t Track, err error) {
	err = s.read(ctx, func(q state.Querier, joinTags string) error {
		t, err = state.One(ctx, q, "track", catalog.ErrNotFound, scanTrack,
			`SELECT `+trackColumns+` FROM video v`+joinTags+` WHERE v.id = ?`, video)
		return err
	})
	return t, err
}

// owned returns the tracks with the given IDs, in that order. It omits those that are not in the
// account's library.
func (s *Store) owned(ctx context.Context, account int64, ids []int64) (all []Track, err error) {
	list, err := json.Marshal(ids)
	if err != nil {
		return nil, err
	}
	err = s.read(ctx, func(q state.Querier, joinTags string) error {
		all, err = state.List(ctx, q, "tracks", scanTrack,
			`SELECT `+trackColumns+` FROM json_each(?) j CROSS JOIN recording r ON r.video_id = j.value`+
				audioUploads+joinTags+` WHERE v.account_id = ? ORDER BY j.key`, string(list), account)
		return err
	})
	return all, err
}

// SetTags stores the tags of an uploaded file. It returns state.ErrNotYet until all nodes are
// upgraded.
func (s *Store) SetTags(ctx context.Context, video string, t Tags) error {
	t = t.sanitized()
	_, err := s.proposer.Propose(ctx, setTags{[]taggedVideo{{
		UUID:   video,
		Name:   "", // keeps the video's name
		Artist: t.Artist,
		Title:  t.Title,
		Album:  t.Album,
		ISRC:   t.ISRC,
	}}})
	return err
}

// edit changes the tags of tracks, and renames those whose artist or title has changed.
func (s *Store) edit(ctx context.Context, all []Track, change func(*Tags)) error {
	var c setTags
	for _, track := range all {
		t, name := track.Tags, ""
		change(&t)
		t = t.sanitized()
		if t.Artist != track.Artist || t.Title != track.Title {
			name = t.Name()
		}
		c.Tracks = append(c.Tracks, taggedVideo{
			UUID:   track.UUID,
			Name:   name,
			Artist: t.Artist,
			Title:  t.Title,
			Album:  t.Album,
			ISRC:   t.ISRC,
		})
	}
	_, err := s.proposer.Propose(ctx, c)
	return err
}

// Entry is an element of a playlist, with what a station needs to choose among them.
type Entry struct {
	Video       int64
	UUID        string
	Account     int64 // the video's owner
	Privacy     catalog.Privacy
	Artist      string
	Duration    time.Duration // of the whole video
	Start, Stop time.Duration // a Stop of 0 is the video's end
	Silence     Silence
}

// Playlist returns the elements of a playlist that have a recording, in order.
func (s *Store) Playlist(ctx context.Context, playlist int64) (all []Entry, err error) {
	var e Entry
	var name string
	var privacy, duration, start, stop, leading, trailing int64 // named types would be scanned by reflection
	var pauses map[int64][]Pause
	visit := func(r state.Row) error {
		err := r.Scan(&e.Video, &e.UUID, &e.Account, &privacy, &e.Artist, &name, &duration, &start, &stop, &leading, &trailing)
		e.Silence = Silence{Leading: time.Duration(leading), Trailing: time.Duration(trailing), Pauses: pauses[e.Video]}
		// The query returns the name only if the track has no title tag. The artist then comes from it.
		e.Privacy, e.Artist = catalog.Privacy(privacy), Tags{Artist: e.Artist}.orName(name).Artist
		e.Duration, e.Start, e.Stop = time.Duration(duration), time.Duration(start)*time.Second, time.Duration(stop)*time.Second
		all = append(all, e)
		return err
	}
	err = s.read(ctx, func(q state.Querier, joinTags string) error {
		length, err := state.Value[int](ctx, q, "playlist length", `SELECT count(*) FROM playlist_video WHERE playlist = ?`, playlist)
		if err != nil {
			return err
		}
		joinSilence, err := silenceJoin(ctx, q)
		if err != nil {
			return err
		}
		pauses, err = readPauses(ctx, q, `v.id IN (SELECT video FROM playlist_video WHERE playlist = ?)`, playlist)
		if err != nil {
			return err
		}
		// In the query, e is a playlist element, v its video, t its tags, and s the silence at its
		// start and end.
		all = make([]Entry, 0, length)
		return state.Each(ctx, q, "playlist tracks", visit, `SELECT v.id, v.uuid, v.account_id, v.privacy,
			coalesce(t.artist, ''), iif(t.title <> '', '', v.name), v.duration, coalesce(e.start, 0), coalesce(e.stop, 0),
			coalesce(s.leading, 0), coalesce(s.trailing, 0)
			FROM playlist_video e CROSS JOIN video v ON v.id = e.video`+joinTags+joinSilence+`
			WHERE e.playlist = ? AND EXISTS (SELECT 1 FROM recording WHERE video_id = v.id) ORDER BY e.place`, playlist)
	})
	return all, err
}
