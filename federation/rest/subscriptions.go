package rest

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/network/fetch"
)

func (a *API) subscriptionCalls() []operation {
	const at = "/users/me/subscriptions"
	return []operation{
		answered(operation{id: "listSubscriptions", method: "GET", path: at, access: user, summary: "List your subscriptions."}, a.getSubscriptions),
		answered(operation{id: "subscribe", method: "POST", path: at, access: user, summary: "Subscribe to a local or remote channel."}, a.postSubscription),
		answered(operation{id: "knowsSubscriptions", method: "GET", path: at + "/exist", access: user, summary: "Check whether you are subscribed to the given channels."}, a.getSubscribed),
		answered(operation{id: "listSubscriptionVideos", method: "GET", path: at + "/videos", access: user, summary: "List videos from your subscriptions."}, a.getSubscriptionVideos),
		answered(operation{id: "getSubscription", method: "GET", path: at + "/{id}", of: ofSubscription, access: user, summary: "Get a subscription."}, a.getSubscription),
		answered(operation{id: "unsubscribe", method: "DELETE", path: at + "/{id}", of: ofSubscription, access: user, summary: "Unsubscribe from a channel."}, a.deleteSubscription),
		answered(operation{id: "getFeedToken", method: "GET", path: "/users/me/scoped-tokens", access: user, summary: "Get the token for /feeds/subscriptions.xml, .atom and .json."}, a.getFeedToken),
		answered(operation{id: "renewFeedToken", method: "POST", path: "/users/me/scoped-tokens", access: user, status: http.StatusOK, summary: "Generate a new feed token and revoke the previous one."}, a.postFeedToken),
	}
}

// subscriptionsQuery is the query for listing subscriptions.
type subscriptionsQuery struct {
	page
	Sort   string `json:"sort" rule:"line,max=40" default:"-createdAt" doc:"Any value sorts by subscription time. Prefix with - for newest first."`
	Search string `json:"search" rule:"line,max=255" doc:"A substring of the channel's name."`
}

func (a *API) getSubscriptions(c *call, q *subscriptionsQuery, _ *none) (shape.Page[shape.Subscription], error) {
	all, err := a.Subscriptions.Of(c.ctx(), c.user.ID)
	if err != nil {
		return shape.Page[shape.Subscription]{}, err
	}
	slices.SortStableFunc(all, func(x, y subscriptions.Subscription) int {
		if strings.HasPrefix(q.Sort, "-") {
			return y.Since.Compare(x.Since)
		}
		return x.Since.Compare(y.Since)
	})
	channels, err := c.channelsFollowed(all...)
	if err != nil {
		return shape.Page[shape.Subscription]{}, err
	}
	channels = slices.DeleteFunc(channels, func(ch catalog.Channel) bool {
		return !strings.Contains(strings.ToLower(ch.Name+" "+ch.DisplayName), strings.ToLower(q.Search))
	})
	start, count := q.cut()
	total := len(channels)
	shown, err := c.subscriptionsOf(channels[min(start, total):min(start+count, total)]...)
	return paged(&q.page, false, total, shown, func(s *shape.Subscription) shape.Subscription { return *s }), err
}

// channelsFollowed returns the channels of subscriptions, with stubs for remote ones that are not
// in the catalog.
func (c *call) channelsFollowed(all ...subscriptions.Subscription) ([]catalog.Channel, error) {
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].Name
	}
	here, err := c.api.catalog.ChannelsNamed(c.ctx(), names...)
	if err != nil {
		return nil, err
	}
	known := make(map[string]catalog.Channel, len(here))
	for i := range here {
		known[strings.ToLower(here[i].Name)] = here[i]
	}
	channels := make([]catalog.Channel, len(all))
	for i := range all {
		s, ok := &all[i], false
		if channels[i], ok = known[strings.ToLower(s.Name)]; !ok {
			channels[i] = stranger(s.Name, "", s.URL, s.Since)
		}
	}
	return channels, nil
}

// subscriptionsOf converts the caller's subscribed channels, adding the state of each follow.
func (c *call) subscriptionsOf(channels ...catalog.Channel) ([]shape.Subscription, error) {
	if err := c.countFollowers(channels...); err != nil {
		return nil, err
	}
	var away []string
	for i := range channels {
		if channels[i].URL != "" {
			away = append(away, channels[i].URL)
		}
	}
	stands := map[string]follows.State{}
	if c.api.Follows != nil && len(away) > 0 {
		var err error
		if stands, err = c.api.Follows.Stands(c.ctx(), away...); err != nil {
			return nil, err
		}
	}
	all := make([]shape.Subscription, len(channels))
	for i := range channels {
		ch, state := &channels[i], follows.Accepted
		if ch.URL != "" {
			state = stands[ch.URL]
		}
		all[i] = shape.Subscription{Channel: c.channelOf(ch), Shoal: shape.SubscriptionExtra{State: followStates[state]}}
	}
	return all, nil
}

func (a *API) postSubscription(c *call, _ *none, b *shape.NewSubscription) (none, error) {
	ch, err := c.channelToFollow(b.URI)
	if err != nil {
		return none{}, err
	}
	return none{}, a.Subscriptions.Subscribe(c.ctx(), c.user.ID, ch)
}

// channelToFollow finds a channel by name, "name@host" or URL. It looks up an unknown remote
// channel on its host.
func (c *call) channelToFollow(text string) (found subscriptions.Channel, err error) {
	text = strings.TrimPrefix(strings.TrimSpace(text), "@")
	name, host := c.handleOf(text)
	handle := name
	if host != "" {
		handle += "@" + host
		if err := c.admits(host, handle); err != nil {
			return found, err
		}
	}
	ch, err := c.api.catalog.Channel(c.ctx(), handle)
	if err == nil || host == "" || !errors.Is(err, catalog.ErrNotFound) {
		return subscriptions.Channel{Name: ch.Name, URL: ch.URL}, missing(err, "Video channel not found")
	}
	if c.api.Finder == nil {
		return found, errNotFederated
	}
	if err := c.api.finding.take(c.user.ID, c.now); err != nil {
		return found, err
	}
	there, err := c.api.Finder.FindChannel(c.ctx(), text)
	switch {
	case there != nil && there.Type == activitypub.TypeGroup: // even if importing its videos failed
		return subscriptions.Channel{Name: there.PreferredUsername + "@" + activitypub.HostOf(there.ID), URL: there.ID}, nil
	case c.ctx().Err() != nil:
		return found, err
	case errors.Is(err, activitypub.ErrRefused) || !fetch.Temporary(err) && !errors.Is(err, context.DeadlineExceeded):
		return found, refuseAs(http.StatusNotFound, subscriptions.ErrChannel.Code,
			"Channel %s was not found on %s. Check the spelling.", name, host)
	}
	c.api.log.Debug("failed to fetch remote channel for subscription", "channel", text, "error", err)
	f := refuseAs(http.StatusServiceUnavailable, codeInstanceUnreachable,
		"Could not subscribe because %s is not responding. Try again in a few minutes.", host)
	f.retry = unreachableRetryAfter
	return found, f
}

// admits rejects a channel that is blocked, or whose host is blocked or not approved.
func (c *call) admits(host, channel string) error {
	judges := c.api.Moderator.Moderation
	muted, err := judges.Muted(c.ctx(), host, channel)
	if err != nil {
		return err
	}
	if muted {
		return refuseAs(http.StatusForbidden, codeInstanceBlocked, "This instance blocks content from %s.", host)
	}
	ok, err := judges.Admits(c.ctx(), host, channel)
	if err == nil && !ok {
		err = refuseAs(http.StatusForbidden, codeInstancePending, "%s is awaiting moderator approval. Try again once it has been approved.", host)
	}
	return err
}

func (a *API) getSubscribed(c *call, q *shape.SubscriptionsAsked, _ *none) (map[string]bool, error) {
	names := make([]string, len(q.URIs))
	for i, uri := range q.URIs {
		names[i] = c.named(uri)
	}
	has, err := a.Subscriptions.Has(c.ctx(), c.user.ID, names...)
	reply := make(map[string]bool, len(names))
	for i, uri := range q.URIs {
		reply[uri] = has[names[i]]
	}
	return reply, err
}

func (a *API) getSubscriptionVideos(c *call, q *videosQuery, _ *none) (shape.Page[shape.Video], error) {
	names, err := a.Subscriptions.Names(c.ctx(), c.user.ID)
	if err != nil {
		return shape.Page[shape.Video]{}, err
	}
	return c.listVideos(q, func(f *catalog.VideoFilter) { f.Channels = names })
}

var errNotSubscribed = refuse(http.StatusNotFound, "You are not subscribed to this channel.")

func (a *API) getSubscription(c *call, _ *none, _ *none) (shape.Subscription, error) {
	all, err := a.Subscriptions.Of(c.ctx(), c.user.ID)
	if err != nil {
		return shape.Subscription{}, err
	}
	name := c.named(c.r.PathValue("id"))
	i := slices.IndexFunc(all, func(s subscriptions.Subscription) bool { return strings.EqualFold(s.Name, name) })
	if i < 0 {
		return shape.Subscription{}, errNotSubscribed
	}
	channels, err := c.channelsFollowed(all[i])
	if err != nil {
		return shape.Subscription{}, err
	}
	shown, err := c.subscriptionsOf(channels...)
	if err != nil {
		return shape.Subscription{}, err
	}
	return shown[0], nil
}

func (a *API) deleteSubscription(c *call, _ *none, _ *none) (none, error) {
	did, err := a.Subscriptions.Unsubscribe(c.ctx(), c.user.ID, c.named(c.r.PathValue("id")))
	if err == nil && !did {
		return none{}, errNotSubscribed
	}
	return none{}, err
}

func (a *API) getFeedToken(c *call, _ *none, _ *none) (shape.ScopedTokens, error) {
	token, err := a.Subscriptions.Feed(c.ctx(), c.user.ID)
	return shape.ScopedTokens{FeedToken: token}, err
}

func (a *API) postFeedToken(c *call, _ *none, _ *none) (shape.ScopedTokens, error) {
	token, err := a.Subscriptions.RenewFeed(c.ctx(), c.user.ID)
	return shape.ScopedTokens{FeedToken: token}, err
}

// countFollowers loads the follower counts of local channels, as local subscribers plus remote
// followers. Remote channels get none: their totals are unknown, and local subscriptions are
// private.
func (c *call) countFollowers(channels ...catalog.Channel) error {
	var names []string
	for i := range channels {
		if channels[i].URL == "" {
			names = append(names, channels[i].Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	here, err := c.api.Subscriptions.Count(c.ctx(), names...)
	if err != nil {
		return err
	}
	if c.api.Follows != nil {
		elsewhere, err := c.api.Follows.HowMany(c.ctx(), names...)
		if err != nil {
			return err
		}
		for name, n := range elsewhere {
			here[name] += n
		}
	}
	c.followers = here
	return nil
}
