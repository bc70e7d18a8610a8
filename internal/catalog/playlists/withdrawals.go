package playlists

import (
	"context"
	"errors"

	"shoal/internal/catalog/withdrawals"
)

// limitsQuery lists the playlists that are neither public (1) nor remote (9), except "Watch later".
// It also lists, as private (3), the deleted ones that were once public, which the change log (the
// table news) remembers.
const limitsQuery = `SELECT uuid, '', privacy FROM playlist WHERE privacy NOT IN (1, 9) AND NOT later UNION ALL
	SELECT substr(video, instr(video, '/') + 1) AS list, '', 3 FROM news
		WHERE gone AND instr(video, '` + ChangeKeyPrefix + `') = 1 AND list NOT IN (SELECT uuid FROM playlist)`

// Withdrawals tells package withdrawals which changes to playlists must survive the restore of an
// older backup: a narrower privacy, a changed name or description, and the removal of entries. For
// each kind of change, List reads the current values, which are saved outside the database. After a
// restore, Apply repeats the change on the restored state.
func (p *Playlists) Withdrawals() []withdrawals.Kind {
	return []withdrawals.Kind{
		withdrawals.Audiences{
			Info:     withdrawals.Info{Name: "playlist", Table: "playlist", Commands: []string{"playlists.change", "playlists.drop"}},
			List:     withdrawals.QueryLimits(limitsQuery),
			Existing: `SELECT uuid FROM playlist WHERE uuid IN given`, // "given" holds the UUIDs to look up
			Apply:    p.restrict,
		},
		withdrawals.Content[listedTexts]{
			Info: withdrawals.Info{Name: "playlist details", Table: "playlist", Commands: []string{"playlists.change"}},
			List: withdrawals.Query(`SELECT uuid, '', json_object('name', name, 'description', description)
				FROM playlist WHERE privacy <> 9 AND NOT later ORDER BY id`),
			Apply: p.replaceTexts,
		},
		withdrawals.Content[listedEntry]{
			Info: withdrawals.Info{
				Name: "playlist entry", Table: "playlist", Commands: []string{"playlists.video.remove", "playlists.videos.remove"},
			},
			List: withdrawals.Query(`SELECT p.uuid || '/' || e.id, v.uuid, json_object('playlist', p.id, 'element', e.id)
				FROM playlist p CROSS JOIN playlist_video e ON e.playlist = p.id CROSS JOIN video v ON v.id = e.video
				WHERE p.privacy <> 9 AND NOT p.later ORDER BY p.id, e.id`),
			Apply: func(ctx context.Context, _ string, old, _ *listedEntry) error {
				return p.Remove(ctx, old.Playlist, old.Element)
			},
		},
	}
}

type listedTexts struct {
	Name        string `json:"name"`
	Description string `json:"description"`
}

type listedEntry struct {
	Playlist int64 `json:"playlist"`
	Element  int64 `json:"element"`
}

// restrict narrows a restored playlist's privacy to the limit. It never widens it.
func (p *Playlists) restrict(ctx context.Context, _, limit withdrawals.Limit) error {
	list, err := p.Get(ctx, limit.UUID)
	if errors.Is(err, ErrNotFound) {
		return nil // it was created after the backup
	}
	if err != nil {
		return err
	}
	if list.Privacy >= limit.Privacy { // Public, Unlisted and Private are numbered in that order
		return nil
	}
	return p.Change(ctx, list.ID, Change{Privacy: &limit.Privacy})
}

func (p *Playlists) replaceTexts(ctx context.Context, uuid string, _, newer *listedTexts) error {
	list, err := p.Get(ctx, uuid)
	if err != nil {
		return err
	}
	if newer == nil { // the playlist was deleted after the backup, so there are no newer texts
		return nil
	}
	return p.Change(ctx, list.ID, Change{Name: &newer.Name, Description: &newer.Description})
}
