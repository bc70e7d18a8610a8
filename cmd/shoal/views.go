package main

import (
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/actors"
	"shoal/federation/moderation"
	"shoal/federation/publish"
	"shoal/federation/views"
	"shoal/internal/network/fetch"
	"shoal/internal/network/nodes"
)

// countAbroad makes what tells other instances who watches their videos here, and hears of them who watches ours.
func (n *node) countAbroad(p *publish.Publisher, at activitypub.Addresses, known *actors.Actors, client *fetch.Client, m *moderation.Moderation) *views.Views {
	return views.New(views.Options{
		At: at, Videos: n.catalog, Actors: known, Client: client, Sign: p.Sign, Key: p.Key, Add: n.audience.Add, Muted: heard(m),
		Now: time.Now, Sane: n.knowsTime, Log: n.log,
	})
}

// told is who watches on other instances, as this node has heard.
func (n *node) told() []nodes.Told {
	if n.abroad == nil {
		return nil
	}
	return n.abroad.views.Told()
}

// watching is how many watch a live, on all nodes and elsewhere.
func (n *node) watching(live string) int {
	return n.board.Watching(live, n.audience.Count(live, time.Now()))
}
