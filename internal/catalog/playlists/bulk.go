package playlists

import (
	"context"
	"encoding/json"
	"fmt"

	"shoal/cluster/state"
)

// AddAll appends the videos that exist and that a playlist does not have yet. It can return
// ErrNotFound or ErrFull, and returns state.ErrNotYet until all nodes are upgraded.
func (p *Playlists) AddAll(ctx context.Context, playlist int64, videos []int64) error {
	return p.propose(ctx, addAll{Playlist: playlist, Videos: videos})
}

// RemoveAll removes every occurrence of the videos from a playlist. It returns state.ErrNotYet until
// all nodes are upgraded.
func (p *Playlists) RemoveAll(ctx context.Context, playlist int64, videos []int64) error {
	return p.propose(ctx, removeAll{Playlist: playlist, Videos: videos})
}

// addV2 is like add, which inserts one video, but has the higher limit maxLength, and also limits
// the elements in all of the account's playlists.
type addV2 add

func (addV2) Kind() string { return "playlists.video.add/2" }

func (a addV2) Apply(tx *state.Tx) (any, error) {
	id, err := add(a).apply(tx, maxLength)
	if err != nil {
		return nil, err
	}
	// The new element is already inserted and counted, so check for 0 more. An error rolls the
	// insertion back.
	return id, checkLength(tx, a.Playlist, 0)
}

// checkLength returns ErrFull if adding the given number of elements would exceed the limit of the
// playlist (maxLength) or of its account (maxElements).
func checkLength(tx *state.Tx, playlist int64, more int) error {
	p, err := loadPlaylist(tx, playlist)
	if err != nil {
		return err
	}
	var length, total int
	if err := tx.QueryRow(`SELECT count(*) FILTER (WHERE playlist = ?), count(*) FROM playlist_video
		WHERE playlist IN (SELECT id FROM playlist WHERE account = ?)`, playlist, p.Account).Scan(&length, &total); err != nil {
		return fmt.Errorf("count playlist videos: %w", err)
	}
	if length+more > maxLength || total+more > maxElements {
		return ErrFull
	}
	return nil
}

// addAll is the Raft command behind AddAll.
type addAll struct {
	Playlist int64   `json:"playlist"`
	Videos   []int64 `json:"videos"`
}

func (addAll) Kind() string { return "playlists.videos.add/1" }

func (a addAll) Apply(tx *state.Tx) (any, error) {
	// List the videos that the playlist lacks, in the order of the request (j.key). The unary plus
	// makes SQLite search by video instead of scanning the playlist.
	missing, err := state.List(context.Background(), tx, "videos to add", state.ScanColumn[int64], `SELECT v.id
		FROM json_each(?) j CROSS JOIN video v ON v.id = j.value
		WHERE NOT EXISTS (SELECT 1 FROM playlist_video WHERE video = v.id AND +playlist = ?)
		GROUP BY v.id ORDER BY min(j.key)`, jsonList(a.Videos), a.Playlist)
	if err == nil {
		err = checkLength(tx, a.Playlist, len(missing))
	}
	if err != nil {
		return nil, err
	}
	if len(missing) == 0 {
		return nil, nil
	}
	for _, video := range missing {
		if _, err := (add{Playlist: a.Playlist, Video: video}).insert(tx); err != nil {
			return nil, err
		}
	}
	return nil, touch(tx, a.Playlist)
}

// removeAll is the Raft command behind RemoveAll.
type removeAll addAll

func (removeAll) Kind() string { return "playlists.videos.remove/1" }

func (r removeAll) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`DELETE FROM playlist_video WHERE +playlist = ? AND video IN (SELECT value FROM json_each(?))`,
		r.Playlist, jsonList(r.Videos))
	if err != nil {
		return nil, err
	}
	if n == 0 {
		return nil, nil
	}
	return nil, touch(tx, r.Playlist)
}

func jsonList(ids []int64) string {
	text, _ := json.Marshal(ids) // integers cannot fail
	return string(text)
}
