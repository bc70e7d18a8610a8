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
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/network/fetch"
)

func (a *API) subscriptionOperations() []api.Operation {
	const prefix = "/users/me/subscriptions"
	return []api.Operation{
		handle(api.Operation{
			ID:      "listSubscriptions",
			Method:  "GET",
			Path:    prefix,
			Access:  api.User,
			Summary: "List your subscriptions.",
		}, a.getSubscriptions),
		handle(api.Operation{
			ID:      "subscribe",
			Method:  "POST",
			Path:    prefix,
			Access:  api.User,
			Summary: "Subscribe to a local or remote channel.",
		}, a.postSubscription),
		handle(api.Operation{
			ID:      "knowsSubscriptions",
			Method:  "GET",
			Path:    prefix + "/exist",
			Access:  api.User,
			Summary: "Check whether you are subscribed to the given channels.",
		}, a.getSubscribed),
		handle(api.Operation{
			ID:      "listSubscriptionVideos",
			Method:  "GET",
			Path:    prefix + "/videos",
			Access:  api.User,
			Summary: "List videos from your subscriptions.",
		}, a.getSubscriptionVideos),
		handle(api.Operation{
			ID:      "getSubscription",
			Method:  "GET",
			Path:    prefix + "/{id}",
			Subject: subscriptionSubject,
			Access:  api.User,
			Summary: "Get a subscription.",
		}, a.getSubscription),
		handle(api.Operation{
			ID:      "unsubscribe",
			Method:  "DELETE",
			Path:    prefix + "/{id}",
			Subject: subscriptionSubject,
			Access:  api.User,
			Summary: "Unsubscribe from a channel.",
		}, a.deleteSubscription),
		handle(api.Operation{
			ID:      "getFeedToken",
			Method:  "GET",
			Path:    "/users/me/scoped-tokens",
			Access:  api.User,
			Summary: "Get the token for /feeds/subscriptions.xml, .atom and .json.",
		}, a.getFeedToken),
		handle(api.Operation{
			ID:      "renewFeedToken",
			Method:  "POST",
			Path:    "/users/me/scoped-tokens",
			Access:  api.User,
			Status:  http.StatusOK,
			Summary: "Generate a new feed token and revoke the previous one.",
		}, a.postFeedToken),
	}
}

// subscriptionsQuery is the query for listing subscriptions.
type subscriptionsQuery struct {
	page
	Sort   string `json:"sort" rule:"line,max=40" default:"-createdAt" doc:"Any value sorts by subscription time. Prefix with - for newest first."`
	Search string `json:"search" rule:"line,max=255" doc:"A substring of the channel's name."`
}

func (a *API) getSubscriptions(c *call, q *subscriptionsQuery, _ *None) (shape.Page[shape.Subscription], error) {
	all, err := a.Subscriptions.List(c.Context(), c.User.ID)
	if err != nil {
		return shape.Page[shape.Subscription]{}, err
	}
	slices.SortStableFunc(all, func(x, y subscriptions.Subscription) int {
		if strings.HasPrefix(q.Sort, "-") {
			return y.Since.Compare(x.Since)
		}
		return x.Since.Compare(y.Since)
	})
	channels, err := c.subscribedChannels(all...)
	if err != nil {
		return shape.Page[shape.Subscription]{}, err
	}
	channels = slices.DeleteFunc(channels, func(ch catalog.Channel) bool {
		return !strings.Contains(strings.ToLower(ch.Name+" "+ch.DisplayName), strings.ToLower(q.Search))
	})
	start, count := q.bounds()
	total := len(channels)
	shown, err := c.subscriptionsOf(channels[min(start, total):min(start+count, total)]...)
	return pageReply(&q.page, withTotal, total, shown, func(s *shape.Subscription) shape.Subscription { return *s }), err
}

// subscribedChannels returns the channels of subscriptions, with stubs for remote channels that are
// not in the catalog.
func (c *call) subscribedChannels(all ...subscriptions.Subscription) ([]catalog.Channel, error) {
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].Name
	}
	stored, err := c.api.catalog.ChannelsNamed(c.Context(), names...)
	if err != nil {
		return nil, err
	}
	known := make(map[string]catalog.Channel, len(stored))
	for i := range stored {
		known[strings.ToLower(stored[i].Name)] = stored[i]
	}
	channels := make([]catalog.Channel, len(all))
	for i := range all {
		s := &all[i]
		ch, inCatalog := known[strings.ToLower(s.Name)]
		if !inCatalog {
			ch = stubChannel(s.Name, "", s.URL, s.Since) // the display name is derived from the name
		}
		channels[i] = ch
	}
	return channels, nil
}

// subscriptionsOf converts the caller's subscribed channels, adding the state of each follow.
func (c *call) subscriptionsOf(channels ...catalog.Channel) ([]shape.Subscription, error) {
	if err := c.loadFollowerCounts(channels...); err != nil {
		return nil, err
	}
	// Only remote channels have a URL. Subscriptions to local channels are always accepted.
	var remote []string
	for i := range channels {
		if channels[i].URL != "" {
			remote = append(remote, channels[i].URL)
		}
	}
	states := map[string]follows.State{}
	// A subscription to a remote channel depends on this instance's ActivityPub follow of that
	// channel. Stands returns the state of each such follow, by the channel's URL.
	if c.api.Follows != nil && len(remote) > 0 {
		var err error
		if states, err = c.api.Follows.Stands(c.Context(), remote...); err != nil {
			return nil, err
		}
	}
	all := make([]shape.Subscription, len(channels))
	for i := range channels {
		ch, state := &channels[i], follows.Accepted
		if ch.URL != "" {
			state = states[ch.URL]
		}
		all[i] = shape.Subscription{Channel: c.channelOf(ch), Shoal: shape.SubscriptionExtra{State: followStates[state]}}
	}
	return all, nil
}

func (a *API) postSubscription(c *call, _ *None, b *shape.NewSubscription) (None, error) {
	ch, err := c.channelToFollow(b.URI)
	if err != nil {
		return None{}, err
	}
	return None{}, a.Subscriptions.Subscribe(c.Context(), c.User.ID, ch)
}

// channelToFollow finds a channel by name, "name@host" or URL. If a remote channel is not in the
// catalog, it is fetched from its instance.
func (c *call) channelToFollow(text string) (found subscriptions.Channel, err error) {
	text = strings.TrimPrefix(strings.TrimSpace(text), "@")
	name, host := c.parseHandle(text)
	handle := name
	if host != "" {
		handle += "@" + host
		if err := c.checkChannelAllowed(host, handle); err != nil {
			return found, err
		}
	}
	ch, err := c.api.catalog.Channel(c.Context(), handle)
	if host != "" && errors.Is(err, catalog.ErrNotFound) {
		return c.fetchChannelToFollow(text, name, host)
	}
	return subscriptions.Channel{Name: ch.Name, URL: ch.URL}, api.ConvertNotFound(err, "Video channel not found")
}

// fetchChannelToFollow fetches a remote channel by "name@host" or URL. The name and host arguments are
// for error messages.
func (c *call) fetchChannelToFollow(text, name, host string) (found subscriptions.Channel, err error) {
	if c.api.Finder == nil {
		return found, api.ErrNotFederated
	}
	if err := c.api.lookupLimiter.allow(c.User.ID, c.Now); err != nil {
		return found, err
	}
	remote, err := c.api.Finder.FindChannel(c.Context(), text)
	switch {
	case remote != nil && remote.Type == activitypub.TypeGroup:
		// The actor is a channel. Subscribe even if importing its videos failed.
		return subscriptions.Channel{Name: remote.PreferredUsername + "@" + activitypub.HostOf(remote.ID), URL: remote.ID}, nil
	case c.Context().Err() != nil: // the caller's request has ended
		return found, err
	case !lookupMaySucceedLater(err):
		// The failure is permanent, or the actor is not a channel. Trying again would not help.
		return found, api.CodeErrorf(http.StatusNotFound, subscriptions.ErrChannelNotFound.Code,
			"Channel %s was not found on %s. Check the spelling.", name, host)
	}
	c.api.log.Debug("failed to fetch remote channel for subscription", "channel", text, "error", err)
	apiErr := api.CodeErrorf(http.StatusServiceUnavailable, codeInstanceUnreachable,
		"Could not subscribe because %s is not responding. Try again in a few minutes.", host)
	apiErr.RetryAfter = unreachableRetryAfter
	return found, apiErr
}

func lookupMaySucceedLater(err error) bool {
	if errors.Is(err, activitypub.ErrRefused) {
		return false
	}
	return fetch.Temporary(err) || errors.Is(err, context.DeadlineExceeded)
}

// checkChannelAllowed rejects a channel that is blocked, or whose host is blocked or not approved.
func (c *call) checkChannelAllowed(host, channel string) error {
	moderation := c.api.Moderator.Moderation
	// Despite its name, Muted checks only instance-wide blocks.
	isBlocked, err := moderation.Muted(c.Context(), host, channel)
	if err != nil {
		return err
	}
	if isBlocked {
		return api.CodeErrorf(http.StatusForbidden, codeInstanceBlocked, "This instance blocks content from %s.", host)
	}
	ok, err := moderation.Admits(c.Context(), host, channel)
	if err == nil && !ok {
		err = api.CodeErrorf(http.StatusForbidden, codeInstancePending,
			"%s is awaiting moderator approval. Try again once it has been approved.", host)
	}
	return err
}

func (a *API) getSubscribed(c *call, q *shape.SubscriptionsAsked, _ *None) (map[string]bool, error) {
	names := make([]string, len(q.URIs))
	for i, uri := range q.URIs {
		names[i] = c.LocalName(uri)
	}
	subscribed, err := a.Subscriptions.Has(c.Context(), c.User.ID, names...)
	reply := make(map[string]bool, len(names))
	for i, uri := range q.URIs {
		reply[uri] = subscribed[names[i]]
	}
	return reply, err
}

func (a *API) getSubscriptionVideos(c *call, q *videosQuery, _ *None) (shape.Page[shape.Video], error) {
	names, err := a.Subscriptions.Names(c.Context(), c.User.ID)
	if err != nil {
		return shape.Page[shape.Video]{}, err
	}
	return c.listVideos(q, func(f *catalog.VideoFilter) { f.Channels = names })
}

var errNotSubscribed = api.Errorf(http.StatusNotFound, "You are not subscribed to this channel.")

func (a *API) getSubscription(c *call, _ *None, _ *None) (shape.Subscription, error) {
	all, err := a.Subscriptions.List(c.Context(), c.User.ID)
	if err != nil {
		return shape.Subscription{}, err
	}
	name := c.LocalName(c.Request.PathValue("id"))
	i := slices.IndexFunc(all, func(s subscriptions.Subscription) bool { return strings.EqualFold(s.Name, name) })
	if i < 0 {
		return shape.Subscription{}, errNotSubscribed
	}
	channels, err := c.subscribedChannels(all[i])
	if err != nil {
		return shape.Subscription{}, err
	}
	shown, err := c.subscriptionsOf(channels...)
	if err != nil {
		return shape.Subscription{}, err
	}
	return shown[0], nil
}

func (a *API) deleteSubscription(c *call, _ *None, _ *None) (None, error) {
	removed, err := a.Subscriptions.Unsubscribe(c.Context(), c.User.ID, c.LocalName(c.Request.PathValue("id")))
	if err == nil && !removed {
		return None{}, errNotSubscribed
	}
	return None{}, err
}

func (a *API) getFeedToken(c *call, _ *None, _ *None) (shape.ScopedTokens, error) {
	token, err := a.Subscriptions.FeedToken(c.Context(), c.User.ID)
	return shape.ScopedTokens{FeedToken: token}, err
}

func (a *API) postFeedToken(c *call, _ *None, _ *None) (shape.ScopedTokens, error) {
	token, err := a.Subscriptions.RenewFeed(c.Context(), c.User.ID)
	return shape.ScopedTokens{FeedToken: token}, err
}

// loadFollowerCounts sets c.followerCounts to the follower counts of local channels. Each count is
// the sum of local subscribers and remote followers. Remote channels get no count, because their
// totals are unknown and local subscriptions are private.
func (c *call) loadFollowerCounts(channels ...catalog.Channel) error {
	var names []string
	for i := range channels {
		if channels[i].URL == "" {
			names = append(names, channels[i].Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	counts, err := c.api.Subscriptions.Count(c.Context(), names...)
	if err != nil {
		return err
	}
	if c.api.Follows != nil {
		remoteFollowers, err := c.api.Follows.HowMany(c.Context(), names...)
		if err != nil {
			return err
		}
		for name, n := range remoteFollowers {
			counts[name] += n
		}
	}
	c.followerCounts = counts
	return nil
}
