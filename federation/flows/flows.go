package flows

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/internal/catalog"
	"shoal/internal/network/fetch"
)

// Actors looks up and caches remote actors. *actors.Actors implements it.
type Actors interface {
	Get(ctx context.Context, id string, refresh bool) (*activitypub.Actor, error)
	// Instance returns a host's instance actor.
	Instance(ctx context.Context, host string) (*activitypub.Actor, error)
	// Finger looks up an actor by "name@host", using WebFinger.
	Finger(ctx context.Context, handle string) (*activitypub.Actor, error)
	// Changed invalidates a cached actor.
	Changed(id string)
	// Told caches an actor document that the actor itself has sent.
	Told(now *activitypub.Actor) error
}

// Follows stores follow relationships. *follows.Follows implements it.
type Follows interface {
	// Followed records an incoming follow.
	Followed(ctx context.Context, remote follows.Actor, local, activity string, s follows.State) (follows.Follow, error)
	// Unfollowed removes an incoming follow.
	Unfollowed(ctx context.Context, remote, local, activity string) error
	// Judge accepts or rejects an incoming follow.
	Judge(ctx context.Context, id int64, s follows.State) (follows.Follow, error)

	// Follow records an outgoing follow.
	Follow(ctx context.Context, remote follows.Actor, local string) (follows.Follow, error)
	// FollowQuietly records an outgoing follow that is hidden from public lists.
	FollowQuietly(ctx context.Context, remote follows.Actor, local string) (follows.Follow, error)
	// Answered records the remote Accept or Reject of an outgoing follow.
	Answered(ctx context.Context, remote, local string, s follows.State) error
	// Unfollow removes an outgoing follow.
	Unfollow(ctx context.Context, id int64) (follows.Follow, error)
	// Following lists outgoing follows.
	Following(ctx context.Context, actor follows.Filter) ([]follows.Follow, int, error)

	// Forget removes all follows that involve a deleted remote actor.
	Forget(ctx context.Context, remoteActor string) error
}

// DeliveryQueue is the outgoing queue for direct activities. Each activity goes to a single inbox
// and is signed by a local actor. *delivery.Delivery implements it.
type DeliveryQueue interface {
	Post(ctx context.Context, inbox, actor string, body []byte) error
}

// Videos handles activities about remote videos. *intake.Intake implements it. The sender is not
// asked to retry after a permanent error. An error is permanent if it wraps activitypub.ErrRefused,
// if it is a *state.Refusal, or if fetch.Temporary reports false.
type Videos interface {
	// Announced imports a video that an actor has shared or created.
	Announced(ctx context.Context, actor *activitypub.Actor, video string) error
	// Updated applies an Update of a video.
	Updated(ctx context.Context, signer string, v *activitypub.Video) error
	// Deleted applies a Delete of a video or an actor.
	Deleted(ctx context.Context, signer, id string) error
	// Renamed updates the stored profile of an account or channel.
	Renamed(ctx context.Context, actor *activitypub.Actor) error
	// Followed starts importing the existing videos of a newly followed actor.
	Followed(ctx context.Context, actor *activitypub.Actor) error
	// Forgotten removes the videos of a host that is no longer followed.
	Forgotten(ctx context.Context, host string) error
	// ForgottenActor removes the videos of an actor that is no longer followed.
	ForgottenActor(ctx context.Context, id string) error
}

// Playlists handles activities about remote playlists. *selections.Syncer implements it. Errors
// are classified as described at Videos.
type Playlists interface {
	// Told stores a playlist that actor has created or updated.
	Told(ctx context.Context, actor string, p *activitypub.Playlist) error
	// Gone removes the playlist with the given ID, which actor has deleted.
	Gone(ctx context.Context, actor, id string) error
}

// Views handles View activities. *views.Views implements it. Errors are classified as described at
// Videos.
type Views interface {
	// Heard counts the views or viewers in a View that sender has delivered.
	Heard(ctx context.Context, sender string, a *activitypub.Activity) error
}

// Reports handles remote abuse reports. *moderation.Flags implements it. Errors are classified as
// described at Videos.
type Reports interface {
	// Reported stores the abuse report in a Flag activity.
	Reported(ctx context.Context, actor *activitypub.Actor, a *activitypub.Activity) error
}

// Names looks up accounts and channels. *catalog.Catalog implements it.
type Names interface {
	Account(ctx context.Context, name string) (catalog.Account, error)
	Channel(ctx context.Context, name string) (catalog.Channel, error)
}

// Policy is the admin's policy for new followers.
type Policy struct {
	Approve    bool // followers need an admin's approval
	FollowBack bool // follow instances that follow this one
}

// Options configures a Flows.
type Options struct {
	At    activitypub.Addresses // this instance's URLs
	Rules activitypub.Rules     // Rules.Local also allows following hosts on private networks

	Actors     Actors
	Follows    Follows
	Letters    DeliveryQueue // the outgoing queue
	Videos     Videos
	Remarks    CommentHandler // if nil, comments and ratings are ignored
	Views      Views          // if nil, remote viewers are not counted
	Mirrors    Mirrors        // may be nil
	Playlists  Playlists      // may be nil
	Names      Names          // looks up local accounts and channels
	Reports    Reports        // may be nil
	Authorizer Authorizer     // if nil, nothing can be quoted

	Policy func(context.Context) (Policy, error)
	// Muted, if not nil, reports whether a host or one of the given accounts ("name@host") is
	// blocked.
	Muted func(ctx context.Context, host string, accounts ...string) (bool, error)
	Now   func() time.Time
	Log   *slog.Logger
}

// Flows handles incoming activities and admins' follow actions. It is safe for concurrent use.
type Flows struct{ o Options }

// New returns a Flows.
func New(o Options) *Flows { return &Flows{o} }

// localActorURL returns the URL of the named local actor, or "" if it does not exist.
func (f *Flows) localActorURL(ctx context.Context, name string) (string, error) {
	if name == activitypub.InstanceName {
		return f.o.At.Instance(), nil
	}
	switch account, err := f.o.Names.Account(ctx, name); {
	case err == nil:
		return f.o.At.Account(account.Name), nil
	case !errors.Is(err, catalog.ErrNotFound):
		return "", err
	}
	switch channel, err := f.o.Names.Channel(ctx, name); {
	case err == nil:
		return f.o.At.Channel(channel.Name), nil
	case !errors.Is(err, catalog.ErrNotFound):
		return "", err
	}
	return "", nil
}

// localActorName returns the name of the local actor with the given URL, or "".
func (f *Flows) localActorName(ctx context.Context, url string) (string, error) {
	p, ok := f.o.At.Place(url)
	if !ok || len(p.Below) > 0 || p.Kind != activitypub.AccountPlace && p.Kind != activitypub.ChannelPlace {
		return "", nil
	}
	canonical, err := f.localActorURL(ctx, p.Name)
	if err != nil {
		return "", err
	}
	// Reject a URL whose actor does not exist, or that names an account as a channel or vice versa.
	if canonical != url {
		return "", nil
	}
	return p.Name, nil
}

// post queues a local actor's activity for the recipient's own inbox.
func (f *Flows) post(ctx context.Context, recipient follows.Actor, activity *activitypub.Activity) error {
	body, err := activitypub.Encode(activity)
	if err != nil {
		return err
	}
	return f.o.Letters.Post(ctx, recipient.Inbox, activity.Actor, body)
}

// isTemporary reports whether err is temporary, so that a retry may succeed.
func isTemporary(err error) bool {
	refusal := (*state.Refusal)(nil)
	return err != nil && !errors.As(err, &refusal) && !errors.Is(err, activitypub.ErrRefused) && fetch.Temporary(err)
}
