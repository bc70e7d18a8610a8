package playlists

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Playlist is an account's list of videos.
type Playlist struct {
	ID          int64
	UUID        string
	Account     int64 // catalog ID
	Channel     int64 // catalog ID; 0 for none
	Later       bool  // this is the account's "Watch later" playlist
	Name        string
	Description string
	Privacy     catalog.Privacy // Public, Unlisted, Private or RemotePublic
	Created     time.Time
	Updated     time.Time
	Videos      int    // number of elements
	First       int64  // ID of the first video; 0 for none
	URL         string // ActivityPub ID, if remote
}

// SharedAs reports whether an anonymous viewer may see the playlist. The ref argument is the
// identifier in the request: a numeric ID, UUID or short UUID. An unlisted playlist is not visible
// by its numeric ID, which can be guessed.
func (p *Playlist) SharedAs(ref string) bool {
	if p.Privacy != catalog.Unlisted {
		return p.Privacy != catalog.Private
	}
	_, err := strconv.ParseInt(ref, 10, 64)
	isNumericID := err == nil
	return !isNumericID
}

// Element is a video in a playlist.
type Element struct {
	ID       int64
	Position int    // from 1
	Video    int64  // catalog ID
	Start    *int64 // seconds into the video; nil for its beginning
	Stop     *int64 // seconds into the video; nil for its end
}

// Playlists stores playlists. It is safe for concurrent use.
type Playlists struct {
	proposer state.Proposer
	reader   state.Reader
}

// New returns a Playlists for the replicated state.
func New(p state.Proposer, r state.Reader) *Playlists {
	return &Playlists{state.TableProposer(p, r, "playlist"), state.TableReader(r, "playlist")}
}

// Create creates a playlist and returns it with its ID and UUID set. It can return
// ErrChannelRequired or ErrFull.
func (p *Playlists) Create(ctx context.Context, list Playlist) (Playlist, error) {
	list.UUID = uuid.NewString()
	id, err := state.Do[int64](ctx, p.proposer, create{
		UUID:        list.UUID,
		Account:     list.Account,
		Channel:     list.Channel,
		Name:        sanitizeName(list.Name),
		Description: sanitizeDescription(list.Description),
		Privacy:     list.Privacy,
	})
	list.ID = id
	return list, err
}

// sanitizeName and sanitizeDescription sanitize a text and truncate it to 120 or 1,000 UTF-16 code
// units. Only a description keeps its line breaks, and an empty name becomes "?".
func sanitizeName(text string) string        { return cmp.Or(catalog.Sanitize(text, 120, false), "?") }
func sanitizeDescription(text string) string { return catalog.Sanitize(text, 1000, true) }

// Change is an update to a playlist. Nil fields are left unchanged.
type Change struct {
	Channel     *int64           `narrow:"none"` // 0 for none
	Name        *string          `narrow:"kind=playlist details"`
	Description *string          `narrow:"kind=playlist details"`
	Privacy     *catalog.Privacy `narrow:"kind=playlist"`
}

// Change updates a playlist. It can return ErrNotFound, ErrWatchLater or ErrChannelRequired.
func (p *Playlists) Change(ctx context.Context, id int64, c Change) error {
	if c.Name != nil {
		name := sanitizeName(*c.Name)
		c.Name = &name
	}
	if c.Description != nil {
		text := sanitizeDescription(*c.Description)
		c.Description = &text
	}
	return p.propose(ctx, change{id, c.Channel, c.Name, c.Description, c.Privacy})
}

// Delete deletes a playlist. It can return ErrNotFound or ErrWatchLater.
func (p *Playlists) Delete(ctx context.Context, id int64) error { return p.propose(ctx, drop{id}) }

// Add appends a video to a playlist and returns the new element's ID. It can return ErrNotFound or
// ErrFull.
func (p *Playlists) Add(ctx context.Context, playlist, video int64, start, stop *int64) (int64, error) {
	c := add{Playlist: playlist, Video: video, Start: start, Stop: stop}
	// During a rolling upgrade, Newest falls back to the older command.
	result, err := state.Newest(ctx, p.proposer, addV2(c), c)
	id, _ := result.(int64)
	return id, err
}

// SetTimes sets an element's start and stop times, in seconds. It can return ErrNotFound.
func (p *Playlists) SetTimes(ctx context.Context, playlist, element int64, start, stop *int64) error {
	return p.propose(ctx, setTimes{playlist, element, start, stop})
}

// Remove deletes an element from a playlist. It can return ErrNotFound.
func (p *Playlists) Remove(ctx context.Context, playlist, element int64) error {
	return p.propose(ctx, remove{playlist, element})
}

// Move moves count consecutive elements that start at fromPosition, and inserts them after
// afterPosition. Positions start at 1. An afterPosition of 0 moves the elements to the beginning.
// It returns ErrNotFound if a position is out of range.
func (p *Playlists) Move(ctx context.Context, playlist int64, fromPosition, count, afterPosition int) error {
	return p.propose(ctx, move{playlist, fromPosition, count, afterPosition})
}

// propose proposes a command that has no result.
func (p *Playlists) propose(ctx context.Context, c state.Command) error {
	_, err := p.proposer.Propose(ctx, c)
	return err
}

// columns are scanned by scanPlaylist. The three subqueries are Playlist.Videos, First and URL.
const columns = `p.id, p.uuid, p.account, coalesce(p.channel, 0), p.later, p.name, p.description, p.privacy, p.created, p.updated,
	(SELECT count(*) FROM playlist_video v WHERE v.playlist = p.id),
	coalesce((SELECT v.video FROM playlist_video v WHERE v.playlist = p.id ORDER BY v.place LIMIT 1), 0),
	coalesce((SELECT url FROM playlist_elsewhere e WHERE e.playlist = p.id), '')`

func scanPlaylist(r state.Row) (p Playlist, err error) {
	var created, updated int64
	err = r.Scan(&p.ID, &p.UUID, &p.Account, &p.Channel, &p.Later, &p.Name, &p.Description, &p.Privacy,
		&created, &updated, &p.Videos, &p.First, &p.URL)
	p.Created, p.Updated = time.UnixMilli(created).UTC(), time.UnixMilli(updated).UTC()
	return p, err
}

// Get returns the playlist with an ID, UUID or short UUID, or ErrNotFound.
func (p *Playlists) Get(ctx context.Context, ref string) (Playlist, error) {
	id, err := strconv.ParseInt(ref, 10, 64)
	if err != nil {
		id = 0 // matches no playlist
		if fullUUID, err := catalog.ParseShortUUID(ref); err == nil {
			ref = fullUUID
		}
	}
	return state.Find(ctx, p.reader, ErrNotFound, func(q state.Querier) (Playlist, error) {
		return state.One(ctx, q, "playlist", ErrNotFound, scanPlaylist,
			`SELECT `+columns+` FROM playlist p WHERE p.id = ? OR p.uuid = ?`, id, strings.ToLower(ref))
	})
}

// Filter selects the playlists to list. Start is the number of matches to skip, and Count is the
// page size, which has no default.
type Filter struct {
	Account, Channel int64  // catalog IDs; 0 for all
	Hidden           bool   // include non-public playlists
	LocalOnly        bool   // omit remote playlists
	Later            *bool  // if set, list only (true) or omit (false) "Watch later" playlists
	Search           string // substring of the name
	// Sort is createdAt, updatedAt, name or displayName (the same as name), with a "-" prefix for
	// descending order. The default is -createdAt.
	Sort         string
	Start, Count int
}

var sorts = map[string]string{
	"createdAt":   "p.created",
	"updatedAt":   "p.updated",
	"name":        "p.name COLLATE NOCASE",
	"displayName": "p.name COLLATE NOCASE",
}

// List returns a page of the playlists that match f, and the total number of matches.
func (p *Playlists) List(ctx context.Context, f Filter) (all []Playlist, total int, err error) {
	where, args := []string{"true"}, []any{}
	addCondition := func(condition string, values ...any) { where, args = append(where, condition), append(args, values...) }
	if f.Account != 0 {
		addCondition("p.account = ?", f.Account)
	}
	if f.Channel != 0 {
		addCondition("p.channel = ?", f.Channel)
	}
	if !f.Hidden {
		addCondition("p.privacy IN (?, ?)", catalog.Public, catalog.RemotePublic)
	}
	if f.LocalOnly {
		addCondition("p.privacy <> ?", catalog.RemotePublic)
	}
	if f.Later != nil {
		addCondition("p.later = ?", *f.Later)
	}
	if f.Search != "" {
		addCondition("instr(search_fold(p.name), search_fold(?)) > 0", f.Search)
	}
	sortKey, descending := strings.CutPrefix(f.Sort, "-")
	order := sorts[sortKey]
	if order == "" {
		order, descending = sorts["createdAt"], true
	}
	if descending {
		order += " DESC"
	}
	condition := strings.Join(where, " AND ")
	err = p.reader.Read(ctx, func(q state.Querier) (err error) {
		if err = q.QueryRowContext(ctx, `SELECT count(*) FROM playlist p WHERE `+condition, args...).Scan(&total); err != nil {
			return fmt.Errorf("count playlists: %w", err)
		}
		all, err = state.List(ctx, q, "playlists", scanPlaylist,
			`SELECT `+columns+` FROM playlist p WHERE `+condition+` ORDER BY `+order+`, p.id DESC LIMIT ? OFFSET ?`,
			append(args, f.Count, f.Start)...)
		return err
	})
	return all, total, err
}

// Videos returns a page of a playlist's elements, in order.
func (p *Playlists) Videos(ctx context.Context, playlist int64, start, count int) (all []Element, err error) {
	err = p.reader.Read(ctx, func(q state.Querier) (err error) {
		all, err = state.List(ctx, q, "playlist videos", func(r state.Row) (e Element, err error) {
			err = r.Scan(&e.ID, &e.Video, &e.Start, &e.Stop)
			return e, err
		}, `SELECT id, video, start, stop FROM playlist_video WHERE playlist = ? ORDER BY place LIMIT ? OFFSET ?`, playlist, count, start)
		return err
	})
	for i := range all {
		all[i].Position = start + i + 1
	}
	return all, err
}

// Element returns one element of a playlist, or ErrNotFound.
func (p *Playlists) Element(ctx context.Context, playlist, id int64) (Element, error) {
	return state.Find(ctx, p.reader, ErrNotFound, func(q state.Querier) (Element, error) {
		return state.One(ctx, q, "playlist video", ErrNotFound, func(r state.Row) (e Element, err error) {
			err = r.Scan(&e.ID, &e.Video, &e.Start, &e.Stop, &e.Position)
			return e, err
		}, `SELECT id, video, start, stop, (SELECT count(*) FROM playlist_video WHERE playlist = e.playlist AND place <= e.place)
			FROM playlist_video e WHERE id = ? AND playlist = ?`, id, playlist)
	})
}

// Occurrence is a playlist element that refers to a given video. Element is the element's ID, and
// Start and Stop are its times in seconds.
type Occurrence struct {
	Playlist    Playlist // only ID, UUID and Name are set
	Element     int64
	Start, Stop *int64
}

// Occurrences returns where each of the videos occurs in an account's playlists.
func (p *Playlists) Occurrences(ctx context.Context, account int64, videos ...int64) (map[int64][]Occurrence, error) {
	all := make(map[int64][]Occurrence, len(videos))
	err := p.reader.Read(ctx, func(q state.Querier) error {
		for _, v := range videos {
			occurrences, err := state.List(ctx, q, "playlists containing video", func(r state.Row) (occurrence Occurrence, err error) {
				list := &occurrence.Playlist
				err = r.Scan(&list.ID, &list.UUID, &list.Name, &occurrence.Element, &occurrence.Start, &occurrence.Stop)
				return occurrence, err
			}, `SELECT p.id, p.uuid, p.name, v.id, v.start, v.stop FROM playlist_video v JOIN playlist p ON p.id = v.playlist
				WHERE v.video = ? AND p.account = ? ORDER BY p.id, v.place`, v, account)
			if err != nil {
				return err
			}
			all[v] = occurrences
		}
		return nil
	})
	return all, err
}

// SharedVideos returns a page of a playlist's video IDs, provided that anonymous viewers may see
// the playlist (see SharedAs). It returns nil on any error, because the playlist's web page reports
// the error itself.
func (p *Playlists) SharedVideos(ctx context.Context, ref string, start, count int) (videos []string) {
	list, err := p.Get(ctx, ref)
	if err != nil {
		return nil
	}
	if !list.SharedAs(ref) {
		return nil
	}
	elements, _ := p.Videos(ctx, list.ID, start, count)
	for _, e := range elements {
		videos = append(videos, strconv.FormatInt(e.Video, 10))
	}
	return videos
}
