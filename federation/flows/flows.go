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

// Actors knows other instances' actors; *actors.Actors does.
type Actors interface {
	Get(ctx context.Context, id string, fresh bool) (*activitypub.Actor, error)
	Instance(ctx context.Context, host string) (*activitypub.Actor, error)
	Finger(ctx context.Context, handle string) (*activitypub.Actor, error)
	Changed(id string)
	Told(now *activitypub.Actor) error
}

// Follows keeps who follows whom; *follows.Follows does.
type Follows interface {
	Followed(ctx context.Context, remote follows.Actor, local, activity string, s follows.State) (follows.Follow, error)
	Unfollowed(ctx context.Context, remote, local, activity string) error
	Judge(ctx context.Context, id int64, s follows.State) (follows.Follow, error)

	Follow(ctx context.Context, remote follows.Actor, local string) (follows.Follow, error)
	FollowQuietly(ctx context.Context, remote follows.Actor, local string) (follows.Follow, error)
	Answered(ctx context.Context, remote, local string, s follows.State) error
	Unfollow(ctx context.Context, id int64) (follows.Follow, error)
	Following(ctx context.Context, by follows.Filter) ([]follows.Follow, int, error)

	Forget(ctx context.Context, remoteActor string) error
}

// Letters delivers what goes to one inbox alone, signed as one of our actors; *delivery.Delivery does.
type Letters interface {
	Post(ctx context.Context, inbox, actor string, body []byte) error
}

// Videos takes what is told of other instances' videos; *intake.Intake does. An error that wraps activitypub.ErrRefused, a
// *state.Refusal, and one that is not fetch.Temporary are for good: the sender is not asked to come again.
type Videos interface {
	Announced(ctx context.Context, by *activitypub.Actor, video string) error
	Updated(ctx context.Context, signer string, v *activitypub.Video) error
	Deleted(ctx context.Context, signer, id string) error
	Renamed(ctx context.Context, by *activitypub.Actor) error
	Followed(ctx context.Context, by *activitypub.Actor) error
	Forgotten(ctx context.Context, host string) error
	ForgottenActor(ctx context.Context, id string) error
}

// Playlists takes what accounts tell of their playlists; *selections.Selections does. Errors are as those of Videos.
type Playlists interface {
	Told(ctx context.Context, by string, p *activitypub.Playlist) error
	Gone(ctx context.Context, by, id string) error
}

// Views takes who watches; *views.Views does. An error is as one of Videos.
type Views interface {
	Heard(ctx context.Context, bearer string, a *activitypub.Activity) error
}

// Reports takes what other instances' accounts report; *moderation.Flags does. Errors are as those of Videos.
type Reports interface {
	Reported(ctx context.Context, by *activitypub.Actor, a *activitypub.Activity) error
}

// Names knows who is here; *catalog.Catalog does.
type Names interface {
	Account(ctx context.Context, name string) (catalog.Account, error)
	Channel(ctx context.Context, name string) (catalog.Channel, error)
}

// Policy is what the admin has set.
type Policy struct {
	Approve    bool // followers wait until an admin has accepted them
	FollowBack bool // an instance that follows this one is followed
}

// Options are what a Flows needs.
type Options struct {
	At    activitypub.Addresses // this instance's
	Rules activitypub.Rules     // Local also lets an admin follow hosts of the own network

	Actors    Actors
	Follows   Follows
	Letters   Letters
	Videos    Videos
	Remarks   Remarks   // may be nil: then what is said has no effect
	Views     Views     // may be nil: then nobody counts who watches elsewhere
	Mirrors   Mirrors   // may be nil
	Playlists Playlists // likewise
	Names     Names
	Reports   Reports // may be nil

	Policy func(context.Context) (Policy, error)
	// Muted, which may be nil, says whether nothing is heard of a host, or of one of some accounts: "name@host".
	Muted func(ctx context.Context, host string, accounts ...string) (bool, error)
	Now   func() time.Time
	Log   *slog.Logger
}

// Flows does what activities say. Safe for concurrent use.
type Flows struct{ o Options }

// New makes a Flows.
func New(o Options) *Flows { return &Flows{o} }

// address is the URL of one of our actors, by its name, "" if there is none (any more).
func (f *Flows) address(ctx context.Context, name string) (string, error) {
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

// local gives the name of one of our actors by its URL, "" if there is none there.
func (f *Flows) local(ctx context.Context, url string) (string, error) {
	p, ok := f.o.At.Place(url)
	if !ok || len(p.Below) > 0 || p.Kind != activitypub.AccountPlace && p.Kind != activitypub.ChannelPlace {
		return "", nil
	}
	if at, err := f.address(ctx, p.Name); err != nil || at != url {
		return "", err
	}
	return p.Name, nil
}

// post writes a letter of one of our actors.
func (f *Flows) post(ctx context.Context, to follows.Actor, letter *activitypub.Activity) error {
	body, err := activitypub.Encode(letter)
	if err != nil {
		return err
	}
	return f.o.Letters.Post(ctx, to.Inbox, letter.Actor, body)
}

// passes says whether an error may be over when the same is tried again.
func passes(err error) bool {
	refusal := (*state.Refusal)(nil)
	return err != nil && !errors.As(err, &refusal) && !errors.Is(err, activitypub.ErrRefused) && fetch.Temporary(err)
}
