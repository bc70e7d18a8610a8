package discussion

import (
	"context"
	"crypto/rsa"
	"log/slog"
	"strconv"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/ldsig"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/catalog/remarks"
)

// Videos knows what is spoken of. catalog.Catalog is one.
type Videos interface {
	Video(ctx context.Context, ref string) (catalog.Video, error)
	VideoElsewhere(ctx context.Context, url string) (catalog.Video, error)
}

// Actors knows who speaks. actors.Actors is one.
type Actors interface {
	Get(ctx context.Context, id string, fresh bool) (*activitypub.Actor, error)
}

// Letters delivers what goes to one inbox alone. delivery.Delivery is one.
type Letters interface {
	Post(ctx context.Context, inbox, actor string, body []byte) error
}

// Teller makes the messages of all other news. publish.Publisher is one.
type Teller interface {
	Tell(ctx context.Context, n catalog.News, cursor int64) ([]publish.Message, error)
}

// Options are what a Discussion is made of.
type Options struct {
	At      activitypub.Addresses
	Rules   activitypub.Rules
	Remarks *remarks.Remarks
	Videos  Videos
	Actors  Actors
	Letters Letters
	Teller  Teller
	// Key is that of all our actors.
	Key func(context.Context) (*rsa.PrivateKey, error)
	Now func() time.Time
	Log *slog.Logger
}

// Discussion is remarks.Remarks, but that others are told of what changes. Safe for concurrent use.
type Discussion struct {
	*remarks.Remarks
	o     Options
	build activitypub.Builder

	pace   pace // of all that is written
	passes pace // of what is passed on
}

// New makes a Discussion.
func New(o Options) *Discussion {
	return &Discussion{
		Remarks: o.Remarks, o: o, build: activitypub.Builder{At: o.At}, pace: pace{most: paceMost}, passes: pace{most: passedMost, inAll: passedInAll},
	}
}

// reaching is how long somebody who says something waits until it is found out where that is to go.
const reaching = 10 * time.Second

// inbox finds where an actor's instance takes what is for it.
func (d *Discussion) inbox(ctx context.Context, actor string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, reaching)
	defer cancel()
	a, err := d.o.Actors.Get(ctx, actor, false)
	if err != nil {
		return "", err
	}
	return a.SharedInbox(), nil
}

// post sends an activity of one of our accounts, signed so that the receiver can pass it on.
func (d *Discussion) post(ctx context.Context, inbox string, a *activitypub.Activity) error {
	key, err := d.o.Key(ctx)
	if err != nil {
		return err
	}
	body, err := ldsig.Sign(a, activitypub.KeyID(a.Actor), key, d.o.Now())
	if err != nil {
		return err
	}
	return d.o.Letters.Post(ctx, inbox, a.Actor, body)
}

// courtesy tells an actor of another instance what concerns it, whether or not its instance follows this one. What cannot be told
// is left: it is here, whatever comes of that.
func (d *Discussion) courtesy(ctx context.Context, actor string, a *activitypub.Activity, err error) {
	var inbox string
	if err == nil {
		inbox, err = d.inbox(ctx, actor)
	}
	if err == nil {
		err = d.post(ctx, inbox, a)
	}
	if err != nil {
		d.o.Log.Info("failed to notify remote actor of comment", "host", activitypub.HostOf(actor), "error", err)
	}
}

// id is a comment's, wherever it was made.
func (d *Discussion) id(c *remarks.Comment) string {
	if c.URL != "" {
		return c.URL
	}
	return d.o.At.Comment(c.Video, strconv.FormatInt(c.ID, 10))
}

// video is a video's id, and owner that of its account.
func (d *Discussion) video(v *catalog.Video) (id, owner string) {
	if v.Remote != nil {
		return v.Remote.URL, v.Channel.Account.URL
	}
	return d.o.At.Video(v.UUID), d.o.At.Account(v.Channel.Account.Name)
}

// told says whether others may know of a video.
func told(v *catalog.Video) bool {
	return v.Privacy == catalog.Public || v.Privacy == catalog.Unlisted || v.Remote != nil
}
