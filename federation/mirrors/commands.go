package mirrors

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// These commands store the mirrors that remote instances offer. A mirror is a copy of a video's
// files on another instance. The activity that offered or withdrew a mirror is also stored, in the
// mirror_letter table, so that it can be forwarded to this instance's followers. In that table,
// undone is 0 for an offer and 1 for its Undo.

// Put adds or updates a mirror. Only its actor may update it. The activity argument is the raw
// activity to forward to followers, or nil. Put may return ErrInvalid, ErrVideo or ErrFull.
func (m *Mirrors) Put(ctx context.Context, mirror Mirror, activity []byte) error {
	isIncomplete := mirror.URL == "" || mirror.Host() == "" || mirror.Base == ""
	isTooLong := max(len(mirror.URL), len(mirror.Actor), len(mirror.Base)) > maxURL || len(mirror.Name) > maxName
	if isIncomplete || isTooLong {
		return ErrInvalid
	}
	if len(activity) > maxActivitySize {
		activity = nil // store the mirror, but do not forward its activity
	}
	previous, err := m.get(ctx, mirror.URL)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	// Instances repeat their offers, so skip the write if nothing changed.
	isSameOffer := previous.Actor == mirror.Actor && previous.Video == mirror.Video && previous.Base == mirror.Base
	if err == nil && isSameOffer && previous.Expires.Equal(mirror.Expires) {
		return nil
	}
	_, err = state.Do[bool](ctx, m.proposer, putMirror{
		URL:     mirror.URL,
		Video:   mirror.Video,
		Actor:   mirror.Actor,
		Name:    mirror.Name,
		Base:    mirror.Base,
		Expires: state.Millis(mirror.Expires),
		Letter:  activity,
	})
	return err
}

// putMirror is the command that adds or updates a mirror. Letter is the raw activity to forward to
// followers, if any.
type putMirror struct {
	URL     string `json:"url"`
	Video   string `json:"video"`
	Actor   string `json:"actor"`
	Name    string `json:"name"`
	Base    string `json:"base"`
	Expires int64  `json:"expires,omitempty"`
	Letter  []byte `json:"letter,omitempty"`
}

func (putMirror) Kind() string { return "mirrors.mirror.put/1" }

func (p putMirror) Apply(tx *state.Tx) (any, error) {
	// Delete expired mirrors first, so that they do not count towards the limits. An expiry time of
	// 0 means never.
	if _, err := tx.Exec(`DELETE FROM mirror WHERE expires > 0 AND expires <= ?`, tx.Now().UnixMilli()); err != nil {
		return nil, err
	}
	ctx := context.Background()
	// Only a published video that remote instances may know can be mirrored.
	exists, err := state.Value[bool](ctx, tx, "mirrors",
		`SELECT EXISTS (SELECT 1 FROM video WHERE uuid = ? AND state = ? AND privacy IN (?, ?, ?))`,
		p.Video, catalog.Published, catalog.Public, catalog.Unlisted, catalog.RemotePublic)
	if err != nil {
		return nil, err
	}
	if !exists {
		return nil, ErrVideo
	}
	host := (&Mirror{Name: p.Name}).Host() // Name is the offering actor's "name@host"
	previousActor, err := state.Value[string](ctx, tx, "mirrors", `SELECT coalesce((SELECT actor FROM mirror WHERE url = ?), '')`, p.URL)
	switch {
	case err != nil:
		return nil, err
	case previousActor == "": // no actor has offered this URL, so the mirror is new
		full, err := state.Value[bool](ctx, tx, "mirrors", `SELECT (SELECT count(*) FROM mirror WHERE video = ?) >= ?
			OR (SELECT count(*) FROM mirror WHERE host = ?) >= ?
			OR (SELECT count(*) FROM mirror) >= ?`, p.Video, maxPerVideo, host, maxPerHost, maxTotal)
		if err != nil {
			return nil, err
		}
		if full {
			return nil, ErrFull
		}
	case previousActor != p.Actor:
		return nil, ErrInvalid
	}
	if _, err := tx.Exec(`INSERT INTO mirror (url, video, actor, name, host, base, expires) VALUES (?, ?, ?, ?, ?, ?, ?)
		ON CONFLICT (url) DO UPDATE SET video = excluded.video, base = excluded.base, expires = excluded.expires`,
		p.URL, p.Video, p.Actor, p.Name, host, p.Base, p.Expires); err != nil {
		return nil, err
	}
	return true, storeActivity(tx, p.Video, p.URL, host, p.Letter)
}

// storeActivity stores a mirror's activity so that it can be forwarded. It does nothing if the
// activity is empty.
//
// Each video has maxPerVideo numbered slots for such activities (the "place" column). Each slot has
// one entry in the change log, so mirrors that come and go cannot make the log grow without limit.
// The function prefers the mirror's current slot, then an unused slot, and finally a slot whose
// mirror no longer exists.
func storeActivity(tx *state.Tx, video, url, host string, activity []byte) error {
	if len(activity) == 0 {
		return nil
	}
	var slot int
	err := tx.QueryRow(`SELECT place FROM mirror_letter WHERE url = ? AND video = ?`, url, video).Scan(&slot)
	if errors.Is(err, sql.ErrNoRows) {
		// The "places" table lists the slot numbers from 1 to maxPerVideo. The result is 0 if no
		// slot is available.
		slot, err = state.Value[int](context.Background(), tx, "mirrors",
			`WITH RECURSIVE places (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM places WHERE n < ?1)
			SELECT coalesce(
				(SELECT min(n) FROM places WHERE n NOT IN (SELECT place FROM mirror_letter WHERE video = ?2)),
				(SELECT min(place) FROM mirror_letter WHERE video = ?2 AND url NOT IN (SELECT url FROM mirror)), 0)`, maxPerVideo, video)
	}
	if err != nil {
		return fmt.Errorf("allocate outbox slot for mirror activity: %w", err)
	}
	if slot == 0 {
		return nil // no slot: followers do not learn of this mirror
	}
	// A URL may occupy only one slot, so free its old slot if the mirror was of another video.
	if _, err := tx.Exec(`DELETE FROM mirror_letter WHERE url = ? AND video <> ?`, url, video); err != nil {
		return err
	}
	_, err = tx.Exec(`INSERT INTO mirror_letter (video, place, url, host, undone, body) VALUES (?, ?, ?, ?, 0, ?)
		ON CONFLICT (video, place) DO UPDATE SET url = excluded.url, host = excluded.host, undone = 0, body = excluded.body`,
		video, slot, url, host, activity)
	return err
}

// Drop removes a mirror that belongs to the given actor, or returns ErrNotFound. The activity
// argument is the raw Undo to forward to followers, or nil.
func (m *Mirrors) Drop(ctx context.Context, url, actor string, activity []byte) error {
	previous, err := m.get(ctx, url)
	if err != nil {
		return err
	}
	if previous.Actor != actor {
		return ErrNotFound
	}
	if len(activity) > maxActivitySize {
		activity = nil // remove the mirror, but do not forward the Undo
	}
	_, err = state.Do[bool](ctx, m.proposer, dropMirror{url, actor, activity})
	return err
}

// dropMirror is the command that removes a mirror. Letter is the raw Undo to forward to followers,
// if any.
type dropMirror struct {
	URL    string `json:"url"`
	Actor  string `json:"actor"`
	Letter []byte `json:"letter,omitempty"`
}

func (dropMirror) Kind() string { return "mirrors.mirror.drop/1" }

func (d dropMirror) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`DELETE FROM mirror WHERE url = ? AND actor = ?`, d.URL, d.Actor)
	if err != nil {
		return nil, err
	}
	if n == 0 {
		return nil, ErrNotFound
	}
	if len(d.Letter) > 0 {
		_, err = tx.Exec(`UPDATE mirror_letter SET undone = 1, body = ? WHERE url = ?`, d.Letter, d.URL)
	}
	return true, err
}

// storedActivity returns the activity to forward from one of a video's slots, and its origin host.
// The body is nil if the activity is obsolete. An Undo (undone = 1) is never obsolete, and an offer
// is obsolete once its mirror has expired or been removed.
func (m *Mirrors) storedActivity(ctx context.Context, video string, slot int) (body []byte, host string, err error) {
	err = m.reader.Read(ctx, func(q state.Querier) error {
		err := q.QueryRowContext(ctx, `SELECT body, host FROM mirror_letter l WHERE video = ? AND place = ?
			AND (undone = 1 OR EXISTS (SELECT 1 FROM mirror m WHERE m.url = l.url AND (m.expires = 0 OR m.expires > ?)))`,
			video, slot, m.now().UnixMilli()).Scan(&body, &host)
		// The last argument makes a missing row no error. The body then stays nil.
		return state.RowError(err, "mirror activity", nil)
	})
	return body, host, err
}
