package follows

import (
	"context"
	"errors"

	"github.com/google/uuid"

	"shoal/cluster/state"
)

// Follow records an outgoing follow, in which a local actor follows a remote actor. It returns the
// follow, and the caller must send the Follow activity. An existing follow keeps its state, except
// that a rejected follow becomes pending with a new activity ID. Follow may return ErrInvalid or
// ErrFull.
func (f *Follows) Follow(ctx context.Context, remote Actor, local string) (Follow, error) {
	remote, err := remote.normalize()
	if err != nil {
		return Follow{}, err
	}
	return state.Do[Follow](ctx, f.proposer, putFollowing{Remote: remote.encode(), Local: local, Activity: uuid.NewString()})
}

// FollowQuietly is like Follow, but records a follow that exists only because local users subscribe
// to the actor. A new follow is marked Quiet, which hides it from public lists. An admin's existing
// follow stays public.
func (f *Follows) FollowQuietly(ctx context.Context, remote Actor, local string) (Follow, error) {
	remote, err := remote.normalize()
	if err != nil {
		return Follow{}, err
	}
	return state.Do[Follow](ctx, f.proposer, putFollowing{Remote: remote.encode(), Local: local, Activity: uuid.NewString(), Quiet: true})
}

// putFollowing adds or updates an outgoing follow.
type putFollowing struct {
	Remote   actorData `json:"remote"`
	Local    string    `json:"local"`
	Activity string    `json:"activity"`
	Quiet    bool      `json:"quiet,omitempty"`
}

func (putFollowing) Kind() string { return "follows.following.put/1" }

func (p putFollowing) Apply(tx *state.Tx) (any, error) {
	existing, err := queryByActors(context.Background(), tx, p.Remote.URL, p.Local, outgoing)
	switch {
	case errors.Is(err, ErrNotFound):
		// Count the outgoing follows (ours = 1) of the same kind. An admin's follows and the quiet
		// follows for subscribers have separate limits.
		n, err := queryInt(tx, `SELECT count(*) FROM follow WHERE ours = 1 AND quiet = ?`, p.Quiet)
		if err != nil {
			return nil, err
		}
		// An admin's follows are limited by maxOutgoing. Quiet follows are limited only by
		// maxSubscriberFollows, which is higher.
		if !p.Quiet && n >= maxOutgoing || n >= maxSubscriberFollows {
			return nil, ErrFull
		}
		return insertFollow(tx, outgoing, p.Remote, p.Local, p.Activity, Pending, p.Quiet)
	case err != nil:
		return nil, err
	case existing.State == Rejected:
		existing.State, existing.Activity = Pending, p.Activity
	}
	// The follow exists, so update it. It stays quiet only if this request is quiet too: an admin's
	// request makes it public.
	if _, err := tx.Exec(`UPDATE follow SET type = ?, name = ?, inbox = ?, shared = ?, state = ?, activity = ?, quiet = ? WHERE id = ?`,
		p.Remote.Type, p.Remote.Name, p.Remote.Inbox, p.Remote.Shared,
		existing.State, existing.Activity, existing.Quiet && p.Quiet, existing.ID); err != nil {
		return nil, err
	}
	return queryByID(tx, existing.ID, outgoing)
}

// Answered records the remote response to an outgoing follow. It returns ErrNotFound if there is no
// such follow.
func (f *Follows) Answered(ctx context.Context, remote, local string, answer State) error {
	// Skip the write if the follow already has this state. If the follow is not found, propose the
	// command anyway, because this node may not have applied a follow that another node has just
	// added.
	existing, err := f.findByActors(ctx, remote, local, outgoing)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	if err == nil && existing.State == answer {
		return nil
	}
	_, err = state.Do[Follow](ctx, f.proposer, answerFollowing{remote, local, answer})
	return err
}

// answerFollowing sets the state of an outgoing follow.
type answerFollowing struct {
	Remote string `json:"remote"`
	Local  string `json:"local"`
	State  State  `json:"state"`
}

func (answerFollowing) Kind() string { return "follows.following.answer/1" }

func (a answerFollowing) Apply(tx *state.Tx) (any, error) {
	// The rows with ours = 1 are the outgoing follows.
	query := `UPDATE follow SET state = ? WHERE remote = ? AND local = ? AND ours = 1`
	if _, err := tx.Exec(query, a.State, a.Remote, a.Local); err != nil {
		return nil, err
	}
	return queryByActors(context.Background(), tx, a.Remote, a.Local, outgoing)
}

// Unfollow removes an outgoing follow and returns it, so that the caller can notify the remote
// actor. It returns ErrNotFound if there is none.
func (f *Follows) Unfollow(ctx context.Context, id int64) (Follow, error) {
	return state.Do[Follow](ctx, f.proposer, dropFollowing{id})
}

// dropFollowing removes an outgoing follow.
type dropFollowing struct {
	ID int64 `json:"id"`
}

func (dropFollowing) Kind() string { return "follows.following.drop/1" }

func (d dropFollowing) Apply(tx *state.Tx) (any, error) {
	previous, err := queryByID(tx, d.ID, outgoing)
	if err != nil {
		return nil, err
	}
	_, err = tx.Exec(`DELETE FROM follow WHERE id = ?`, d.ID)
	return previous, err
}

// Forget removes all incoming and outgoing follows of a deleted remote actor.
func (f *Follows) Forget(ctx context.Context, remoteActor string) error {
	hasFollows := false
	if err := f.reader.Read(ctx, func(q state.Querier) (err error) {
		hasFollows, err = state.Value[bool](ctx, q, "follows", `SELECT EXISTS (SELECT 1 FROM follow WHERE remote = ?)`, remoteActor)
		return err
	}); err != nil {
		return err
	}
	if !hasFollows {
		return nil
	}
	_, err := state.Do[bool](ctx, f.proposer, forgetActor{remoteActor})
	return err
}

// forgetActor removes an actor's follows. Its result reports whether there were any.
type forgetActor struct {
	Remote string `json:"remote"`
}

func (forgetActor) Kind() string { return "follows.actor.forget/1" }

func (f forgetActor) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`DELETE FROM follow WHERE remote = ?`, f.Remote)
	return n > 0, err
}
