package withdrawals

import (
	"cmp"
	"context"
	"encoding/json"
	"reflect"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Limit is the widest audience that a video or a playlist may have. Its JSON form is stored, and
// Shoal 0.5.0 reads it after a rollback.
type Limit struct {
	Kind    string `json:"kind"`
	UUID    string `json:"uuid,omitempty"`
	Session string `json:"session,omitempty"` // the video's recording

	Privacy       catalog.Privacy `json:"privacy,omitempty"`
	Passwords     []string        `json:"passwords,omitempty"` // hashes
	NoDownload    bool            `json:"noDownload,omitempty"`
	ReplayPrivacy catalog.Privacy `json:"replayPrivacy,omitempty"` // of a stream's next replay; 0 for no limit
	TrimStart     time.Duration   `json:"trimStart,omitempty"`
	TrimEnd       time.Duration   `json:"trimEnd,omitempty"` // 0 for the end of the recording
}

func (l Limit) subject() string { return cmp.Or(l.Session, l.UUID) }

// Audiences is a Kind for videos or playlists (its subjects), which are withdrawn by restricting or
// deleting them. A node writes their limits to a list outside the database, which is later applied
// to an older state, such as a restored backup. A subject that was deleted is only made private
// there, because a restore deletes nothing.
type Audiences struct {
	Info
	// List visits the subjects that are not entirely public.
	List func(ctx context.Context, q state.Querier, visit func(Limit) error) error
	// Existing and Freed are queries for Select. They explain why List no longer visits a UUID.
	// Existing selects the subjects that still exist, and so have become public. Freed selects
	// those that were deleted only to free space, which keep their last limit. Any other subject
	// was deleted by a user.
	Existing, Freed string
	// Apply restricts a subject to its newer limit. It is called if that differs from own, which is
	// the subject's limit in the older state, or zero if it is public there.
	Apply func(ctx context.Context, own, newer Limit) error
}

// write writes a line for each subject that is not entirely public, and for each deleted one that a
// previous list had.
func (a Audiences) write(ctx context.Context, q state.Querier, previous []json.RawMessage, out *json.Encoder) error {
	// A limit without a UUID is never carried over from a previous list, so "" counts as listed.
	listed := map[string]bool{"": true}
	err := a.List(ctx, q, func(l Limit) error {
		l.Kind = a.Name
		listed[l.UUID] = true
		return out.Encode(l)
	})
	if err != nil {
		return err
	}
	// Find the subjects of the previous lists that List no longer visits. Those that still exist
	// have become public and need no line. Freed ones keep their limit, and deleted ones become
	// private.
	var missing []Limit
	var uuids []string
	for _, l := range decode[Limit](previous) {
		if !listed[l.UUID] {
			listed[l.UUID] = true
			missing, uuids = append(missing, l), append(uuids, l.UUID)
		}
	}
	existing, err := Select(ctx, q, a.Existing, uuids)
	if err != nil {
		return err
	}
	var freed map[string]bool
	if a.Freed != "" {
		freed, err = Select(ctx, q, a.Freed, uuids)
	}
	for _, l := range missing {
		if !freed[l.UUID] {
			l = Limit{Kind: a.Name, UUID: l.UUID, Privacy: catalog.Private}
		}
		if err == nil && !existing[l.UUID] {
			err = out.Encode(l)
		}
	}
	return err
}

// plan returns a step for each subject whose limit in the newer lines differs from its current one.
func (a Audiences) plan(ctx context.Context, q state.Querier, newer []json.RawMessage) (steps []step, err error) {
	current := map[string]Limit{}
	err = a.List(ctx, q, func(l Limit) error {
		l.Kind = a.Name
		current[l.subject()] = l
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, limit := range decode[Limit](newer) {
		if own := current[limit.subject()]; !reflect.DeepEqual(own, limit) {
			steps = append(steps, func(ctx context.Context) error { return a.Apply(ctx, own, limit) })
		}
	}
	return steps, nil
}

// QueryLimits returns an Audiences.List for SQL that selects a UUID, a session and a privacy. It may
// use the tables of catalog.DeletionTables.
func QueryLimits(query string) func(context.Context, state.Querier, func(Limit) error) error {
	return func(ctx context.Context, q state.Querier, visit func(Limit) error) error {
		deletions, err := catalog.DeletionTables(ctx, q)
		if err != nil {
			return err
		}
		return state.Each(ctx, q, "audiences", func(row state.Row) error {
			var l Limit
			if err := row.Scan(&l.UUID, &l.Session, &l.Privacy); err != nil {
				return err
			}
			return visit(l)
		}, `WITH `+deletions+` `+query)
	}
}
