package comments

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// Retract records that a remote actor has deleted a comment or undone a rating that this instance
// has not stored. objectID is the ID of the comment or of the rating's activity. Activities can
// arrive in any order, so the record is kept for an hour in case the comment or rating arrives
// later. Retract can return ErrInvalid.
func (s *Store) Retract(ctx context.Context, author Author, objectID string) error {
	if !author.valid() || author.URL == "" || objectID == "" || len(objectID) > maxURL {
		return ErrInvalid
	}
	_, err := state.Do[int64](ctx, s.proposer, retract{author.URL, author.host(), objectID})
	return err
}

// RetractedAt returns when Retract was first called for an ID, or the Unix epoch if there is no
// record of that.
func (s *Store) RetractedAt(ctx context.Context, author Author, id string) (time.Time, error) {
	var at int64
	err := s.reader.Read(ctx, func(q state.Querier) (err error) {
		at, err = state.Value[int64](ctx, q, "comments and ratings",
			`SELECT coalesce(max(at), 0) FROM remark_undone WHERE what = ? AND who = ?`, id, author.URL)
		return err
	})
	return time.UnixMilli(at), err
}

// retract records a deletion that arrived before the object that it deletes.
type retract struct {
	Who  string `json:"who"` // the actor's ActivityPub ID
	Host string `json:"host"`
	What string `json:"what"` // ID of the comment or of the rating's activity
}

func (retract) Kind() string { return "remarks.undone.put/1" }

func (r retract) Apply(tx *state.Tx) (any, error) {
	id, err := tx.NextID("remark undone")
	if err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`INSERT INTO remark_undone (id, who, host, what, at) VALUES (?, ?, ?, ?, ?) ON CONFLICT (what, who) DO NOTHING`,
		id, r.Who, r.Host, r.What, tx.Now().UnixMilli()); err != nil {
		return nil, err
	}
	// Delete the records that have expired (?1), that exceed the total limit (?2), or that exceed
	// this host's limit (?4). The per-host limit keeps one host from evicting the records of other
	// hosts, unless there are very many hosts.
	return tx.Exec(`DELETE FROM remark_undone WHERE at < ?1 OR id <= ?2
		OR id IN (SELECT id FROM remark_undone WHERE host = ?3 ORDER BY id DESC LIMIT -1 OFFSET ?4)`,
		oldestRetraction(tx), id-maxUndone, r.Host, maxUndonePerHost)
}

// oldestRetraction returns the time, in Unix milliseconds, of the oldest retraction that still
// counts.
func oldestRetraction(tx *state.Tx) int64 { return tx.Now().Add(-undoneTTL).UnixMilli() }
