package catalog

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/media"
)

// RehearsalID returns the stream ID for a stream's rehearsal. A rehearsal is the media that the
// encoder sends before the owner presses Go live. That media never has the stream's own ID, so no
// output, cache or recording of the stream can contain it.
//
// The function is its own inverse: given a rehearsal's ID, it returns the stream's ID.
func RehearsalID(id media.LiveID) media.LiveID {
	u, err := uuid.Parse(string(id))
	if err != nil {
		return ""
	}
	for i := range 6 { // leaves the UUID's version and variant bits intact
		u[i] ^= 0xff
	}
	return media.LiveID(u.String())
}

// Rehearsal returns the video that represents v's rehearsal in access checks. It is private, and
// media tokens for v do not grant access to it.
func (v *Video) Rehearsal() Video {
	r := *v
	r.UUID, r.Alias, r.Poster = string(RehearsalID(v.LiveID())), "", 0
	r.Privacy, r.State, r.IsLive, r.Recordings = Private, Published, true, nil
	return r
}

// OpenRehearsal is a rehearsal that has not ended. Ended rehearsals leave no record.
type OpenRehearsal struct {
	UUID  string
	Video string // the stream's UUID
	Start time.Time
}

const rehearsalQuery = `SELECT r.uuid, v.uuid, r.start_at FROM rehearsal r CROSS JOIN video v ON v.id = r.video_id`

func scanRehearsal(s scanner) (r OpenRehearsal, err error) {
	var start int64
	err = s.Scan(&r.UUID, &r.Video, &start)
	r.Start = state.Time(start)
	return r, err
}

// OpenRehearsals lists the rehearsals of all nodes.
func (c *Catalog) OpenRehearsals(ctx context.Context) ([]OpenRehearsal, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) ([]OpenRehearsal, error) {
		migrated, err := hasEvents(ctx, q)
		if err != nil {
			return nil, err
		}
		if !migrated {
			return nil, nil
		}
		return list(ctx, q, "open rehearsals", scanRehearsal, rehearsalQuery+` ORDER BY r.video_id`)
	})
}

// BeginRehearsal opens a stream's rehearsal, or returns the one that is open. Broadcasts and other
// rehearsals count toward the limits. It returns ErrNotFound, ErrLimitLives or ErrLimitUserLives.
func (c *Catalog) BeginRehearsal(ctx context.Context, n NewSession) (OpenRehearsal, error) {
	return state.Do[OpenRehearsal](ctx, c.proposer, beginRehearsal{n.UUID, n.Video, n.At.UnixMilli(), n.MaxLives, n.MaxUser})
}

type beginRehearsal struct {
	UUID     string `json:"uuid"`
	Video    string `json:"video"`
	At       int64  `json:"at"`
	MaxLives int    `json:"maxLives"`
	MaxUser  int    `json:"maxUser"`
}

func (beginRehearsal) Kind() string { return "catalog.rehearsal.begin/1" }

func (cmd beginRehearsal) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	migrated, err := hasEvents(ctx, tx)
	if err != nil {
		return nil, err
	}
	if !migrated {
		return nil, state.ErrNotYet
	}
	v, err := liveByUUID(tx, cmd.Video)
	if err != nil {
		return nil, err
	}
	// Return the rehearsal that is already open, or the error. Continue only if there is none.
	if r, err := queryOne(ctx, tx, "rehearsal", scanRehearsal, rehearsalQuery+` WHERE r.video_id = ?`, v.ID); !isNotFound(err) {
		return r, err
	}
	// Count the other streams that have an open session (end_at = 0) or a rehearsal.
	var totalRunning, ownerRunning int
	if err := tx.QueryRow(`SELECT count(*), coalesce(sum(account_id = ?), 0) FROM video WHERE id <> ?
		AND id IN (SELECT video_id FROM session WHERE end_at = 0 UNION SELECT video_id FROM rehearsal)`,
		v.Channel.Account.ID, v.ID).Scan(&totalRunning, &ownerRunning); err != nil {
		return nil, fmt.Errorf("count running streams: %w", err)
	}
	switch {
	case cmd.MaxLives != Unlimited && totalRunning >= cmd.MaxLives:
		return nil, ErrLimitLives
	case cmd.MaxUser != Unlimited && ownerRunning >= cmd.MaxUser:
		return nil, ErrLimitUserLives
	}
	_, err = tx.Exec(`INSERT INTO rehearsal VALUES (?, ?, ?)`, v.ID, cmd.UUID, cmd.At)
	return OpenRehearsal{cmd.UUID, v.UUID, state.Time(cmd.At)}, err
}

// EndRehearsal closes a rehearsal if it is open.
func (c *Catalog) EndRehearsal(ctx context.Context, uuid string) error {
	_, err := c.proposer.Propose(ctx, endRehearsal{uuid})
	return err
}

type endRehearsal struct {
	UUID string `json:"uuid"`
}

func (endRehearsal) Kind() string { return "catalog.rehearsal.end/1" }

func (e endRehearsal) Apply(tx *state.Tx) (any, error) {
	migrated, err := hasEvents(context.Background(), tx)
	if err != nil {
		return nil, err
	}
	if !migrated {
		return nil, nil
	}
	_, err = tx.Exec(`DELETE FROM rehearsal WHERE uuid = ?`, e.UUID)
	return nil, err
}
