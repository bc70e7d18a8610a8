package playlists

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Limits. On every node, a playlist takes up to 1.2 kB and an entry about 60 bytes. Raft commands
// enforce these values and must behave the same in every release, so changing a value requires a
// new command.
const (
	maxPerAccount = 200
	maxLength     = 50_000  // elements of a playlist
	maxElements   = 200_000 // in all playlists of an account
	maxVideos     = 1_000   // replaces maxLength for remote playlists, and until all nodes are upgraded
)

// Errors. errors.Is compares their codes.
var (
	ErrNotFound   = &state.Refusal{Code: "playlist_not_found", Text: "Playlist or playlist entry not found."}
	ErrWatchLater = &state.Refusal{
		Code: "playlist_later",
		Text: "The “Watch later” playlist cannot be edited or deleted. You can only change its videos.",
	}
	ErrChannelRequired = &state.Refusal{Code: "playlist_channel", Text: "A public playlist must be assigned to one of your channels."}
	ErrFull            = &state.Refusal{
		Code: "playlist_full",
		Text: fmt.Sprintf("Playlist limit reached. An account can have up to %d playlists with up to %d videos each, and %d in total.",
			maxPerAccount, maxLength, maxElements),
	}
)

// create is the command that creates a playlist. Its result is the new ID.
type create struct {
	UUID        string          `json:"uuid"`
	Account     int64           `json:"account"`
	Channel     int64           `json:"channel,omitempty"`
	Name        string          `json:"name"`
	Description string          `json:"description,omitempty"`
	Privacy     catalog.Privacy `json:"privacy"`
}

func (create) Kind() string { return "playlists.create/1" }

func (c create) Apply(tx *state.Tx) (any, error) {
	var exists, full bool
	if err := tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM account WHERE id = ?1 AND user_id IS NOT NULL),
		(SELECT count(*) FROM playlist WHERE account = ?1) >= ?2`,
		c.Account, maxPerAccount).Scan(&exists, &full); err != nil {
		return nil, fmt.Errorf("count playlists: %w", err)
	}
	switch {
	case !exists:
		return nil, ErrNotFound
	case full:
		return nil, ErrFull
	}
	if err := checkChannel(tx, c.Account, c.Channel, c.Privacy); err != nil {
		return nil, err
	}
	id, err := tx.NextID("playlist")
	if err != nil {
		return nil, err
	}
	now := tx.Now().UnixMilli()
	_, err = tx.Exec(`INSERT INTO playlist (id, uuid, account, channel, later, name, description, privacy, created, updated)
		VALUES (?1, ?2, ?3, nullif(?4, 0), 0, ?5, ?6, ?7, ?8, ?8)`,
		id, c.UUID, c.Account, c.Channel, c.Name, c.Description, c.Privacy, now)
	return id, err
}

// checkChannel returns ErrChannelRequired for a public playlist without a channel, or for a channel
// of another account.
func checkChannel(tx *state.Tx, account, channel int64, privacy catalog.Privacy) error {
	var ownsChannel bool
	if err := tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM channel WHERE id = ? AND account_id = ?)`, channel, account).
		Scan(&ownsChannel); err != nil {
		return fmt.Errorf("look up playlist channel: %w", err)
	}
	if channel != 0 && !ownsChannel || channel == 0 && privacy == catalog.Public {
		return ErrChannelRequired
	}
	return nil
}

// change is the command that updates a playlist. It sets the fields that are not nil.
type change struct {
	ID          int64            `json:"id"`
	Channel     *int64           `json:"channel,omitempty"` // 0 for none
	Name        *string          `json:"name,omitempty"`
	Description *string          `json:"description,omitempty"`
	Privacy     *catalog.Privacy `json:"privacy,omitempty"`
}

func (change) Kind() string { return "playlists.change/1" }

func (c change) Apply(tx *state.Tx) (any, error) {
	p, err := loadPlaylist(tx, c.ID)
	if err != nil {
		return nil, err
	}
	if p.Later {
		return nil, ErrWatchLater
	}
	if c.Channel != nil {
		p.Channel = *c.Channel
	}
	if c.Privacy != nil {
		p.Privacy = *c.Privacy
	}
	if err := checkChannel(tx, p.Account, p.Channel, p.Privacy); err != nil {
		return nil, err
	}
	_, err = tx.Exec(`UPDATE playlist SET channel = nullif(?, 0), privacy = ?,
		name = coalesce(?, name), description = coalesce(?, description), updated = ? WHERE id = ?`,
		p.Channel, p.Privacy, c.Name, c.Description, tx.Now().UnixMilli(), c.ID)
	return nil, err
}

// loadPlaylist reads the fields of a playlist that commands check.
func loadPlaylist(tx *state.Tx, id int64) (p Playlist, err error) {
	err = tx.QueryRow(`SELECT account, coalesce(channel, 0), later, privacy FROM playlist WHERE id = ?`, id).
		Scan(&p.Account, &p.Channel, &p.Later, &p.Privacy)
	return p, state.RowError(err, "playlist", ErrNotFound)
}

// drop deletes a playlist.
type drop struct {
	ID int64 `json:"id"`
}

func (drop) Kind() string { return "playlists.drop/1" }

func (d drop) Apply(tx *state.Tx) (any, error) {
	p, err := loadPlaylist(tx, d.ID)
	if err != nil {
		return nil, err
	}
	if p.Later {
		return nil, ErrWatchLater
	}
	_, err = tx.Exec(`DELETE FROM playlist WHERE id = ?`, d.ID)
	return nil, err
}

// add appends a video to a playlist. Its result is the new element's ID.
type add struct {
	Playlist int64  `json:"playlist"`
	Video    int64  `json:"video"`
	Start    *int64 `json:"start,omitempty"`
	Stop     *int64 `json:"stop,omitempty"`
}

func (add) Kind() string { return "playlists.video.add/1" }

func (a add) Apply(tx *state.Tx) (any, error) { return a.apply(tx, maxVideos) }

func (a add) apply(tx *state.Tx, limit int) (any, error) {
	var exists, full bool
	if err := tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM playlist WHERE id = ?1) AND EXISTS (SELECT 1 FROM video WHERE id = ?2),
		(SELECT count(*) FROM playlist_video WHERE playlist = ?1) >= ?3`, a.Playlist, a.Video, limit).Scan(&exists, &full); err != nil {
		return nil, fmt.Errorf("count playlist videos: %w", err)
	}
	switch {
	case !exists:
		return nil, ErrNotFound
	case full:
		return nil, ErrFull
	}
	id, err := a.insert(tx)
	if err != nil {
		return nil, err
	}
	return id, touch(tx, a.Playlist)
}

func (a add) insert(tx *state.Tx) (int64, error) {
	id, err := tx.NextID("playlist_video")
	if err != nil {
		return 0, err
	}
	_, err = tx.Exec(`INSERT INTO playlist_video (id, playlist, video, place, start, stop)
		VALUES (?1, ?2, ?3, (SELECT coalesce(max(place), 0) + 1 FROM playlist_video WHERE playlist = ?2), ?4, ?5)`,
		id, a.Playlist, a.Video, a.Start, a.Stop)
	return id, err
}

// touch sets a playlist's update time.
func touch(tx *state.Tx, playlist int64) error {
	_, err := tx.Exec(`UPDATE playlist SET updated = ? WHERE id = ?`, tx.Now().UnixMilli(), playlist)
	return err
}

// setTimes sets an element's start and stop times.
type setTimes struct {
	Playlist int64  `json:"playlist"`
	Element  int64  `json:"element"`
	Start    *int64 `json:"start,omitempty"`
	Stop     *int64 `json:"stop,omitempty"`
}

func (setTimes) Kind() string { return "playlists.video.cut/1" }

func (c setTimes) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`UPDATE playlist_video SET start = ?, stop = ? WHERE id = ? AND playlist = ?`, c.Start, c.Stop, c.Element, c.Playlist)
	if err == nil && n == 0 {
		return nil, ErrNotFound
	}
	return nil, errors.Join(err, touch(tx, c.Playlist))
}

// remove deletes an element.
type remove struct {
	Playlist int64 `json:"playlist"`
	Element  int64 `json:"element"`
}

func (remove) Kind() string { return "playlists.video.remove/1" }

func (r remove) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`DELETE FROM playlist_video WHERE id = ? AND playlist = ?`, r.Element, r.Playlist)
	if err == nil && n == 0 {
		return nil, ErrNotFound
	}
	return nil, errors.Join(err, touch(tx, r.Playlist))
}

// move is the command that reorders a playlist. From is the position of the first element to move,
// and Count is the number of elements. They are inserted after the position given by After, or at
// the beginning if After is 0. Positions start at 1.
type move struct {
	Playlist int64 `json:"playlist"`
	From     int   `json:"from"`
	Count    int   `json:"count"`
	After    int   `json:"after"`
}

func (move) Kind() string { return "playlists.video.move/1" }

func (m move) Apply(tx *state.Tx) (any, error) {
	elementIDs, err := state.List(context.Background(), tx, "playlist order", state.ScanColumn[int64],
		`SELECT id FROM playlist_video WHERE playlist = ? ORDER BY place`, m.Playlist)
	if err != nil {
		return nil, err
	}
	rangeOK := m.From >= 1 && m.From <= len(elementIDs) && m.Count >= 1 && m.Count <= len(elementIDs)-m.From+1
	if !rangeOK || m.After < 0 || m.After > len(elementIDs) {
		return nil, ErrNotFound
	}
	first, end := m.From-1, m.From-1+m.Count
	if m.After >= first && m.After <= end {
		return nil, nil // already in place
	}
	moved := slices.Clone(elementIDs[first:end])
	rest := slices.Delete(slices.Clone(elementIDs), first, end)
	insertAt := m.After
	// The moved elements are no longer in rest, so a position after them is lower by their number.
	if insertAt > first {
		insertAt -= m.Count
	}
	// Renumber the elements. In the query, j.value is an element's ID and j.key is its new index.
	if _, err := tx.Exec(`UPDATE playlist_video AS e SET place = j.key + 1
		FROM json_each(?) j WHERE e.id = j.value AND e.place <> j.key + 1`,
		jsonList(slices.Insert(rest, insertAt, moved...))); err != nil {
		return nil, err
	}
	return nil, touch(tx, m.Playlist)
}
