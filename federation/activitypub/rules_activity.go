package activitypub

const (
	maxReportLength = 3000 // characters in a report's text
	// maxInstrumentLength limits a request's instrument, in bytes. The instrument is the URL of the
	// quoting post (QuoteRequest) or of the collection (FeatureRequest). It becomes part of the URL
	// of the authorization that answers the request, so it must be well below maxURL.
	maxInstrumentLength = 1000
	statusCompleted     = "CompletedActionStatus"
	interactionWatch    = TypeWatchAction // interactionType of a Counter of all viewers
	// interactionView is the interactionType (schema.org) of a Counter that weights a View.
	interactionView = "ViewAction"
)

// Activity validates an activity and its embedded object, if any. The caller must check that the
// actor is the signer. A Create of a Note does not need inReplyTo.
//
// Two rules apply in addition to PeerTube's. The activity's ID, and any object that it creates,
// updates or deletes, must be on the actor's host. An actor may undo only its own activities.
func (r Rules) Activity(a *Activity) error {
	var v validation
	v.require(activityTypes[a.Type], "type")
	v.require(r.validURL(a.ID), "id")
	v.require(r.validURL(a.Actor), "actor")
	v.require(SameHost(a.ID, a.Actor), "id (host differs from the actor's)")
	v.require(!a.invalidAudience, "to or cc")
	v.require(len(a.Object.IDs) == 1 || a.Type == TypeFlag, "object (must be a single object)")
	for _, id := range a.Object.IDs {
		v.require(r.validURL(id), "object")
	}
	if err := v.err(a); err != nil {
		return err
	}
	switch a.Type {
	case TypeFollow, TypeAnnounce, TypeLike, TypeDislike:
		// Only the object's ID is used, and it was checked above.
	case TypeAccept, TypeReject:
		v.require(a.Object.Object == nil || a.Object.Type() == TypeFollow, "object (must be a Follow)")
	case TypeUndo:
		r.checkUndo(a, &v)
	case TypeCreate, TypeUpdate:
		return r.checkEmbedded(a)
	case TypeDelete:
		v.require(SameHost(a.Object.ID(), a.Actor), "object (host differs from the actor's)")
	case TypeView:
		v.require(a.Result == nil || hasValidCounter(a), "result")
	case TypeFlag:
		v.require(len(a.Object.IDs) > 0, "object")
		// The content may be empty, because Mastodon does not require a reason.
		v.require(lengthWithin(a.Content, 0, maxReportLength), "content")
		v.require((a.StartAt == nil || *a.StartAt >= 0) && (a.EndAt == nil || *a.EndAt >= 0), "startAt or endAt")
	case TypeQuoteRequest, TypeFeatureRequest:
		v.require(r.validURL(a.Instrument) && SameHost(a.Instrument, a.Actor), "instrument (must be on the actor's host)")
		v.require(len(a.Instrument) <= maxInstrumentLength, "instrument (too long)")
	case TypeApproveReply, TypeRejectReply:
		v.require(r.validURL(a.InReplyTo), "inReplyTo")
	}
	return v.err(a)
}

// hasValidCounter checks the counter of a View that has one. The counter is either a total number of
// viewers, which needs an expiry time, or a positive weight (see Activity.Together).
func hasValidCounter(view *Activity) bool {
	counter := view.Result
	isTotal := counter.InteractionType == interactionWatch && counter.Count >= 0 && view.Expires != nil
	isWeight := counter.InteractionType == interactionView && counter.Count > 0
	return counter.Type == typeCounter && (isTotal || isWeight)
}

// checkUndo validates an Undo. The undone activity must be embedded, because PeerTube reads its
// type.
func (r Rules) checkUndo(a *Activity, v *validation) {
	undone, ok := a.Object.Object.(*Activity)
	if !ok {
		v.require(false, "object (must be the activity to undo)")
		return
	}
	v.require(r.validURL(undone.ID) && SameHost(undone.ID, a.Actor), "object.id")
	v.require(undone.Actor == a.Actor, "object.actor")
	v.require(r.validURL(undone.Object.ID()), "object.object")
}

// checkEmbedded validates the embedded object of a Create or Update.
func (r Rules) checkEmbedded(a *Activity) error {
	var v validation
	v.require(SameHost(a.Object.ID(), a.Actor), "object (host differs from the actor's)")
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
		v.require(o.AttributedTo == a.Actor, "object.attributedTo")
		if err := v.err(a); err != nil {
			return err
		}
		return r.Post(o)
	case *Actor:
		v.require(a.Type == TypeUpdate && o.ID == a.Actor, "object (an actor can only update itself)")
		if err := v.err(a); err != nil {
			return err
		}
		return r.Actor(o, a.Actor)
	case *WatchAction:
		return r.WatchAction(o)
	}
	v.require(false, "object (unsupported type)")
	return v.err(a)
}
