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
	"shoal/internal/catalog/comments"
)

// Videos looks up local and remote videos. catalog.Catalog implements it.
type Videos interface {
	Video(ctx context.Context, ref string) (catalog.Video, error)
	// VideoElsewhere returns the remote video with the given ActivityPub ID.
	VideoElsewhere(ctx context.Context, url string) (catalog.Video, error)
}

// Actors looks up remote actors. actors.Actors implements it.
type Actors interface {
	Get(ctx context.Context, id string, refresh bool) (*activitypub.Actor, error)
}

// DeliveryQueue queues an activity for a single inbox. delivery.Delivery implements it.
type DeliveryQueue interface {
	Post(ctx context.Context, inbox, actor string, body []byte) error
}

// Teller renders the change log entries that are not about comments. publish.Publisher implements
// it.
type Teller interface {
	Tell(ctx context.Context, n catalog.News, cursor int64) ([]publish.Message, error)
}

// Options configures a Discussion.
type Options struct {
	At      activitypub.Addresses // this instance's URLs
	Rules   activitypub.Rules
	Remarks *comments.Store // comments and ratings
	Videos  Videos
	Actors  Actors
	Letters DeliveryQueue // the outgoing queue
	Teller  Teller        // renders all other change log entries
	// Key returns the key of all local actors.
	Key func(context.Context) (*rsa.PrivateKey, error)
	Now func() time.Time
	Log *slog.Logger
}

// Remarks is the store of comments and ratings.
type Remarks = comments.Store

// Discussion wraps the store of comments and ratings, and federates its changes. It is
// safe for concurrent use.
type Discussion struct {
	*Remarks
	o     Options
	build activitypub.Builder

	writeLimiter   hostLimiter // limits incoming writes
	forwardLimiter hostLimiter // limits forwarded comments
}

// New returns a Discussion.
func New(o Options) *Discussion {
	return &Discussion{
		Remarks:        o.Remarks,
		o:              o,
		build:          activitypub.Builder{At: o.At},
		writeLimiter:   hostLimiter{perHost: maxWritesPerHost},
		forwardLimiter: hostLimiter{perHost: maxForwardsPerHost, maxTotal: maxForwardsTotal},
	}
}

// resolveTimeout is the timeout for resolving a recipient's inbox while a user waits.
const resolveTimeout = 10 * time.Second

// resolveInbox returns the shared inbox of an actor's instance. If there is none, it returns the
// actor's own inbox.
func (d *Discussion) resolveInbox(ctx context.Context, actor string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	a, err := d.o.Actors.Get(ctx, actor, allowCached)
	if err != nil {
		return "", err
	}
	return a.SharedInbox(), nil
}

// signAndQueue queues a local account's activity with a linked-data signature, so that the
// recipient can forward it.
func (d *Discussion) signAndQueue(ctx context.Context, inbox string, a *activitypub.Activity) error {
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

// queueInDialect queues an activity in the form that the recipient's software reads (its dialect).
// PeerTube and Shoal get every activity through signAndQueue. For other software, such as Mastodon,
// the Create of a comment is translated first. Package ldsig cannot sign the translated form, so
// only its HTTP request is signed.
func (d *Discussion) queueInDialect(ctx context.Context, inbox string, dialect activitypub.Dialect, a *activitypub.Activity) error {
	if dialect == activitypub.PeerTube || a.Type != activitypub.TypeCreate {
		return d.signAndQueue(ctx, inbox, a)
	}
	body, err := activitypub.Encode(dialect.Translate(a))
	if err != nil {
		return err
	}
	return d.o.Letters.Post(ctx, inbox, a.Actor, body)
}

// sendDirect sends an activity to an affected remote actor, even if the actor's instance is not a
// follower. The err argument is the error, if any, from building the activity. Failures are only
// logged, because the local change is kept either way.
func (d *Discussion) sendDirect(ctx context.Context, actor string, a *activitypub.Activity, err error) {
	var inbox string
	if err == nil {
		inbox, err = d.resolveInbox(ctx, actor)
	}
	if err == nil {
		err = d.queueInDialect(ctx, inbox, activitypub.DialectOf(actor), a)
	}
	if err != nil {
		d.o.Log.Info("failed to notify remote actor of comment", "host", activitypub.HostOf(actor), "error", err)
	}
}

// commentID returns the ActivityPub ID of a local or remote comment.
func (d *Discussion) commentID(c *comments.Comment) string {
	if c.URL != "" { // only a remote comment has a stored URL
		return c.URL
	}
	return d.o.At.Comment(c.Video, strconv.FormatInt(c.ID, 10))
}

// videoIDs returns the ActivityPub IDs of a video and of its account.
func (d *Discussion) videoIDs(v *catalog.Video) (id, owner string) {
	if v.Remote != nil {
		return v.Remote.URL, v.Channel.Account.URL
	}
	return d.o.At.Video(v.UUID), d.o.At.Account(v.Channel.Account.Name)
}

// isFederated reports whether remote instances may know of a video.
func isFederated(v *catalog.Video) bool {
	return v.Privacy.IsOpen() || v.Remote != nil
}
