package main

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/federation/activitypub"
	"shoal/federation/actors"
	"shoal/federation/mirrors"
	"shoal/federation/publish"
	"shoal/internal/network/fetch"
	"shoal/relay/edge"
)

// exchange makes what takes other instances' copies of videos, and tells others of them; teller tells of all else.
func (n *node) exchange(at activitypub.Addresses, rules activitypub.Rules, known *actors.Actors, teller mirrors.Teller) *mirrors.Exchange {
	return mirrors.NewExchange(mirrors.Options{
		At: at, Rules: rules, Mirrors: mirrors.New(n.cluster, n.cluster, n.cluster.Now), Videos: n.catalog, Actors: known, Teller: teller, Log: n.log,
	})
}

// carrier serves videos of other instances that an admin helps.
type carrier struct {
	*edge.Edge
	client *fetch.Client // its own: a segment that takes long must not hold up what is told
	herald *mirrors.Herald
}

// carry makes a carrier.
func (n *node) carry(p *publish.Publisher, m *mirrors.Mirrors, letters mirrors.Letters, o fetch.Options, reg prometheus.Registerer) (*carrier, error) {
	c := &carrier{client: fetch.New(o)}
	var err error
	c.Edge, err = edge.New(edge.Options{Client: c.client, Metrics: reg, Video: func(uuid string) (edge.Video, bool) {
		v, ok := m.Carried(uuid)
		return edge.Video{Playlist: v.Playlist, Live: v.Live, Since: v.Since.UnixMilli()}, ok
	}})
	if err != nil {
		return nil, err
	}
	c.herald = mirrors.NewHerald(mirrors.HeraldOptions{
		At: p.At(), Mirrors: m, Leader: n.cluster, Letters: letters, Key: p.Key, Sane: n.knowsTime, Log: n.log,
		Folder: func(uuid string) string { return p.At().Base() + edge.Prefix + uuid },
	})
	return c, nil
}

// mount puts it in its place.
func (c *carrier) mount(mux *http.ServeMux) { mux.Handle(edge.Prefix, c) }

// close ends what runs.
func (c *carrier) close() {
	c.Close()
	c.client.Close()
}
