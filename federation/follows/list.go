package follows

import (
	"context"
	"fmt"
	"strings"
	"time"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
)

// Follow directions, as stored in the "ours" column.
const (
	incoming = 0 // a remote actor follows a local one
	outgoing = 1 // a local actor follows a remote one
)

// Page sizes, as in the catalog.
const (
	defaultCount = 15
	maxCount     = 100
)

// Filter selects the follows to list.
type Filter struct {
	Local  string // local actor's name; "" for all
	Remote string // remote actor's URL; "" for all
	Host   string // remote host; "" for all
	Name   string // remote actor's name, without its host; "" for all
	Type   string // remote actor's type; "" for all
	State  *State
	Quiet  *bool  // matches Follow.Quiet; nil for all
	Search string // substring of the remote "name@host"

	Start int  // number of follows to skip
	Count int  // 1 to 100; 0 means the default of 15
	Old   bool // oldest first instead of newest first
}

// Followers returns a page of incoming follows and the total number of matches.
func (f *Follows) Followers(ctx context.Context, filter Filter) ([]Follow, int, error) {
	return f.list(ctx, filter, incoming)
}

// Following returns a page of outgoing follows and the total number of matches.
func (f *Follows) Following(ctx context.Context, filter Filter) ([]Follow, int, error) {
	return f.list(ctx, filter, outgoing)
}

func (f *Follows) list(ctx context.Context, filter Filter, direction int) (all []Follow, total int, err error) {
	where, args := filter.where(direction)
	order := " ORDER BY id DESC"
	if filter.Old {
		order = " ORDER BY id"
	}
	if filter.Count <= 0 {
		filter.Count = defaultCount
	}
	err = f.reader.Read(ctx, func(q state.Querier) (err error) {
		if total, err = state.Value[int](ctx, q, "follows", `SELECT count(*) FROM follow`+where, args...); err != nil {
			return err
		}
		all, err = queryMany(ctx, q, scanFollow, `SELECT `+columns+` FROM follow`+where+order+` LIMIT ? OFFSET ?`,
			append(args, min(filter.Count, maxCount), max(filter.Start, 0))...)
		return err
	})
	return all, total, err
}

// where returns the filter's SQL WHERE clause and its arguments.
func (filter *Filter) where(direction int) (where string, args []any) {
	conditions, args := []string{"ours = ?"}, []any{direction}
	add := func(applies bool, condition string, arg any) {
		if applies {
			conditions, args = append(conditions, condition), append(args, arg)
		}
	}
	add(filter.Local != "", "local = ?", filter.Local)
	add(filter.Remote != "", "remote = ?", filter.Remote)
	add(filter.Host != "", "host = ?", strings.ToLower(filter.Host))
	add(filter.Name != "", "name = ? COLLATE NOCASE", filter.Name)
	add(filter.Type != "", "type = ?", filter.Type)
	add(filter.Search != "", "instr(lower(name || '@' || host), lower(?)) > 0", filter.Search)
	if filter.State != nil {
		add(true, "state = ?", *filter.State)
	}
	if filter.Quiet != nil {
		add(true, "quiet = ?", *filter.Quiet)
	}
	return " WHERE " + strings.Join(conditions, " AND "), args
}

// Count returns the number of a local actor's accepted followers, and the number of its accepted
// outgoing follows. Quiet follows, which exist only for local subscribers, are not counted.
func (f *Follows) Count(ctx context.Context, local string) (followers, following int, err error) {
	err = f.reader.Read(ctx, func(q state.Querier) error {
		const query = `SELECT (SELECT count(*) FROM follow WHERE ours = 0 AND local = ?1 AND state = ?2),
			(SELECT count(*) FROM follow WHERE ours = 1 AND local = ?1 AND state = ?2 AND quiet = 0)`
		if err := q.QueryRowContext(ctx, query, local, Accepted).Scan(&followers, &following); err != nil {
			return fmt.Errorf("count follows: %w", err)
		}
		return nil
	})
	return followers, following, err
}

// Follows reports whether this instance follows the host's instance actor or one of the given
// actors, which are identified by ID. Both accepted and pending follows count.
func (f *Follows) Follows(ctx context.Context, host string, actors ...string) (bool, error) {
	args := []any{Rejected, activitypub.TypeApplication, host}
	for _, a := range actors {
		args = append(args, a)
	}
	placeholders := strings.TrimSuffix(strings.Repeat("?, ", len(actors)), ", ")
	query := `SELECT EXISTS (SELECT 1 FROM follow WHERE ours = 1 AND state <> ?1 AND type = ?2 AND host = ?3)
		OR EXISTS (SELECT 1 FROM follow WHERE ours = 1 AND state <> ?1 AND remote IN (` + placeholders + `))`
	return state.Get(ctx, f.reader, func(q state.Querier) (bool, error) {
		return state.Value[bool](ctx, q, "follows", query, args...)
	})
}

// Related reports whether there is an accepted follow with a host, in either direction.
func (f *Follows) Related(ctx context.Context, host string) (bool, error) {
	return state.Get(ctx, f.reader, func(q state.Querier) (bool, error) {
		query := `SELECT EXISTS (SELECT 1 FROM follow WHERE ours IN (0, 1) AND host = ? AND state = ?)`
		return state.Value[bool](ctx, q, "follows", query, host, Accepted)
	})
}

// HowMany returns follower counts. The result maps each local actor's name to its number of
// accepted followers.
func (f *Follows) HowMany(ctx context.Context, locals ...string) (map[string]int, error) {
	counts := make(map[string]int, len(locals))
	err := f.reader.Read(ctx, func(q state.Querier) (err error) {
		query := `SELECT count(*) FROM follow WHERE ours = 0 AND local = ? AND state = ?`
		for _, name := range locals {
			if counts[name], err = state.Value[int](ctx, q, "follows", query, name, Accepted); err != nil {
				return err
			}
		}
		return nil
	})
	return counts, err
}

// Stands returns the outgoing follow state for each remote actor ID. It considers both the follow
// of that actor and the follow of its instance, and returns the better of the two states. Accepted
// is better than Pending, and Pending is better than Rejected. The state is Pending if there is no
// follow yet.
func (f *Follows) Stands(ctx context.Context, actors ...string) (map[string]State, error) {
	states := make(map[string]State, len(actors))
	err := f.reader.Read(ctx, func(q state.Querier) (err error) {
		// The subquery finds the outgoing follows on the actor's host (?1) whose target is the
		// actor itself (?2) or the instance actor (type ?3). It sorts Accepted (?4) first, and then
		// by value, Pending before Rejected. Without a follow, the result is Pending (?5).
		query := `SELECT coalesce((SELECT state FROM follow WHERE ours = 1 AND host = ?1 AND (remote = ?2 OR type = ?3)
			ORDER BY state <> ?4, state LIMIT 1), ?5)`
		for _, a := range actors {
			states[a], err = state.Value[State](ctx, q, "follows", query,
				activitypub.HostOf(a), a, activitypub.TypeApplication, Accepted, Pending)
			if err != nil {
				return err
			}
		}
		return nil
	})
	return states, err
}

// Ours lists all outgoing follows in any state, oldest first.
func (f *Follows) Ours(ctx context.Context) ([]Follow, error) {
	return state.Get(ctx, f.reader, func(q state.Querier) ([]Follow, error) {
		return queryMany(ctx, q, scanFollow, `SELECT `+columns+` FROM follow WHERE ours = 1 ORDER BY id`)
	})
}

// Actors returns the IDs of a host's actors that this instance follows, including pending follows.
// The hasInstance result is true if one of them is the host's instance actor.
func (f *Follows) Actors(ctx context.Context, host string) (ids []string, hasInstance bool, err error) {
	err = f.reader.Read(ctx, func(q state.Querier) (err error) {
		query := `SELECT remote, type = ? FROM follow WHERE ours = 1 AND host = ? AND state <> ? ORDER BY remote`
		ids, err = queryMany(ctx, q, func(s scanner) (id string, err error) {
			var instance bool
			err = s.Scan(&id, &instance)
			hasInstance = hasInstance || instance
			return id, err
		}, query, activitypub.TypeApplication, host, Rejected)
		return err
	})
	return ids, hasInstance, err
}

// Receiver is a remote inbox that serves one or more followers.
type Receiver struct {
	Inbox   string   // the shared inbox, if there is one
	Host    string   // host of the inbox
	Locals  []string // names of the local actors that are followed through this inbox
	Dialect activitypub.Dialect
}

// Audience lists the inboxes of all accepted followers, sorted by URL.
func (f *Follows) Audience(ctx context.Context) (all []Receiver, err error) {
	// The "via" column is the follower's shared inbox, or its own inbox if there is no shared one.
	// The query returns one follower per row, min(remote), whose ID shows which dialect the inbox reads.
	type row struct{ inbox, host, local, follower string }
	var rows []row
	err = f.reader.Read(ctx, func(q state.Querier) (err error) {
		rows, err = queryMany(ctx, q, func(s scanner) (r row, err error) {
			err = s.Scan(&r.inbox, &r.host, &r.local, &r.follower)
			return r, err
		}, `SELECT via, host, local, min(remote) FROM follow WHERE ours = 0 AND state = ?
			GROUP BY via, local, host ORDER BY via, local`, Accepted)
		return err
	})
	// The rows are sorted by inbox, so merge consecutive rows into one Receiver.
	for _, r := range rows {
		if len(all) == 0 || all[len(all)-1].Inbox != r.inbox {
			all = append(all, Receiver{Inbox: r.inbox, Host: r.host, Dialect: activitypub.DialectOf(r.follower)})
		}
		last := &all[len(all)-1]
		last.Locals = append(last.Locals, r.local)
	}
	return all, err
}

// findByActors returns the follow between two actors, or ErrNotFound.
func (f *Follows) findByActors(ctx context.Context, remote, local string, direction int) (Follow, error) {
	return state.Find(ctx, f.reader, ErrNotFound, func(q state.Querier) (Follow, error) {
		return queryByActors(ctx, q, remote, local, direction)
	})
}

func queryByActors(ctx context.Context, q state.Querier, remote, local string, direction int) (Follow, error) {
	return queryOne(ctx, q, `remote = ? AND local = ? AND ours = ?`, remote, local, direction)
}

func queryByID(tx *state.Tx, id int64, direction int) (Follow, error) {
	return queryOne(context.Background(), tx, `id = ? AND ours = ?`, id, direction)
}

// insertFollow creates a follow. A quiet follow exists only for local subscribers, and is not listed
// publicly.
func insertFollow(tx *state.Tx, direction int, remote actorData, local, activity string, s State, quiet bool) (Follow, error) {
	id, err := tx.NextID("follow")
	if err != nil {
		return Follow{}, err
	}
	if _, err := tx.Exec(`INSERT INTO follow
		(id, ours, remote, type, name, host, inbox, shared, local, activity, previous, state, created, quiet)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, '', ?, ?, ?)`,
		id, direction, remote.URL, remote.Type, remote.Name, remote.Host, remote.Inbox, remote.Shared,
		local, activity, s, tx.Now().UnixMilli(), quiet); err != nil {
		return Follow{}, err
	}
	return queryByID(tx, id, direction)
}

const columns = `id, remote, type, name, host, inbox, shared, local, activity, state, created, quiet`

type scanner = state.Row

func scanFollow(s scanner) (f Follow, err error) {
	var created int64
	err = s.Scan(&f.ID, &f.Remote.URL, &f.Remote.Type, &f.Remote.Name, &f.Remote.Host, &f.Remote.Inbox, &f.Remote.SharedInbox,
		&f.Local, &f.Activity, &f.State, &created, &f.Quiet)
	f.Created = time.UnixMilli(created).UTC()
	return f, err
}

func queryOne(ctx context.Context, q state.Querier, where string, args ...any) (Follow, error) {
	return state.One(ctx, q, "follow", ErrNotFound, scanFollow, `SELECT `+columns+` FROM follow WHERE `+where, args...)
}

func queryMany[T any](ctx context.Context, q state.Querier, scan func(scanner) (T, error), query string, args ...any) ([]T, error) {
	return state.List(ctx, q, "follows", scan, query, args...)
}

func queryInt(tx *state.Tx, query string, args ...any) (int, error) {
	return state.Value[int](context.Background(), tx, "follows", query, args...)
}
