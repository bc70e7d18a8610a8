package web_test

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// subscribed is whom somebody follows, in the order of the names, and the token of their feed.
type subscribed struct {
	channels []string
	token    int
}

func (a *api) subscriptionCalls() map[string]func(*call) {
	const me = "/api/v1/users/me"
	return map[string]func(*call){
		"GET " + me + "/subscriptions": a.mine(a.getSubscriptions), "POST " + me + "/subscriptions": a.mine(a.subscribe),
		"DELETE " + me + "/subscriptions/{name}": a.mine(a.unsubscribe), "GET " + me + "/subscriptions/exist": a.mine(a.getSubscribed),
		"GET " + me + "/subscriptions/videos": a.mine(a.getNews), "GET " + me + "/scoped-tokens": a.mine(a.feedToken), "POST " + me + "/scoped-tokens": a.mine(a.feedToken),
	}
}

func (a *api) getSubscriptions(c *call) {
	all := []map[string]any{}
	for _, handle := range a.subscribed.channels {
		name, host, far := strings.Cut(handle, "@")
		one := map[string]any{"name": name, "host": "harbour.example", "displayName": name, "isLocal": !far, "url": "https://" + host + "/c/" + name, "ownerAccount": nil, "shoal": map[string]any{"state": "accepted"}}
		if far {
			one["host"], one["shoal"] = host, map[string]any{"state": "pending"}
		}
		if u, ch := a.channel(name); ch != nil && !far {
			one["displayName"], one["ownerAccount"] = ch.DisplayName, named{u.name, u.display}
		}
		all = append(all, one)
	}
	c.page(len(all), func(from, to int) any { return all[from:to] })
}

func (a *api) subscribe(c *call) {
	var body struct{ URI string }
	if !c.read(&body) {
		return
	}
	if _, ch := a.channel(body.URI); ch == nil && !strings.Contains(body.URI, "@") {
		c.refuse(http.StatusNotFound, "", "Video channel not found")
		return
	}
	if strings.HasSuffix(body.URI, "@spam.example") {
		c.refuse(http.StatusForbidden, "instance_blocked", "This instance takes nothing of spam.example.")
		return
	}
	if !slices.Contains(a.subscribed.channels, body.URI) {
		a.subscribed.channels = append(a.subscribed.channels, body.URI)
		slices.Sort(a.subscribed.channels)
	}
	c.done()
}

func (a *api) unsubscribe(c *call) {
	i := slices.Index(a.subscribed.channels, c.r.PathValue("name"))
	if i < 0 {
		c.refuse(http.StatusNotFound, "", "You do not follow this channel.")
		return
	}
	a.subscribed.channels = slices.Delete(a.subscribed.channels, i, i+1)
	c.done()
}

func (a *api) getSubscribed(c *call) {
	has := map[string]bool{}
	for _, uri := range c.r.URL.Query()["uris"] {
		has[uri] = slices.Contains(a.subscribed.channels, uri)
	}
	c.answer(has)
}

func (a *api) getNews(c *call) {
	a.list(c, func(l *live) bool { return published(l) && slices.Contains(a.subscribed.channels, l.Channel.Name) })
}

func (a *api) feedToken(c *call) {
	if c.r.Method == http.MethodPost {
		a.subscribed.token++
	}
	c.answer(map[string]any{"feedToken": "token" + strconv.Itoa(a.subscribed.token)})
}
