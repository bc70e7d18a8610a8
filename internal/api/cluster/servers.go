package cluster

import (
	"cmp"
	"math/rand/v2"
	"net/http"
	"slices"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/network/nodes"
)

// Assigner spreads viewers over the nodes of a cluster. It identifies nodes by their short IDs (see
// nodes.Route).
type Assigner interface {
	// Self returns this node's ID, or "" if it is the only node that serves media.
	Self() string
	// List returns the nodes that the sender of a request may use.
	List(*http.Request) Servers
	// Assign picks one of the reachable nodes for a viewer. The current argument is the node that
	// the viewer already uses, or "" for a new viewer.
	Assign(v *catalog.Video, reachable []string, current string) string
}

// swarmAssigner is an optional extension of Assigner. It keeps a stream's peer-to-peer viewers
// together on one node.
type swarmAssigner interface {
	assign(v *catalog.Video, reachable []string, current string, sharing bool) string
}

// serverQuery holds the query parameters of the chooseServer operation. They cannot be in the body,
// because nodes that run an older release reject unknown body fields.
type serverQuery struct {
	Sharing bool `json:"sharing" doc:"Whether the player shares the live stream with other viewers."`
}

// ServerOperations returns the routes for players. The Assigner is nil on a standalone node.
func ServerOperations(assigner Assigner) []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID: "listServers", Method: "GET", Path: "/servers", CORS: true, SkipAuth: true,
			Summary: "List the nodes that a player can use. Players also call this to test a node.",
		}, func(c *api.Call, _, _ *api.None) (Servers, error) {
			if assigner == nil {
				return Servers{Servers: []Server{}}, nil
			}
			return assigner.List(c.Request), nil
		}),
		api.Handle(api.Operation{
			ID: "chooseServer", Method: "POST", Path: "/lives/{id}/server", Subject: api.VideoSubject, CORS: true,
			Summary: "Choose the node to play a video from.",
		}, func(c *api.Call, q *serverQuery, b *ServerRequest) (ServerChoice, error) {
			if assigner == nil {
				return ServerChoice{}, nil
			}
			current := *cmp.Or(b.Current, new("")) // "" if the request omits it
			if s, ok := assigner.(swarmAssigner); ok {
				return ServerChoice{Node: s.assign(&c.Video, b.Reachable, current, q.Sharing)}, nil
			}
			return ServerChoice{Node: assigner.Assign(&c.Video, b.Reachable, current)}, nil
		}),
	}
}

// maxServers bounds the nodes that one player probes.
const maxServers = 8

// Balancer implements Assigner with the nodes' reported load and viewer counts.
type Balancer struct {
	Board *nodes.Board // the table of all nodes' statuses
	// Holders lists the nodes that store all recordings of a video.
	Holders func(*catalog.Video) []string
	// Excluded, if set, reports whether this node's viewers must not move to another node.
	Excluded func(node string) bool

	balancer nodes.Balancer
}

// Self implements Assigner.
func (b *Balancer) Self() string {
	// Routes lists the media nodes. This node comes first, provided that it is one of them.
	if routes := b.Board.Routes(); len(routes) > 1 && routes[0].Self {
		return routes[0].Short
	}
	return ""
}

// List implements Assigner. It lists the online nodes that the viewer can reach and that are not
// excluded. The list is empty if there is only one node, because the player then has no choice. In
// a cluster with more than maxServers nodes, each viewer gets a random subset.
func (b *Balancer) List(r *http.Request) Servers {
	list := Servers{Servers: []Server{}}
	routes, viewer := b.Board.Routes(), nodes.ViewerOf(r)
	rand.Shuffle(len(routes), func(i, j int) { routes[i], routes[j] = routes[j], routes[i] })
	for _, route := range routes {
		if route.Self {
			list.Node, list.Full = route.Short, route.Full
		}
		if b.Excluded != nil && b.Excluded(route.Node) {
			continue
		}
		url := viewer.URL(&route) // "" if this viewer cannot reach the node
		hasChoice := len(routes) > 1
		if url != "" && route.Alive && hasChoice && len(list.Servers) < maxServers {
			list.Servers = append(list.Servers, Server{Node: route.Short, URL: url, OtherVersion: route.OtherVersion})
		}
	}
	return list
}

// Assign implements Assigner.
func (b *Balancer) Assign(v *catalog.Video, reachable []string, current string) string {
	return b.assign(v, reachable, current, false)
}

// assign is like Assign. If sharing is set, the viewer shares the stream peer to peer and is kept
// on a node with other such viewers.
func (b *Balancer) assign(v *catalog.Video, reachable []string, current string, sharing bool) string {
	// Players know nodes by their short IDs, but the balancer uses full IDs. Convert the arguments
	// to full IDs, and the chosen node back to its short ID.
	assignment := nodes.Assignment{Holders: b.Holders(v)}
	if sharing && v.IsLive {
		assignment.Swarm = v.UUID
	}
	shortIDs := map[string]string{}
	for _, route := range b.Board.Routes() {
		shortIDs[route.Node] = route.Short
		if route.Self {
			assignment.Site = route.Site
		}
		if route.Short == current {
			assignment.Current = route.Node
		}
		if slices.Contains(reachable, route.Short) {
			assignment.Routes = append(assignment.Routes, route)
		}
	}
	return shortIDs[b.balancer.Assign(assignment)]
}
