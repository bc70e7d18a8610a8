package remarks

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// Retract notes that an actor of another instance has taken back what is not here: a comment, by its id, or a rating, by that of the
// activity. What is told may come in any order, and so it is remembered for an hour. ErrInvalid.
func (r *Remarks) Retract(ctx context.Context, by Author, what string) error {
	if !by.valid() || by.URL == "" || what == "" || len(what) > maxURL {
		return ErrInvalid
	}
	_, err := propose[int64](ctx, r, retract{by.URL, by.host(), what})
	return err
}

// RetractedAt returns when Retract was first called for an ID, or the Unix epoch if there is no
// record of that.
func (r *Remarks) RetractedAt(ctx context.Context, by Author, id string) (time.Time, error) {
	var at int64
	err := r.read(ctx, func(q state.Querier) (err error) {
		at, err = value[int64](ctx, q, `SELECT coalesce(max(at), 0) FROM remark_undone WHERE what = ? AND who = ?`, id, by.URL)
		return err
	})
	return time.UnixMilli(at), err
}

// retract remembers what was taken back.
type retract struct {
	Who  string `json:"who"`
	Host string `json:"host"`
	What string `json:"what"`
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
	// The oldest go; what one host sends costs the others nothing until there are very many of them.
	return tx.Exec(`DELETE FROM remark_undone WHERE at < ?1 OR id <= ?2
		OR id IN (SELECT id FROM remark_undone WHERE host = ?3 ORDER BY id DESC LIMIT -1 OFFSET ?4)`, since(tx), id-mostUndone, r.Host, undoneOfHost)
}

// since is from when on it is remembered.
func since(tx *state.Tx) int64 { return tx.Now().Add(-undoneFor).UnixMilli() }
