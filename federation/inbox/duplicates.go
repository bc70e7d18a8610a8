package inbox

import (
	"hash/maphash"
	"sync"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/httpsig"
)

// duplicateWindow is how long an identical activity counts as a duplicate. It is short because
// PeerTube reuses the IDs of follows, shares and deletions, and local state may have changed in
// between.
const duplicateWindow = time.Minute

// dedupCache remembers processed activities in order to drop duplicates. It is safe for concurrent
// use.
type dedupCache struct {
	mu        sync.Mutex
	processed map[uint64]dedupEntry
}

// dedupEntry is the hash of the last activity processed under a key, with its expiry.
// unlessDuplicate describes the two kinds of key.
type dedupEntry struct {
	hash    uint64
	expires time.Time
}

func (c *dedupCache) has(key, hash uint64, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry, ok := c.processed[key]
	return ok && entry.hash == hash && now.Before(entry.expires)
}

func (c *dedupCache) add(key, hash uint64, until time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	putBounded(c.processed, key, dedupEntry{hash, until})
}

// subjectID returns the ID of an activity's object. For an Undo it is the object of the undone
// activity.
func subjectID(a *activitypub.Activity) string {
	if undone, ok := a.Object.Object.(*activitypub.Activity); ok && a.Type == activitypub.TypeUndo {
		return subjectID(undone)
	}
	return a.Object.ID()
}

// isFollowMirrorOrReport reports whether an activity concerns a follow, a mirror or an abuse report.
func isFollowMirrorOrReport(a *activitypub.Activity) bool {
	switch a.Type {
	case activitypub.TypeFollow, activitypub.TypeAccept, activitypub.TypeReject, activitypub.TypeFlag:
		return true
	}
	return a.Type == activitypub.TypeUndo && a.Object.Type() == activitypub.TypeFollow || isMirror(a)
}

// isMirror reports whether an activity concerns a mirror.
func isMirror(a *activitypub.Activity) bool {
	objectType := a.Object.Type()
	// A mirror is offered as a CacheFile, and withdrawn by an Undo that embeds the Create of that
	// CacheFile.
	if undone, ok := a.Object.Object.(*activitypub.Activity); ok && objectType == activitypub.TypeCreate {
		objectType = undone.Object.Type()
	}
	return objectType == activitypub.TypeCacheFile
}

// isForwardable reports whether an activity may be forwarded to followers, which is the case for
// comments and mirrors.
func isForwardable(a *activitypub.Activity) bool {
	return a.Object.Type() == activitypub.TypeNote || isMirror(a)
}

// isCommentOrRating reports whether an activity may concern a comment or a rating.
func isCommentOrRating(a *activitypub.Activity) bool {
	switch a.Type {
	case activitypub.TypeLike, activitypub.TypeDislike, activitypub.TypeDelete, activitypub.TypeApproveReply, activitypub.TypeRejectReply:
		return true
	case activitypub.TypeCreate, activitypub.TypeUpdate, activitypub.TypeUndo:
		objectType := a.Object.Type()
		return objectType == activitypub.TypeNote || objectType == activitypub.TypeLike || objectType == activitypub.TypeDislike
	}
	return false
}

// unlessDuplicate calls process unless the activity is a duplicate. There are two kinds of
// duplicate, and both are remembered in the same cache:
//
//   - The same signed HTTP request was processed before. The signature argument is a hash of the
//     request's signature.
//   - The body equals that of the actor's last activity about the same object, within
//     duplicateWindow. The subjectKey argument is a hash of the sender, actor and object.
func (in *Inbox) unlessDuplicate(signature, subjectKey uint64, body []byte, process func() error) (duplicate bool, _ error) {
	now, hash := in.o.Now(), maphash.Bytes(in.seed, body)
	if in.dedup.has(signature, signature, now) || in.dedup.has(subjectKey, hash, now) {
		return true, nil
	}
	if err := process(); err != nil {
		return false, err
	}
	// A signature is accepted from httpsig.Skew before its date until httpsig.Skew after it, so the
	// request could be replayed for up to twice that time. No body hash is needed to recognize it,
	// so the signature is stored as both the key and the hash.
	in.dedup.add(signature, signature, now.Add(2*httpsig.Skew))
	in.dedup.add(subjectKey, hash, now.Add(duplicateWindow))
	return false, nil
}
