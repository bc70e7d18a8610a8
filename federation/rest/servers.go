package rest

import (
	"net/http"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
)

// Servers spreads viewers over the nodes of a cluster. Its node IDs are the short ones.
type Servers interface {
	// Self returns this node's ID, or "" if it is the only node that serves media.
	Self() string
	// List returns the nodes that the sender of a request may use.
	List(*http.Request) shape.Servers
	// Assign picks one of the reachable nodes for a viewer. current is "" for a new viewer.
	Assign(v *catalog.Video, reachable []string, current string) string
}

func (a *API) serverCalls() []api.Operation {
	return []api.Operation{
		handle(api.Operation{ID: "listServers", Method: "GET", Path: "/servers", CORS: true, SkipAuth: true, Summary: "List the nodes that a player can use. Players also call this to test a node."}, a.getServers),
		handle(api.Operation{ID: "chooseServer", Method: "POST", Path: "/lives/{id}/server", Subject: api.VideoSubject, CORS: true, Summary: "Choose the node to play a video from."}, a.postServer),
	}
}

func (a *API) getServers(c *call, _ *None, _ *None) (shape.Servers, error) {
	if a.Servers == nil {
		return shape.Servers{Servers: []shape.Server{}}, nil
	}
	return a.Servers.List(c.Request), nil
}

func (a *API) postServer(c *call, _ *None, b *shape.ServerRequest) (shape.ServerChoice, error) {
	if a.Servers == nil {
		return shape.ServerChoice{}, nil
	}
	return shape.ServerChoice{Node: a.Servers.Assign(&c.Video, b.Reachable, or(b.Current, ""))}, nil
}

// self returns this node's short ID, or "" outside a cluster.
func (a *API) self() string {
	if a.Servers == nil {
		return ""
	}
	return a.Servers.Self()
}
