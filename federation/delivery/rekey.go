package delivery

import (
	"context"
	"crypto/rsa"
	"fmt"
	"math"
	"net/http"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/httpsig"
	"shoal/federation/internal/keypem"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/sys/retry"
)

// After this instance's signing key is replaced, remote instances still have the old public key and
// would reject every activity. This file sends them the new key, inside an Update of each local
// actor.
//
// A retired key is an old key that is kept for signing those Updates. To offer the new key is to
// send the Updates signed with the retired keys. To confirm it is to send them again signed with
// the new key. A round is one offer followed by one confirmation.

const (
	// keyUpdateDelay gives a remote instance time to apply an Update, which it only queues at first.
	keyUpdateDelay = 3 * time.Second
	// maxKeyRejections is the number of rounds in which an inbox may reject the new key before the
	// leader gives up. These rounds take about four minutes. By then, the inbox has either applied
	// the Update or does not accept the old key either.
	maxKeyRejections   = 4
	keyCleanupInterval = 10 * time.Second
)

// rekeying is an inbox's progress towards the current signing key. It is kept in memory, so a new
// leader starts again. Only the worker that holds the inbox's host uses it.
type rekeying struct {
	seq          int64    // identifies the latest replacement of the key
	actors       []string // names of the actors for which the inbox has yet to accept the new key
	offered      int      // how many of them this round has offered
	failedRounds int
	accepted     bool // the inbox has accepted the new key, which ends any earlier failure
}

// rekey brings an inbox up to date after the signing key was replaced. It returns false if the
// inbox must receive nothing else yet. PeerTube does not fetch an actor again when a signature
// fails, so it would reject everything.
//
// In each round, the inbox gets every actor's Update signed with the old key, and then again with
// the new key. Only acceptance of the second shows that it has applied the first.
func (l *leader) rekey(ctx context.Context, work *item) (r result, done bool) {
	if l.o.Actor == nil { // announcing new keys is disabled
		return r, true
	}
	retired, err := l.secrets.RetiredKeys(ctx)
	if err != nil {
		return l.localFailure(ctx, err), false
	}
	// A retired key's Seq is the change log entry of its replacement. An inbox whose cursor has
	// reached that entry has already been sent the replacement, so ignore such keys.
	retired = slices.DeleteFunc(retired, func(k catalog.RetiredKey) bool { return k.Seq <= work.cursor })
	if len(retired) == 0 {
		return r, true
	}
	progress := work.rekeying
	// Start over if the recorded progress is not about the latest replacement of the key.
	if seq := retired[len(retired)-1].Seq; progress.seq != seq {
		actors, err := l.knownActors(ctx, work.follows)
		if err != nil {
			return l.localFailure(ctx, err), false
		}
		*progress = rekeying{seq: seq, actors: actors}
	}
	if progress.offered < len(progress.actors) {
		return l.offerKey(ctx, work, retired), false
	}
	return l.confirmKey(ctx, work)
}

// offerKey sends each actor's Update, signed with the old keys. A refusal is not a failure, because
// the inbox may have the new key already. The result makes the scheduler retry the item later.
func (l *leader) offerKey(ctx context.Context, work *item, retired []catalog.RetiredKey) result {
	var keys []*rsa.PrivateKey
	for _, k := range retired {
		if key, err := keypem.Parse(k.PEM); err == nil { // an invalid key has never signed anything
			keys = append(keys, key)
		}
	}
	for progress := work.rekeying; progress.offered < len(progress.actors); progress.offered++ {
		for _, key := range keys {
			r := l.sendActor(ctx, work, progress.actors[progress.offered], l.signerFor(key))
			if r.outcome != outcomeDone && r.outcome != outcomeRefused {
				return r
			}
		}
	}
	// Nothing has failed. outcomeLocalError is used because it pauses the host without recording a
	// failure. The host can then apply the Updates before confirmKey tests the new key.
	return result{outcome: outcomeLocalError, minRetryDelay: keyUpdateDelay}
}

// signerFor returns a replacement for Options.Sign that signs with the given key.
func (l *leader) signerFor(key *rsa.PrivateKey) signFunc {
	return func(r *http.Request, body []byte, actor string) error {
		return httpsig.Sign(r, body, activitypub.KeyID(actor), key, l.o.Now())
	}
}

// confirmKey sends each actor's Update, signed with the new key, and removes the accepted actors
// from the list. The done result is true if no actor is left. It is also true after too many failed
// rounds, so that the inbox's other activities are not held up forever.
func (l *leader) confirmKey(ctx context.Context, work *item) (refusal result, done bool) {
	progress := work.rekeying
	for i := 0; i < len(progress.actors); {
		switch r := l.sendActor(ctx, work, progress.actors[i], l.o.Sign); r.outcome {
		case outcomeDone:
			progress.actors = slices.Delete(progress.actors, i, i+1)
			progress.accepted = progress.accepted || r.responded
		case outcomeRefused:
			refusal = r
			i++
		default:
			return r, false
		}
	}
	if len(progress.actors) == 0 {
		return result{}, true
	}
	// Some actors were refused, so the next round offers them again with the old keys.
	progress.offered = 0
	progress.failedRounds++
	// Try another round unless the limit is reached. A 401 or 403 rejects the key itself, and the
	// limit is then maxKeyRejections. Any other refusal may have an unrelated cause, and gets the
	// higher limit maxRefusals.
	maxRounds := maxRefusals
	if refusal.unauthorized {
		maxRounds = maxKeyRejections
	}
	if progress.failedRounds < maxRounds {
		return refusal, false
	}
	l.o.Log.Warn("remote instance does not accept the new signing key",
		"inbox", work.inbox, "actors", len(progress.actors), "error", refusal.error)
	progress.actors = nil
	return result{}, true
}

// sendActor sends the Update of a local actor, unless that actor has been deleted.
func (l *leader) sendActor(ctx context.Context, work *item, name string, sign signFunc) result {
	actor, err := l.o.Actor(ctx, name)
	if err != nil {
		if catalog.IgnoreNotFound(err) == nil {
			return result{} // the zero result counts as done
		}
		return l.localFailure(ctx, err)
	}
	update, err := activitypub.Builder{At: l.o.At}.Update(actor.ID, actor, l.o.Now())
	if err != nil {
		return l.localFailure(ctx, err)
	}
	body, err := activitypub.Encode(work.dialect.Translate(update))
	if err != nil {
		return l.localFailure(ctx, err)
	}
	return l.sendSigned(ctx, work.inbox, publish.Message{Actor: actor.ID, Body: body}, sign)
}

// knownActors returns the names of the local actors that can sign activities for an inbox, given
// the names that it follows. Those are the instance, the owners and channels of the videos that the
// inbox receives, and the authors of comments.
func (l *leader) knownActors(ctx context.Context, follows []string) ([]string, error) {
	names := []string{activitypub.InstanceName}
	err := l.o.Facts.Read(ctx, func(q state.Querier) error {
		var account, channel string
		var hasCommented bool
		// Select each local account (its name has no @) once per channel. An account without a
		// channel repeats its own name as the channel. The remark table holds comments.
		query := `SELECT a.name, coalesce(c.name, a.name), EXISTS (SELECT 1 FROM remark WHERE who = a.name)
			FROM account a LEFT JOIN channel c ON c.account_id = a.id WHERE instr(a.name, '@') = 0`
		return scanEach(ctx, q, func() {
			if followsAny([]string{activitypub.InstanceName, account, channel}, follows) {
				names = append(names, account, channel)
			} else if hasCommented {
				names = append(names, account)
			}
		}, []any{&account, &channel, &hasCommented}, query)
	})
	slices.Sort(names)
	return slices.Compact(names), err
}

// runKeyCleanup deletes each retired key once no follower needs it, until ctx ends.
func (l *leader) runKeyCleanup(ctx context.Context) {
	var checked uint64 // the state's index at the last successful cleanup
	for range retry.Every(ctx, keyCleanupInterval) {
		index := l.o.Facts.Index()
		if index == checked {
			continue
		}
		if err := l.deleteUnusedKeys(ctx); err != nil {
			l.o.Log.Debug("failed to delete the old signing key; retrying", "error", err)
			continue
		}
		checked = index
	}
}

// deleteUnusedKeys deletes the retired keys whose replacement every inbox has passed in the change
// log. If there are no inboxes, it deletes all retired keys.
func (l *leader) deleteUnusedKeys(ctx context.Context) error {
	retired, err := l.secrets.RetiredKeys(ctx)
	if err != nil {
		return err
	}
	if len(retired) == 0 {
		return nil
	}
	var lowestCursor int64 // of all inboxes; MaxInt64 if there are none
	err = l.o.Facts.Read(ctx, func(q state.Querier) error {
		return q.QueryRowContext(ctx, `SELECT coalesce(min(seen), ?) FROM delivery_inbox`, int64(math.MaxInt64)).Scan(&lowestCursor)
	})
	if err != nil {
		return fmt.Errorf("read cursors: %w", err)
	}
	for _, key := range retired {
		if key.Seq > lowestCursor {
			break
		}
		if err := l.secrets.DeleteRetiredKey(ctx, key.Seq); err != nil {
			return err
		}
		l.o.Log.Info("deleted the old signing key; no follower is waiting for the new one")
	}
	return nil
}
