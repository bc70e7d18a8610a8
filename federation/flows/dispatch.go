package flows

import (
	"context"

	"shoal/federation/activitypub"
	"shoal/federation/follows"
)

// allowCached is the refresh argument of Actors.Get that accepts an actor from the cache.
const allowCached = false

type activityHandler = func(*Flows, context.Context, *activitypub.Activity) error

// handlers maps the keys returned by handlerKey to activity handlers.
var handlers = map[string]activityHandler{
	"Follow":      (*Flows).handleFollow,
	"Undo Follow": (*Flows).handleUndoFollow,
	"Accept":      (*Flows).handleAccept,
	"Reject":      (*Flows).handleReject,

	"Announce":     (*Flows).handleAnnounce,
	"Create Video": (*Flows).handleCreateVideo,
	"Update Video": (*Flows).handleUpdateVideo,
	"Delete":       (*Flows).handleDelete,
	"Flag":         (*Flows).handleFlag,

	"QuoteRequest":   (*Flows).handleConsentRequest,
	"FeatureRequest": (*Flows).handleConsentRequest,

	"Update Application":  (*Flows).handleUpdateActor,
	"Update Person":       (*Flows).handleUpdateActor,
	"Update Group":        (*Flows).handleUpdateActor,
	"Update Service":      (*Flows).handleUpdateActor,
	"Update Organization": (*Flows).handleUpdateActor,

	"Create Playlist": (*Flows).handlePlaylist,
	"Update Playlist": (*Flows).handlePlaylist,

	// These are ignored.
	"Create WatchAction": nil, // statistics
	"Undo Announce":      nil, // a Delete is also sent when a video is no longer shared
}

// handlerKey returns an activity's type, followed by its object's type for Create, Update and Undo.
func handlerKey(a *activitypub.Activity) string {
	switch a.Type {
	case activitypub.TypeCreate, activitypub.TypeUpdate, activitypub.TypeUndo:
		return a.Type + " " + a.Object.Type()
	}
	return a.Type
}

// Take handles an incoming activity. The caller must have verified that the activity comes from its
// actor. The sender is the actor that delivered the activity. The two actors differ if the activity
// was forwarded. Forwarded activities are ignored unless they concern comments, ratings, mirrors or
// views, so that a third party cannot replay an old follow or an old version of a video.
//
// Take returns only temporary errors. An activity that can never have an effect is not an error.
func (f *Flows) Take(ctx context.Context, sender string, a *activitypub.Activity) error {
	err := f.dispatchActivity(ctx, sender, a)
	if err == nil || isTemporary(err) {
		return err
	}
	// The error is permanent, so report success to keep the sender from retrying.
	f.o.Log.Debug("activity ignored", "type", a.Type, "actor", a.Actor, "reason", err)
	return nil
}

// dispatchActivity offers an activity to the comment handler and then to the mirror handler. If
// neither claims it, it calls the handler for the activity's type.
func (f *Flows) dispatchActivity(ctx context.Context, sender string, a *activitypub.Activity) error {
	handled, err := f.handleComment(ctx, sender, a)
	if err != nil {
		return err
	}
	if handled {
		return nil
	}
	handled, err = f.handleMirror(ctx, sender, a)
	if err != nil {
		return err
	}
	if handled {
		return nil
	}
	handler := handlerFor(sender, a)
	if handler == nil {
		return nil
	}
	if err := f.o.Rules.Activity(a); err != nil {
		return err
	}
	return f.unlessBlocked(ctx, a, handler)
}

// handlerFor returns an activity's handler, or nil if the activity is to be ignored.
func handlerFor(sender string, a *activitypub.Activity) activityHandler {
	// A View may be forwarded, so its handler also needs the sender.
	if a.Type == activitypub.TypeView {
		return func(f *Flows, ctx context.Context, a *activitypub.Activity) error {
			return f.handleView(ctx, sender, a)
		}
	}
	if sender != a.Actor {
		return nil // a forwarded activity
	}
	return handlers[handlerKey(a)]
}

// unlessBlocked calls handler unless the actor or its host is blocked. A blocked actor's Follow is
// rejected.
func (f *Flows) unlessBlocked(ctx context.Context, a *activitypub.Activity, handler activityHandler) error {
	blocked, err := f.isBlocked(ctx, a)
	switch {
	case err != nil:
		return err
	case !blocked:
		return handler(f, ctx, a)
	case a.Type != activitypub.TypeFollow:
		return nil
	}
	_, err = f.answerFollow(ctx, a, follows.Rejected)
	return err
}

// isBlocked reports whether an activity's actor or its host is blocked. A blocked account on an
// unblocked host may still send Delete and Undo activities.
func (f *Flows) isBlocked(ctx context.Context, a *activitypub.Activity) (bool, error) {
	host := activitypub.HostOf(a.Actor)
	blocked, err := f.onBlocklist(ctx, host)
	if err != nil {
		return blocked, err
	}
	isRemoval := a.Type == activitypub.TypeDelete || a.Type == activitypub.TypeUndo
	hasBlocklist := f.o.Muted != nil
	if blocked || !hasBlocklist || isRemoval {
		return blocked, nil
	}
	actor, err := f.o.Actors.Get(ctx, a.Actor, allowCached)
	if err != nil {
		// Without the actor's name, its account cannot be checked, so treat it as not blocked. A
		// handler that needs the actor fetches it too, and returns this error.
		return false, nil
	}
	return f.onBlocklist(ctx, host, actor.PreferredUsername+"@"+host)
}

// onBlocklist reports whether the host or one of the accounts ("name@host") is blocked.
func (f *Flows) onBlocklist(ctx context.Context, host string, accounts ...string) (bool, error) {
	if f.o.Muted == nil {
		return false, nil
	}
	return f.o.Muted(ctx, host, accounts...)
}

// handleFollow handles a Follow according to the Policy.
func (f *Flows) handleFollow(ctx context.Context, a *activitypub.Activity) error {
	policy, err := f.o.Policy(ctx)
	if err != nil {
		return err
	}
	initialState := follows.Accepted
	if policy.Approve { // followers need an admin's approval
		initialState = follows.Pending
	}
	stored, err := f.answerFollow(ctx, a, initialState)
	if err != nil {
		return err
	}
	return f.followBack(ctx, stored)
}

// followBack follows an accepted instance in return if the Policy says so. It does nothing if that
// instance is already followed. Otherwise two instances that both follow back would exchange
// Follows forever.
func (f *Flows) followBack(ctx context.Context, follower follows.Follow) error {
	if follower.State != follows.Accepted || follower.Local != activitypub.InstanceName {
		return nil
	}
	policy, err := f.o.Policy(ctx)
	if err != nil {
		return err
	}
	if !policy.FollowBack {
		return nil
	}
	remote, err := f.o.Actors.Get(ctx, follower.Remote.URL, allowCached)
	if err != nil {
		return err
	}
	// As PeerTube does, follow back only the instance actor of a compatible instance.
	if remote.Type != activitypub.TypeApplication || remote.PreferredUsername != activitypub.InstanceName {
		return nil
	}
	_, existingCount, err := f.o.Follows.Following(ctx, follows.Filter{Remote: remote.ID, Local: activitypub.InstanceName})
	if err != nil {
		return err
	}
	if existingCount > 0 {
		return nil
	}
	_, err = f.sendFollow(ctx, remote, f.o.Follows.Follow)
	return err
}

// answerFollow records a follower of a local actor and answers with the resulting state. It
// returns the zero Follow if there is no such local actor.
func (f *Flows) answerFollow(
	ctx context.Context,
	a *activitypub.Activity,
	requestedState follows.State,
) (stored follows.Follow, err error) {
	localName, err := f.localActorName(ctx, a.Object.ID())
	if err != nil {
		return stored, err
	}
	if localName == "" {
		return stored, nil
	}
	actor, err := f.o.Actors.Get(ctx, a.Actor, allowCached)
	if err != nil {
		return stored, err
	}
	if stored, err = f.o.Follows.Followed(ctx, follows.ActorOf(actor), localName, a.ID, requestedState); err != nil {
		return stored, err
	}
	return stored, f.sendDecision(ctx, stored)
}

func (f *Flows) handleUndoFollow(ctx context.Context, a *activitypub.Activity) error {
	undone := a.Object.Object.(*activitypub.Activity) // checked by Rules
	p, ok := f.o.At.Place(undone.Object.ID())
	if !ok || len(p.Below) > 0 { // not the ID of a local actor
		return nil
	}
	return f.o.Follows.Unfollowed(ctx, a.Actor, p.Name, undone.ID) // remove the follower
}

// handleAccept marks an outgoing follow as accepted and starts importing the actor's videos.
func (f *Flows) handleAccept(ctx context.Context, a *activitypub.Activity) error {
	if err := f.o.Follows.Answered(ctx, a.Actor, f.localFollower(a), follows.Accepted); err != nil {
		return err
	}
	actor, err := f.o.Actors.Get(ctx, a.Actor, allowCached)
	if err != nil {
		return err
	}
	return f.o.Videos.Followed(ctx, actor) // import the actor's existing videos
}

// handleReject marks an outgoing follow as rejected and removes the videos that it had imported.
func (f *Flows) handleReject(ctx context.Context, a *activitypub.Activity) error {
	if err := f.o.Follows.Answered(ctx, a.Actor, f.localFollower(a), follows.Rejected); err != nil {
		return err
	}
	rejected, _, err := f.o.Follows.Following(ctx, follows.Filter{Remote: a.Actor, Count: 1})
	if err != nil {
		return err
	}
	if len(rejected) == 0 {
		return nil
	}
	return f.removeImported(ctx, &rejected[0].Remote)
}

// localFollower returns the name of the local actor whose Follow an Accept or Reject answers. The
// answer contains either the Follow itself or the Follow's ID, which starts with the local actor's
// URL. If neither identifies a local actor, the result is the instance actor.
func (f *Flows) localFollower(a *activitypub.Activity) string {
	id := a.Object.ID()
	if follow, ok := a.Object.Object.(*activitypub.Activity); ok {
		id = follow.Actor
	}
	if p, ok := f.o.At.Place(id); ok && p.Name != "" {
		return p.Name
	}
	return activitypub.InstanceName
}

// handleAnnounce imports a video shared by an instance or channel.
func (f *Flows) handleAnnounce(ctx context.Context, a *activitypub.Activity) error {
	actor, err := f.o.Actors.Get(ctx, a.Actor, allowCached)
	if err != nil {
		return err
	}
	if actor.Type != activitypub.TypeApplication && actor.Type != activitypub.TypeGroup {
		return nil // a person's shares are of other people's videos
	}
	return f.o.Videos.Announced(ctx, actor, a.Object.ID())
}

func (f *Flows) handleCreateVideo(ctx context.Context, a *activitypub.Activity) error {
	actor, err := f.o.Actors.Get(ctx, a.Actor, allowCached)
	if err != nil {
		return err
	}
	return f.o.Videos.Announced(ctx, actor, a.Object.ID())
}

// handleUpdateVideo applies a host's update of its own video. Any actor on the host may send it,
// because PeerTube sends the Update for a change of ownership on behalf of the former owner.
func (f *Flows) handleUpdateVideo(ctx context.Context, a *activitypub.Activity) error {
	return f.o.Videos.Updated(ctx, a.Actor, a.Object.Object.(*activitypub.Video))
}

// handleDelete removes the playlist or video with the deleted ID. If the actor has deleted itself,
// its videos, comments, ratings and follows are removed.
func (f *Flows) handleDelete(ctx context.Context, a *activitypub.Activity) error {
	id := a.Object.ID()
	if f.o.Playlists != nil {
		if err := f.o.Playlists.Gone(ctx, a.Actor, id); err != nil {
			return err
		}
	}
	if err := f.o.Videos.Deleted(ctx, a.Actor, id); err != nil {
		return err
	}
	if id != a.Actor {
		return nil
	}
	f.o.Actors.Changed(id) // invalidate the cached actor
	if f.o.Remarks != nil {
		if err := f.o.Remarks.Forget(ctx, id); err != nil {
			return err
		}
	}
	return f.o.Follows.Forget(ctx, id)
}

func (f *Flows) handlePlaylist(ctx context.Context, a *activitypub.Activity) error {
	p, ok := a.Object.Object.(*activitypub.Playlist)
	if !ok || f.o.Playlists == nil {
		return nil
	}
	return f.o.Playlists.Told(ctx, a.Actor, p) // queue the playlist for import
}

// handleView handles a View unless its sender is blocked.
func (f *Flows) handleView(ctx context.Context, sender string, a *activitypub.Activity) error {
	if f.o.Views == nil {
		return nil
	}
	blocked, err := f.onBlocklist(ctx, activitypub.HostOf(sender))
	if err != nil {
		return err
	}
	if blocked {
		return nil
	}
	return f.o.Views.Heard(ctx, sender, a) // count the views or viewers
}

func (f *Flows) handleUpdateActor(ctx context.Context, a *activitypub.Activity) error {
	actor := a.Object.Object.(*activitypub.Actor)  // Rules checked that it is the sender
	if err := f.o.Actors.Told(actor); err != nil { // update the cached actor
		return err
	}
	return f.o.Videos.Renamed(ctx, actor) // update the stored profile
}

// handleFlag passes an abuse report to Reports.
func (f *Flows) handleFlag(ctx context.Context, a *activitypub.Activity) error {
	if f.o.Reports == nil {
		return nil
	}
	actor, err := f.o.Actors.Get(ctx, a.Actor, allowCached)
	if err != nil {
		return err
	}
	return f.o.Reports.Reported(ctx, actor, a)
}
