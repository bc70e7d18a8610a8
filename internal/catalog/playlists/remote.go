package playlists

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// maxRemotePlaylists limits the number of remote playlists.
const maxRemotePlaylists = 10_000

// remoteElement is an element of a remote playlist.
type remoteElement struct {
	Video int64  `json:"video"`
	Start *int64 `json:"start,omitempty"`
	Stop  *int64 `json:"stop,omitempty"`
}

// putRemote inserts or replaces a remote playlist.
type putRemote struct {
	URL         string          `json:"url"`
	UUID        string          `json:"uuid"`
	Account     int64           `json:"account"`
	Channel     int64           `json:"channel,omitempty"`
	Name        string          `json:"name"`
	Description string          `json:"description,omitempty"`
	Created     int64           `json:"created"` // Unix milliseconds
	Updated     int64           `json:"updated"`
	Videos      []remoteElement `json:"videos,omitempty"`
}

func (putRemote) Kind() string { return "playlists.elsewhere.put/1" }

func (p putRemote) Apply(tx *state.Tx) (any, error) {
	// These UUIDs are reserved for local "Watch later" playlists.
	if strings.HasPrefix(strings.ToLower(p.UUID), watchLaterPrefix) {
		return nil, ErrNotFound
	}
	var ownerExists, uuidTaken, full bool
	var id int64 // stays 0 for a new playlist
	err := tx.QueryRow(`SELECT playlist FROM playlist_elsewhere WHERE url = ?`, p.URL).Scan(&id)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return nil, fmt.Errorf("look up remote playlist: %w", err)
	}
	// The owner must be a remote account, whose name contains "@", and must own the channel, if
	// there is one. The limits apply only to a new playlist (?4 = 0).
	if err := tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM account WHERE id = ?1 AND instr(name, '@') > 0)
		AND (?2 = 0 OR EXISTS (SELECT 1 FROM channel WHERE id = ?2 AND account_id = ?1)),
		EXISTS (SELECT 1 FROM playlist WHERE uuid = ?3 AND id <> ?4),
		?4 = 0 AND ((SELECT count(*) FROM playlist WHERE account = ?1) >= ?5 OR (SELECT count(*) FROM playlist_elsewhere) >= ?6)`,
		p.Account, p.Channel, p.UUID, id, maxPerAccount, maxRemotePlaylists).Scan(&ownerExists, &uuidTaken, &full); err != nil {
		return nil, fmt.Errorf("look up playlist owner: %w", err)
	}
	switch {
	case !ownerExists || uuidTaken:
		return nil, ErrNotFound
	case full:
		return nil, ErrFull
	}
	if id == 0 {
		if id, err = tx.NextID("playlist"); err != nil {
			return nil, err
		}
	}
	if _, err := tx.Exec(`INSERT INTO playlist
		(id, uuid, account, channel, later, name, description, privacy, created, updated)
		VALUES (?, ?, ?, nullif(?, 0), 0, ?, ?, ?, ?, ?)
		ON CONFLICT (id) DO UPDATE SET account = excluded.account, channel = excluded.channel,
		name = excluded.name, description = excluded.description, updated = excluded.updated`,
		id, p.UUID, p.Account, p.Channel, p.Name, p.Description, catalog.RemotePublic, p.Created, p.Updated); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`INSERT INTO playlist_elsewhere (playlist, url) VALUES (?, ?) ON CONFLICT DO NOTHING`, id, p.URL); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`DELETE FROM playlist_video WHERE playlist = ?`, id); err != nil {
		return nil, err
	}
	for position, v := range p.Videos[:min(len(p.Videos), maxVideos)] {
		elementID, err := tx.NextID("playlist_video")
		if err != nil {
			return nil, err
		}
		if _, err := tx.Exec(`INSERT INTO playlist_video (id, playlist, video, place, start, stop)
			SELECT ?, ?, id, ?, ?, ? FROM video WHERE id = ?`,
			elementID, id, position+1, v.Start, v.Stop, v.Video); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// dropRemote deletes a remote playlist.
type dropRemote struct {
	URL string `json:"url"`
}

func (dropRemote) Kind() string { return "playlists.elsewhere.drop/1" }

func (d dropRemote) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`DELETE FROM playlist WHERE id = (SELECT playlist FROM playlist_elsewhere WHERE url = ?)`, d.URL)
	return nil, err
}

// PutElsewhere inserts or replaces a remote playlist, identified by its URL. It keeps, in order,
// the elements whose videos are in the catalog. It can return ErrFull, or ErrNotFound if the remote
// account is not in the catalog or the UUID is unavailable.
func (p *Playlists) PutElsewhere(ctx context.Context, list Playlist, videos []Element) error {
	c := putRemote{
		URL:         list.URL,
		UUID:        strings.ToLower(list.UUID),
		Account:     list.Account,
		Channel:     list.Channel,
		Name:        sanitizeName(list.Name),
		Description: sanitizeDescription(list.Description),
		Created:     list.Created.UnixMilli(),
		Updated:     list.Updated.UnixMilli(),
	}
	for _, v := range videos {
		c.Videos = append(c.Videos, remoteElement{v.Video, v.Start, v.Stop})
	}
	return p.propose(ctx, c)
}

// DropElsewhere deletes a remote playlist, if it exists.
func (p *Playlists) DropElsewhere(ctx context.Context, url string) error {
	exists := false
	if err := p.reader.Read(ctx, func(q state.Querier) error {
		return q.QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM playlist_elsewhere WHERE url = ?)`, url).Scan(&exists)
	}); err != nil {
		return err
	}
	if !exists {
		return nil
	}
	return p.propose(ctx, dropRemote{url})
}
