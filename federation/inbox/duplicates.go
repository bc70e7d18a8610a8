package inbox

import (
	"hash/maphash"
	"sync"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/httpsig"
)

// again is how long an identical activity counts as a duplicate. It is short because PeerTube
// reuses the IDs of follows, shares and deletions, and local state may have changed in between.
const again = time.Minute

// repeats remembers processed activities in order to drop duplicates. It is safe for concurrent
// use.
type repeats struct {
	mu   sync.Mutex
	done map[uint64]deed
}

// deed is the hash of the last activity processed under a key, with its expiry.
type deed struct {
	what  uint64
	until time.Time
}

func (r *repeats) has(key, what uint64, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	d, ok := r.done[key]
	return ok && d.what == what && now.Before(d.until)
}

func (r *repeats) note(key, what uint64, until time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	put(r.done, key, deed{what, until})
}

// subject returns the ID of an activity's object. For an Undo it is the object of the undone
// activity.
func subject(a *activitypub.Activity) string {
	if done, ok := a.Object.Object.(*activitypub.Activity); ok && a.Type == activitypub.TypeUndo {
		return subject(done)
	}
	return a.Object.ID()
}

// isLetter reports whether an activity concerns a follow, a mirror or an abuse report.
func isLetter(a *activitypub.Activity) bool {
	switch a.Type {
	case activitypub.TypeFollow, activitypub.TypeAccept, activitypub.TypeReject, activitypub.TypeFlag:
		return true
	}
	return a.Type == activitypub.TypeUndo && a.Object.Type() == activitypub.TypeFollow || isCopy(a)
}

// isCopy reports whether an activity concerns a mirror.
func isCopy(a *activitypub.Activity) bool {
	of := a.Object.Type()
	if done, ok := a.Object.Object.(*activitypub.Activity); ok && of == activitypub.TypeCreate {
		of = done.Object.Type()
	}
	return of == activitypub.TypeCacheFile
}

// isPassedOn reports whether an activity may be forwarded to followers, which is the case for
// comments and mirrors.
func isPassedOn(a *activitypub.Activity) bool {
	return a.Object.Type() == activitypub.TypeNote || isCopy(a)
}

// isRemark reports whether an activity may concern a comment or a rating.
func isRemark(a *activitypub.Activity) bool {
	switch a.Type {
	case activitypub.TypeLike, activitypub.TypeDislike, activitypub.TypeDelete, activitypub.TypeApproveReply, activitypub.TypeRejectReply:
		return true
	case activitypub.TypeCreate, activitypub.TypeUpdate, activitypub.TypeUndo:
		of := a.Object.Type()
		return of == activitypub.TypeNote || of == activitypub.TypeLike || of == activitypub.TypeDislike
	}
	return false
}

// once calls do unless the activity is a duplicate: either the signed request is a replay, or the
// body equals the actor's last recent activity about the same object.
func (in *Inbox) once(signature, about uint64, body []byte, do func() error) (repeated bool, _ error) {
	now, what := in.o.Now(), maphash.Bytes(in.seed, body)
	if in.repeats.has(signature, signature, now) || in.repeats.has(about, what, now) {
		return true, nil
	}
	if err := do(); err != nil {
		return false, err
	}
	in.repeats.note(signature, signature, now.Add(2*httpsig.Skew))
	in.repeats.note(about, what, now.Add(again))
	return false, nil
}
