package main

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/federation/activitypub"
	"shoal/federation/actors"
	"shoal/federation/assets"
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
	"shoal/federation/rest"
	"shoal/federation/selections"
	"shoal/federation/site"
	"shoal/federation/views"
	"shoal/internal/catalog"
	"shoal/internal/catalog/remarks"
	"shoal/internal/network/fetch"
)

// abroad is what this instance has to do with others.
type abroad struct {
	// stranded is why the instance tells others nothing and hears nothing of them, "" if it does: they know it by another name than the
	// configuration's. An admin can remove all follows, or set the name back.
	stranded string

	client     *fetch.Client
	follows    *follows.Follows
	delivery   *delivery.Delivery
	intake     *intake.Intake
	flows      *flows.Flows
	interest   *interest.Interest
	discussion *discussion.Discussion
	inbox      *inbox.Inbox
	site       *site.Handler
	selections *selections.Selections
	assets     *assets.Assets
	views      *views.Views
	office     *moderation.Office
	mirrors    *mirrors.Exchange
	carrier    *carrier
}

// federate makes what speaks with other instances, if the configuration gives this one an identity among them.
func (n *node) federate(ctx context.Context, reg *prometheus.Registry) error {
	base := n.cfg.Federated()
	if base == "" {
		return n.silent(ctx)
	}
	at, err := activitypub.NewAddresses(base)
	if err != nil {
		return err
	}
	roots, err := n.cfg.Federation.Pool()
	if err != nil {
		return err
	}
	a := &abroad{follows: follows.New(n.cluster, n.cluster)}
	a.settle(ctx, at.Host(), n.log)
	way := fetch.Options{UserAgent: "Shoal/" + version + " (+" + base + ")", Roots: roots, Private: n.cfg.Federation.Private}
	a.client = fetch.New(way)
	rules := activitypub.Rules{Local: len(n.cfg.Federation.Private) > 0}
	publisher := publish.New(at, n.catalog, n.faces, n.playlists(), n.cluster.Now)
	known := actors.New(actors.Options{
		Client: a.client, At: at, Rules: rules, Now: time.Now,
		Sign: func(r *http.Request) error { return publisher.Sign(r, nil, at.Instance()) },
	})
	judges := moderation.New(n.cluster, n.cluster)
	wanted := followed{a.follows, n.subscriptions()}
	a.intake = intake.New(intake.Options{
		World: known, Shelf: n.catalog, Follows: wanted, Finger: known.Finger, Rounds: a.rounds(n.cluster), Rules: rules, Admits: judges.Admits, Now: time.Now, Log: n.log,
	})
	a.discussion = n.discuss(publisher, at, rules, known, a)
	a.mirrors = n.exchange(at, rules, known, a.discussion)
	publisher.Copied = a.mirrors.Mirrors.Wanted
	a.delivery, err = delivery.New(delivery.Options{
		Proposer: n.cluster, Facts: n.cluster, Leader: n.cluster, Catalog: n.catalog, Follows: quiet{a.follows, judges}, Teller: a.mirrors, Client: a.client,
		Sign: publisher.Sign, Now: n.cluster.Now, Sane: n.knowsTime, Random: rand.Float64, Viewers: n.watching, At: at, Log: n.log, Metrics: reg,
		Busy: func() bool { return len(n.hub.Streams()) > 0 },
	})
	if err != nil {
		return err
	}
	if a.carrier, err = n.carry(publisher, a.mirrors.Mirrors, a, way, reg); err != nil {
		return err
	}
	a.views = n.countAbroad(publisher, at, known, a.client, judges)
	a.selections = selections.New(selections.Options{
		At: at, Rules: rules, World: known, Videos: n.catalog, Shelf: n.playlists(), Log: n.log,
	})
	a.flows = flows.New(flows.Options{
		At: at, Rules: rules, Actors: known, Playlists: a.selections, Follows: wanted, Letters: a, Videos: a.intake, Remarks: a.discussion, Mirrors: a.mirrors, Views: a.views, Names: n.catalog,
		Reports: &moderation.Flags{At: at, Moderation: judges, Facts: n.catalog, Comments: spoken{remarks.New(n.cluster, n.cluster), at}}, Muted: judges.Muted,
		Policy: policy(n.catalog), Now: time.Now, Log: n.log,
	})
	a.interest = wanted.interest(n, a.flows, judges.Admits)
	a.inbox = inbox.New(inbox.Options{
		Keys: known, Taker: a.flows, Host: at.Host(), Muted: heard(judges), Related: a.follows.Related, Now: time.Now, Log: n.log, Metrics: reg,
	})
	a.site = site.New(site.Options{Publisher: publisher, Remarks: a.discussion, Facts: n.catalog, Follows: a.follows, Open: judges.Registers, Version: version})
	a.assets = assets.New(a.client)
	a.open(n, at, known, judges)
	n.abroad = a
	return nil
}

// settle claims the instance's name. A node that cannot take changes now has been told the same as the others.
func (a *abroad) settle(ctx context.Context, host string, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := a.follows.Settle(ctx, host); errors.Is(err, follows.ErrDomain) {
		a.stranded = err.Error()
		log.Error("this instance tells others nothing, and hears nothing of them", "error", err)
	}
}

// Post has a letter delivered; one from an instance that nobody knows by this name is left out.
func (a *abroad) Post(ctx context.Context, inbox, actor string, body []byte) error {
	if a.stranded != "" {
		return nil
	}
	return a.delivery.Post(ctx, inbox, actor, body)
}

// rounds are the actors that we follow, for the node that leads: it asks them for what was told while nobody heard it.
func (a *abroad) rounds(node delivery.Leader) func(context.Context) ([]string, error) {
	return func(ctx context.Context) (ids []string, err error) {
		accepted := follows.Accepted
		for total := 1; node.Leads() && len(ids) < total; {
			var some []follows.Follow
			some, total, err = a.follows.Following(ctx, follows.Filter{State: &accepted, Start: len(ids), Count: 100, Old: true})
			if err != nil || len(some) == 0 {
				return ids, err
			}
			for i := range some {
				ids = append(ids, some[i].Remote.URL)
			}
		}
		return ids, nil
	}
}

// knowsTime says whether the clock can be relied upon, so that other instances take what is signed by it.
func (n *node) knowsTime() bool {
	least := n.cluster.Now()
	if n.fleet != nil {
		if t := n.fleet.creds.Now(); t.After(least) {
			least = t
		}
	}
	return time.Until(least) < httpsig.Skew/2
}

// policy is what the admin has set about followers.
func policy(c *catalog.Catalog) func(context.Context) (flows.Policy, error) {
	return func(ctx context.Context) (flows.Policy, error) {
		s, err := c.Settings(ctx)
		return flows.Policy{Approve: s.Follows.Approve, FollowBack: s.Follows.Back}, err
	}
}

// offer tells the interface what it can do about other instances.
func (a *abroad) offer(o *rest.Options) {
	if a != nil {
		o.Follows, o.Flows, o.Deliveries, o.Elsewhere, o.Assets = a.follows, a.flows, deliveries{a.delivery}, a.intake, a.assets
		o.Finder, o.Views, o.Mirrors, o.Carried = a.intake, a.views, a.mirrors.Mirrors, a.carrier.Path
		o.Stranded = a.stranded
	}
}

// mount puts what others ask for in its places, and gives the pages with what others ask for at their addresses.
func (a *abroad) mount(mux *http.ServeMux, pages http.Handler) http.Handler {
	if a == nil || a.stranded != "" {
		return pages
	}
	a.carrier.mount(mux)
	for _, p := range inbox.Patterns {
		mux.Handle(p, a.inbox)
	}
	for _, p := range site.Patterns {
		mux.Handle(p, a.site)
	}
	return a.site.Pages(pages)
}

// deliveries shows whom the instance cannot reach.
type deliveries struct{ *delivery.Delivery }

// Health implements rest.Deliveries.
func (d deliveries) Health(ctx context.Context) ([]rest.Inbox, error) {
	all, err := d.Delivery.Health(ctx)
	out := make([]rest.Inbox, len(all))
	for i, in := range all {
		out[i] = rest.Inbox{Host: in.Host, Failures: in.Failures, Since: in.Since, Next: in.Next, Error: in.Error}
	}
	return out, err
}
