package rest

import (
	"math/rand/v2"
	"net/http"
	"slices"

	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/network/nodes"
)

// maxServers bounds the nodes that one player probes.
const maxServers = 8

// Balancer implements Servers.
type Balancer struct {
	Board *nodes.Board
	// Holders lists the nodes that store all recordings of a video.
	Holders func(*catalog.Video) []string

	balancer nodes.Balancer
}

// Self implements Servers.
func (b *Balancer) Self() string {
	if ways := b.Board.Ways(); len(ways) > 1 && ways[0].Self {
		return ways[0].Short
	}
	return ""
}

// List implements Servers. In a large cluster, each viewer gets a random subset.
func (b *Balancer) List(r *http.Request) shape.Servers {
	list := shape.Servers{Servers: []shape.Server{}}
	ways, viewer := b.Board.Ways(), nodes.ViewerOf(r)
	rand.Shuffle(len(ways), func(i, j int) { ways[i], ways[j] = ways[j], ways[i] })
	for _, w := range ways {
		if w.Self {
			list.Node, list.Full = w.Short, w.Full
		}
		if url := viewer.URL(&w); url != "" && w.Alive && len(ways) > 1 && len(list.Servers) < maxServers {
			list.Servers = append(list.Servers, shape.Server{Node: w.Short, URL: url, OtherVersion: w.OtherVersion})
		}
	}
	return list
}

// Assign implements Servers.
func (b *Balancer) Assign(v *catalog.Video, reachable []string, current string) string {
	a := nodes.Assignment{Holders: b.Holders(v)}
	short := map[string]string{}
	for _, w := range b.Board.Ways() {
		short[w.Node] = w.Short
		if w.Self {
			a.Site = w.Site
		}
		if w.Short == current {
			a.Current = w.Node
		}
		if slices.Contains(reachable, w.Short) {
			a.Ways = append(a.Ways, w)
		}
	}
	return short[b.balancer.Assign(a)]
}
