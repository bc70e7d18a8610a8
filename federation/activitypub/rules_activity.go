package activitypub

const (
	maxReport = 3000
	completed = "CompletedActionStatus"
	watching  = TypeWatchAction // interactionType of a Counter of all viewers
	together  = "ViewAction"    // interactionType (schema.org) of a Counter that weights a View
)

// Activity validates an activity and its embedded object, if any. In addition to PeerTube's rules,
// the activity's ID and any object that it creates, updates or deletes must be on the actor's host,
// and an actor may undo only its own activities. The caller must check that the actor is the
// signer. A Create of a Note does not need inReplyTo.
func (r Rules) Activity(a *Activity) error {
	var v verdict
	v.must(activities[a.Type], "type")
	v.must(r.url(a.ID), "id")
	v.must(r.url(a.Actor), "actor")
	v.must(SameHost(a.ID, a.Actor), "id (host differs from the actor's)")
	v.must(!a.badTo, "to or cc")
	v.must(len(a.Object.IDs) == 1 || a.Type == TypeFlag, "object (must be a single object)")
	for _, id := range a.Object.IDs {
		v.must(r.url(id), "object")
	}
	if err := v.err(a); err != nil {
		return err
	}
	switch a.Type {
	case TypeFollow, TypeAnnounce, TypeLike, TypeDislike:
		// Only the object's ID is used, and it was checked above.
	case TypeAccept, TypeReject:
		v.must(a.Object.Object == nil || a.Object.Type() == TypeFollow, "object (must be a Follow)")
	case TypeUndo:
		r.undo(a, &v)
	case TypeCreate, TypeUpdate:
		return r.whole(a)
	case TypeDelete:
		v.must(SameHost(a.Object.ID(), a.Actor), "object (host differs from the actor's)")
	case TypeView:
		c := a.Result
		v.must(c == nil || c.Type == typeCounter && (c.InteractionType == watching && c.Count >= 0 && a.Expires != nil || c.InteractionType == together && c.Count > 0), "result")
	case TypeFlag:
		v.must(len(a.Object.IDs) > 0, "object")
		v.must(within(a.Content, 0, maxReport), "content") // Mastodon does not require a reason
		v.must((a.StartAt == nil || *a.StartAt >= 0) && (a.EndAt == nil || *a.EndAt >= 0), "startAt or endAt")
	case TypeApproveReply, TypeRejectReply:
		v.must(r.url(a.InReplyTo), "inReplyTo")
	}
	return v.err(a)
}

// undo validates an Undo. The undone activity must be embedded, because PeerTube reads its type.
func (r Rules) undo(a *Activity, v *verdict) {
	done, ok := a.Object.Object.(*Activity)
	if !ok {
		v.must(false, "object (must be the activity to undo)")
		return
	}
	v.must(r.url(done.ID) && SameHost(done.ID, a.Actor), "object.id")
	v.must(done.Actor == a.Actor, "object.actor")
	v.must(r.url(done.Object.ID()), "object.object")
}

// whole validates the embedded object of a Create or Update.
func (r Rules) whole(a *Activity) error {
	var v verdict
	v.must(SameHost(a.Object.ID(), a.Actor), "object (host differs from the actor's)")
	if err := v.err(a); err != nil {
		return err
	}
	switch o := a.Object.Object.(type) {
	case *Video:
		return r.Video(o, a.Actor)
	case *Playlist:
		return r.Playlist(o, a.Actor)
	case *CacheFile:
		return r.CacheFile(o)
	case *Note:
		v.must(o.AttributedTo == a.Actor, "object.attributedTo")
		if err := v.err(a); err != nil {
			return err
		}
		return r.Post(o)
	case *Actor:
		v.must(a.Type == TypeUpdate && o.ID == a.Actor, "object (an actor can only update itself)")
		if err := v.err(a); err != nil {
			return err
		}
		return r.Actor(o, a.Actor)
	case *WatchAction:
		return r.WatchAction(o)
	}
	v.must(false, "object (unsupported type)")
	return v.err(a)
}
