package federation

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/actors"
	"shoal/federation/delivery"
	"shoal/federation/discussion"
	"shoal/federation/flows"
	"shoal/federation/follows"
	"shoal/federation/httpsig"
	"shoal/federation/inbox"
	"shoal/federation/intake"
	"shoal/federation/interest"
	"shoal/federation/mirrors"
	"shoal/federation/moderation"
	"shoal/federation/publish"
	"shoal/federation/selections"
	"shoal/federation/views"
	"shoal/internal/catalog/partial"
	"shoal/internal/catalog/posts"
	"shoal/internal/network/fetch"
)

// buildIdentity records the instance's domain and sets up signing and actor lookup.
func (s *Service) buildIdentity(ctx context.Context) (err error) {
	opts := s.o
	if s.addrs, err = activitypub.NewAddresses(opts.BaseURL); err != nil {
		return err
	}
	// ErrDomain means that followers know the instance by another domain, so federation is
	// suspended. Any other error means that there is no quorum. It is ignored, so that the node can
	// still start.
	if err := s.recordDomain(ctx, opts.URLIsProvisional); errors.Is(err, follows.ErrDomain) {
		s.suspendedReason = err.Error()
		opts.Log.Error("federation is suspended", "error", err)
	}
	userAgent := "Shoal/" + opts.Version + " (+" + opts.BaseURL + ")"
	clientOptions := fetch.Options{UserAgent: userAgent, Roots: opts.Roots, Private: opts.Private}
	// The edge, which fetches the media of mirrored videos, has its own client, so that a slow
	// segment cannot delay deliveries.
	s.client, s.edgeClient = fetch.New(clientOptions), fetch.New(clientOptions)
	// If private networks may be contacted, also accept host names without a top-level domain.
	s.rules = activitypub.Rules{Local: len(opts.Private) > 0}
	s.publisher = publish.New(s.addrs, opts.Catalog, opts.Faces, s.playlists, opts.State.Now)
	s.actors = actors.New(actors.Options{
		Client: s.client, At: s.addrs, Rules: s.rules, Now: time.Now,
		Sign: func(r *http.Request) error { return s.publisher.Sign(r, nil, s.addrs.Instance()) },
	})
	return nil
}

// recordDomain stores the host of BaseURL as the instance's domain. It returns follows.ErrDomain if
// followers know the instance by another domain.
//
// A provisional domain comes from a configuration change that may be rolled back. While no follow
// exists, such a domain is not stored, and ConfirmDomain stores it later. If a follow exists, the
// domain is passed to RecordDomain anyway, so that a conflict is reported.
func (s *Service) recordDomain(ctx context.Context, isProvisional bool) error {
	ctx, cancel := context.WithTimeout(ctx, setDomainTimeout)
	defer cancel()
	if isProvisional {
		canChange, err := s.follows.CanChangeDomain(ctx)
		if err != nil {
			return err
		}
		if canChange {
			return nil
		}
	}
	return s.follows.RecordDomain(ctx, s.addrs.Host())
}

// ConfirmDomain records the instance's domain once it is no longer provisional (see
// Options.URLIsProvisional). If that fails, the domain is recorded at the next start.
func (s *Service) ConfirmDomain(ctx context.Context) {
	if !s.enabled() || !s.o.URLIsProvisional || s.Suspended() {
		return
	}
	const isProvisional = false
	if err := s.recordDomain(ctx, isProvisional); err != nil {
		s.o.Log.Warn("failed to record the instance's domain", "error", err)
	}
}

// buildOutbound builds the parts that send activities and serve mirrored videos.
//
// The change log lists the local changes that followers must be sent. Delivery converts each entry
// to activities through a chain of three renderers (the Teller options). The mirror exchange
// handles entries about mirrors and passes the rest to discussion. Discussion handles entries about
// comments and passes the rest to the publisher.
func (s *Service) buildOutbound() (err error) {
	opts, publisher := s.o, s.publisher
	s.discussion = discussion.New(discussion.Options{
		At: s.addrs, Rules: s.rules, Remarks: s.comments, Videos: opts.Catalog, Actors: s.actors,
		Letters: outbox{s}, Teller: publisher, Key: publisher.Key, Now: opts.State.Now, Log: opts.Log,
	})
	mirrorStore := mirrors.New(opts.State, opts.State, opts.State.Now)
	publisher.Description = partial.New(opts.State, opts.State).Description
	publisher.Posts = posts.New(opts.State)
	publisher.Zones = opts.Zones
	publisher.FinishedUntil = opts.FinishedUntil
	publisher.SafetyDelay = opts.SafetyDelay
	publisher.ListedSegments = opts.ListedSegments
	publisher.Copied = mirrorStore.Wanted
	publisher.FileSizes = opts.FileSizes
	publisher.Qualities = opts.Qualities
	publisher.IsMP3 = opts.IsMP3
	s.mirrors = mirrors.NewExchange(mirrors.Options{
		At: s.addrs, Rules: s.rules, Mirrors: mirrorStore, Videos: opts.Catalog, Actors: s.actors, Teller: s.discussion, Log: opts.Log,
		Publisher: publisher,
	})
	s.mirrorAnnouncer = mirrors.NewAnnouncer(mirrors.AnnouncerOptions{
		At: s.addrs, Mirrors: mirrorStore, Leader: opts.State, Letters: outbox{s}, Key: publisher.Key, Sane: s.clockIsSet, Log: opts.Log,
		Folder: func(uuid string) string { return s.addrs.Base() + opts.EdgePrefix + uuid },
	})
	s.views = views.New(views.Options{
		At: s.addrs, Videos: opts.Catalog, Actors: s.actors, Client: s.client, Sign: publisher.Sign, Key: publisher.Key,
		Add: opts.AddViews, Muted: blockChecker(s.moderation), Now: time.Now, Sane: s.clockIsSet, Log: opts.Log,
	})
	s.delivery, err = delivery.New(delivery.Options{
		Proposer:    opts.State,
		Facts:       opts.State,
		Leader:      opts.State,
		Catalog:     opts.Catalog,
		Follows:     unblockedFollows{Follows: s.follows, moderation: s.moderation},
		Teller:      s.mirrors,
		Client:      s.client,
		Sign:        publisher.Sign,
		Actor:       publisher.Actor,
		IsWithdrawn: s.discussion.IsWithdrawn,
		Now:         opts.State.Now,
		Sane:        s.clockIsSet,
		Random:      rand.Float64,
		Viewers:     opts.Viewers,
		Busy:        opts.Busy,
		At:          s.addrs,
		Log:         opts.Log,
		Metrics:     opts.Metrics,
	})
	if err != nil {
		return err
	}
	edge, err := opts.NewEdge(s.edgeClient, mirrorStore)
	if err != nil {
		return err
	}
	s.edge = edge
	return nil
}

// buildInbound builds the parts that receive activities and fetch remote content.
func (s *Service) buildInbound() {
	opts, sources := s.o, followSources{s.follows, s.subscriptions}
	s.intake = intake.New(intake.Options{
		World: s.actors, Shelf: opts.Catalog, Follows: sources, Finger: s.actors.Finger, Rounds: s.crawlTargets(opts.State),
		Comments: s.comments, Rules: s.rules, Admits: s.moderation.Admits, Now: time.Now, Log: opts.Log,
		// The closure reads s.selections only when it is called. That field is set below, because
		// selections needs s.intake.
		Crawled: func(ctx context.Context, account *activitypub.Actor) error {
			return s.selections.Backfill(ctx, account)
		},
	})
	s.selections = selections.New(selections.Options{
		At: s.addrs, Rules: s.rules, World: s.actors, Videos: opts.Catalog, Shelf: s.playlists, Log: opts.Log,
		Importer: s.intake, Stored: s.playlists.Get, Admits: s.moderation.Admits,
	})
	s.flows = flows.New(flows.Options{
		At:         s.addrs,
		Rules:      s.rules,
		Actors:     s.actors,
		Playlists:  s.selections,
		Follows:    sources,
		Letters:    urgentOutbox{outbox{s}},
		Videos:     s.intake,
		Remarks:    s.discussion,
		Mirrors:    s.mirrors,
		Views:      s.views,
		Names:      opts.Catalog,
		Authorizer: s.publisher,
		Reports: &moderation.Flags{
			At:         s.addrs,
			Moderation: s.moderation,
			Facts:      opts.Catalog,
			Comments:   commentAdapter{s.comments, s.addrs},
		},
		Muted:  s.moderation.Muted,
		Policy: followPolicy(opts.Catalog),
		Now:    time.Now,
		Log:    opts.Log,
	})
	s.interest = interest.New(interest.Options{
		Subscriptions: s.subscriptions, Follows: s.follows, Flows: s.flows, Leader: opts.State,
		Admits: s.moderation.Admits, Now: opts.State.Now, Log: opts.Log,
	})
	s.inbox = inbox.New(inbox.Options{
		Keys: s.actors, Taker: activityHandler{s}, Host: s.addrs.Host(), Muted: blockChecker(s.moderation), Related: s.follows.Related,
		Now: time.Now, Log: opts.Log, Metrics: opts.Metrics,
	})
}

// clockIsSet reports whether remote instances would accept signatures dated by the system clock.
// The real time is known to be no earlier than Options.EarliestTime. The clock counts as set unless
// it lags behind that time by at least half of the skew that signature checks tolerate.
func (s *Service) clockIsSet() bool { return time.Until(s.o.EarliestTime()) < httpsig.Skew/2 }

// outbox queues activities for delivery, or drops them while federation is suspended.
type outbox struct{ s *Service }

// Post queues an activity for one inbox, to be signed by the given local actor.
func (o outbox) Post(ctx context.Context, inbox, actor string, body []byte) error {
	if o.s.suspendedReason != "" {
		return nil
	}
	return o.s.delivery.Post(ctx, inbox, actor, body)
}

// urgentOutbox is an outbox for follows and their answers. Delivery normally waits longer and
// longer between attempts to reach a failing host. A user is waiting for these activities, so Post
// also requests an immediate attempt.
type urgentOutbox struct{ outbox }

func (o urgentOutbox) Post(ctx context.Context, inbox, actor string, body []byte) error {
	err := o.outbox.Post(ctx, inbox, actor, body)
	if err == nil {
		// An error is ignored, because the activity is queued and will be sent at the next
		// scheduled attempt.
		_ = o.s.delivery.Retry(ctx, activitypub.HostOf(inbox))
	}
	return err
}

// activityHandler processes authenticated incoming activities. It also notifies delivery that the
// sender is reachable.
type activityHandler struct{ s *Service }

// Take handles one incoming activity. It implements inbox.Taker.
func (h activityHandler) Take(ctx context.Context, sender string, a *activitypub.Activity) error {
	h.s.delivery.RetryOnContact(ctx, activitypub.HostOf(sender))
	return h.s.flows.Take(ctx, sender, a)
}
