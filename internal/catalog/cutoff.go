package catalog

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/media"
)

// cutoffTables is schema version 10. It records the last epoch of each stream's two most recently
// ended broadcasts. Because it is replicated, even a node that missed the end of a broadcast can
// tell that the media in its memory is stale.
const cutoffTables = `
CREATE TABLE broadcast_end (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	access INTEGER NOT NULL, -- video.access when the last broadcast ended
	last_n INTEGER NOT NULL,
	last_p INTEGER NOT NULL,
	previous_n INTEGER NOT NULL,
	previous_p INTEGER NOT NULL
) STRICT;
`

// Cutoff determines which of a stream's buffered media may be served. An ended broadcast stays
// available, so that viewers can play its last seconds, until the stream's privacy or passwords
// change or the next broadcast starts. The zero value allows everything.
type Cutoff struct {
	through media.Epoch // this epoch and earlier ones are withheld
	ended   bool        // media that is known to have ended is withheld in any epoch
}

// Allows reports whether media of an epoch may be served. ended is true if this node has seen the
// broadcast end.
func (c Cutoff) Allows(epoch media.Epoch, ended bool) bool {
	if ended && c.ended {
		return false
	}
	epoch.Node = ""
	return c.through == media.Epoch{} || epoch.Compare(c.through) > 0
}

// Cutoff returns the cutoff for a video's buffered live media, or ErrNotFound.
func (c *Catalog) Cutoff(ctx context.Context, uuid string) (Cutoff, error) {
	return read(ctx, c, func(q state.Querier) (Cutoff, error) {
		v, err := videoByUUID(ctx, q, uuid)
		if err != nil {
			return Cutoff{}, err
		}
		end, err := lastBroadcastEnd(ctx, q, v.ID)
		switch {
		case isNotFound(err):
			// Ends are not recorded until a rolling upgrade completes. Assume that any change of
			// privacy came after the end, unless the stream has become its own replay.
			return Cutoff{ended: v.IsLive && v.Access > 0}, nil
		case err != nil:
			return Cutoff{}, err
		case v.Access != end.access, v.IsLive && v.State == Published:
			return Cutoff{through: end.last}, nil
		}
		return Cutoff{through: end.previous}, nil
	})
}

// broadcastEnd is a row of broadcast_end.
type broadcastEnd struct {
	access         int64
	last, previous media.Epoch
}

// lastBroadcastEnd returns ErrNotFound if the row or the table does not exist.
func lastBroadcastEnd(ctx context.Context, q state.Querier, video int64) (broadcastEnd, error) {
	if ok, err := state.HasTable(ctx, q, "broadcast_end"); err != nil || !ok {
		return broadcastEnd{}, refuse(!ok, ErrNotFound, err)
	}
	scan := func(s scanner) (e broadcastEnd, err error) {
		err = s.Scan(&e.access, &e.last.N, &e.last.P, &e.previous.N, &e.previous.P)
		return e, err
	}
	return one(ctx, q, "end of broadcast", scan,
		`SELECT access, last_n, last_p, previous_n, previous_p FROM broadcast_end WHERE video_id = ?`, video)
}

// endSessionV2 is endSession, and records the broadcast's last epoch.
type endSessionV2 struct {
	endSession
	Epoch       uint64 `json:"epoch"`
	Provisional uint32 `json:"provisional,omitempty"`
}

func (endSessionV2) Kind() string { return "catalog.session.end/2" }

func (e endSessionV2) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	s, err := sessionBy(ctx, tx, `s.uuid = ?`, e.UUID)
	if err != nil {
		return nil, err
	}
	replay, err := e.endSession.Apply(tx)
	if err != nil || !s.End.IsZero() {
		return replay, err // a repeated command must not record a later access count
	}
	if ok, err := state.HasTable(ctx, tx, "broadcast_end"); err != nil || !ok {
		return replay, err
	}
	// A broadcast that ran without quorum can be reported after a later one, so the cutoff only
	// moves forward.
	_, err = tx.Exec(`INSERT INTO broadcast_end (video_id, access, last_n, last_p, previous_n, previous_p)
		SELECT id, access, ?, ?, 0, 0 FROM video WHERE uuid = ?
		ON CONFLICT (video_id) DO UPDATE SET access = excluded.access, previous_n = last_n, previous_p = last_p,
			last_n = excluded.last_n, last_p = excluded.last_p
		WHERE (excluded.last_n, excluded.last_p) > (last_n, last_p)`, int64(e.Epoch), e.Provisional, s.Video)
	return replay, err
}
