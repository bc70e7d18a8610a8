package follows

import (
	"context"
	"errors"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
)

// Followed records an incoming follow, in which a remote actor follows a local actor, and returns
// it. A pair of actors has at most one follow, and a later Follow activity replaces the earlier
// activity. If the requested state is Pending, an existing follow keeps its state. A rejected
// follow stays rejected until an admin accepts it (see Judge) or it is removed (see Unfollowed).
// Followed returns ErrUndone if the activity's Undo arrived first. It can also return ErrInvalid or
// ErrFull.
func (f *Follows) Followed(ctx context.Context, remote Actor, local, activity string, requested State) (Follow, error) {
	remote, err := remote.normalize()
	if err != nil {
		return Follow{}, err
	}
	if len(local) > maxName || len(activity) > maxURL {
		return Follow{}, ErrInvalid
	}
	// Instances repeat a Follow until it is answered, so skip the write if nothing changed.
	existing, err := f.findByActors(ctx, remote.URL, local, incoming)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return Follow{}, err
	}
	isSameRequest := existing.Remote == remote && existing.Activity == activity
	if err == nil && isSameRequest && existing.State == existing.State.afterRequest(requested) {
		return existing, nil
	}
	result, err := state.Do[putFollowerResult](ctx, f.proposer, putFollower{remote.encode(), local, activity, requested})
	if err == nil && result.Undone {
		err = ErrUndone
	}
	return result.Follow, err
}

// afterRequest returns the state of a follow after the remote actor has sent its Follow again. A
// rejected follow stays rejected, and a decided follow never goes back to Pending.
func (s State) afterRequest(requested State) State {
	if s == Rejected || requested == Pending {
		return s
	}
	return requested
}

// actorData is an Actor as encoded in Raft commands.
type actorData struct {
	URL    string `json:"url"`
	Type   string `json:"type"`
	Name   string `json:"name"`
	Host   string `json:"host"`
	Inbox  string `json:"inbox"`
	Shared string `json:"shared,omitempty"`
}

func (a Actor) encode() actorData {
	return actorData{a.URL, a.Type, a.Name, a.Host, a.Inbox, a.SharedInbox}
}

// putFollower adds or updates a follower.
type putFollower struct {
	Remote   actorData `json:"remote"`
	Local    string    `json:"local"`
	Activity string    `json:"activity"`
	State    State     `json:"state"`
}

func (putFollower) Kind() string { return "follows.follower.put/1" }

// putFollowerResult is putFollower's result.
type putFollowerResult struct {
	Follow Follow
	Undone bool // the Follow's Undo arrived first, so nothing was stored
}

func (p putFollower) Apply(tx *state.Tx) (any, error) {
	// If this Follow's Undo arrived first, reject the Follow. Delete the remembered Undo too,
	// because some servers reuse the same ID when the actor follows again.
	undoCount, err := tx.Exec(`DELETE FROM follow_undone WHERE activity = ? AND host = ?`, p.Activity, p.Remote.Host)
	if err != nil {
		return putFollowerResult{Undone: undoCount > 0}, err
	}
	if undoCount > 0 {
		return putFollowerResult{Undone: true}, nil
	}
	existing, err := queryByActors(context.Background(), tx, p.Remote.URL, p.Local, incoming)
	switch {
	case errors.Is(err, ErrNotFound):
		if err := p.checkLimits(tx); err != nil {
			return nil, err
		}
		const quiet = false // only outgoing follows can be hidden from public lists
		stored, err := insertFollow(tx, incoming, p.Remote, p.Local, p.Activity, p.State, quiet)
		return putFollowerResult{Follow: stored}, err
	case err != nil:
		return nil, err
	}
	// If the Follow has a new activity ID, keep the old ID in "previous", so that a late Undo of
	// the old Follow can be ignored (see undoFollower.Apply).
	if _, err := tx.Exec(`UPDATE follow SET type = ?, name = ?, inbox = ?, shared = ?, state = ?,
		previous = CASE activity WHEN ?6 THEN previous ELSE activity END, activity = ?6 WHERE id = ?7`,
		p.Remote.Type, p.Remote.Name, p.Remote.Inbox, p.Remote.Shared,
		existing.State.afterRequest(p.State), p.Activity, existing.ID); err != nil {
		return nil, err
	}
	stored, err := queryByID(tx, existing.ID, incoming)
	return putFollowerResult{Follow: stored}, err
}

// checkLimits returns ErrFull if the new follower would exceed a limit. A host may add a follower
// only while it has fewer followers than there are free places left. A single host can therefore
// fill at most half of the available places, and a few hosts cannot lock out all others.
func (p putFollower) checkLimits(tx *state.Tx) error {
	// The rows with ours = 0 are the incoming follows. The host (?1) is full in either case:
	//   - Its follows of all local actors reach maxPerHost (?2), or the free part of maxIncoming (?5).
	//   - Its follows of this local actor (?3) reach the free part of maxPerLocalActor (?4).
	full, err := queryInt(tx, `SELECT (SELECT count(*) FROM follow WHERE ours = 0 AND host = ?1)
		>= min(?2, ?5 - (SELECT count(*) FROM follow WHERE ours = 0)) OR
		(SELECT count(*) FROM follow WHERE ours = 0 AND host = ?1 AND local = ?3)
		>= ?4 - (SELECT count(*) FROM follow WHERE ours = 0 AND local = ?3)`,
		p.Remote.Host, maxPerHost, p.Local, maxPerLocalActor, maxIncoming)
	if err == nil && full != 0 {
		return ErrFull
	}
	return err
}

// Unfollowed removes an incoming follow. The activity argument is the ID of the Follow, or "" if
// unknown. Activities can arrive out of order, so an Undo without a matching follow is remembered
// for an hour.
func (f *Follows) Unfollowed(ctx context.Context, remote, local, activity string) error {
	if len(remote) > maxURL || len(local) > maxName || len(activity) > maxURL {
		return ErrInvalid
	}
	_, err := f.findByActors(ctx, remote, local, incoming)
	// Without a follow to remove or an activity ID to remember, there is nothing to write.
	if errors.Is(err, ErrNotFound) && activity == "" {
		return nil
	}
	if err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	_, err = state.Do[bool](ctx, f.proposer, undoFollower{remote, activitypub.HostOf(remote), local, activity})
	return err
}

// undoFollower removes a follower. Its result reports whether one was removed.
type undoFollower struct {
	Remote   string `json:"remote"`
	Host     string `json:"host"`
	Local    string `json:"local"`
	Activity string `json:"activity,omitempty"`
}

func (undoFollower) Kind() string { return "follows.follower.undo/1" }

// In the SQL, ours = 0 selects incoming follows, and "previous" is the ID of the replaced Follow.
func (u undoFollower) Apply(tx *state.Tx) (any, error) {
	// Match by the pair of actors, because some servers give the undone Follow a new ID.
	followCount, err := queryInt(tx, `SELECT count(*) FROM follow WHERE remote = ? AND local = ? AND ours = 0`, u.Remote, u.Local)
	if err != nil {
		return nil, err
	}
	if followCount == 0 {
		return false, u.storeEarlyUndo(tx)
	}
	// Delete the follow if the Undo names no Follow (?3), the current one or an unknown one. Keep it
	// only if the Undo names the previous Follow, which a newer Follow has already replaced.
	n, err := tx.Exec(`DELETE FROM follow WHERE remote = ?1 AND local = ?2 AND ours = 0 AND (?3 = '' OR ?3 = activity OR ?3 <> previous)`,
		u.Remote, u.Local, u.Activity)
	return n > 0, err
}

// storeEarlyUndo stores an Undo whose Follow has not arrived yet.
func (u undoFollower) storeEarlyUndo(tx *state.Tx) error {
	if u.Activity == "" {
		return nil
	}
	id, err := tx.NextID("follow undone")
	if err != nil {
		return err
	}
	if _, err := tx.Exec(`INSERT INTO follow_undone (id, activity, host, at) VALUES (?, ?, ?, ?) ON CONFLICT (host, activity) DO NOTHING`,
		id, u.Activity, u.Host, tx.Now().UnixMilli()); err != nil {
		return err
	}
	// Delete the entries that are older than undoneTTL (?1), those that are not among the last
	// maxUndone IDs (?2), and all but this host's newest maxUndonePerHost (?4). The limit per host
	// keeps one host from filling the table.
	_, err = tx.Exec(`DELETE FROM follow_undone WHERE at < ?1 OR id <= ?2
		OR id IN (SELECT id FROM follow_undone WHERE host = ?3 ORDER BY id DESC LIMIT -1 OFFSET ?4)`,
		tx.Now().Add(-undoneTTL).UnixMilli(), id-maxUndone, u.Host, maxUndonePerHost)
	return err
}

// Judge accepts or rejects a follower. It returns ErrNotFound if there is no incoming follow with
// that ID.
func (f *Follows) Judge(ctx context.Context, id int64, decision State) (Follow, error) {
	return state.Do[Follow](ctx, f.proposer, decideFollower{id, decision})
}

// decideFollower sets a follower's state.
type decideFollower struct {
	ID    int64 `json:"id"`
	State State `json:"state"`
}

func (decideFollower) Kind() string { return "follows.follower.judge/1" }

func (df decideFollower) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`UPDATE follow SET state = ? WHERE id = ? AND ours = 0`, df.State, df.ID); err != nil {
		return nil, err
	}
	return queryByID(tx, df.ID, incoming)
}
