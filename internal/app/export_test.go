package app

import (
	"context"
	"net/http"
	"slices"
)

// Patterns returns the patterns of all mounted routes.
func (n *Node) Patterns() []string { return slices.Sorted(slices.Values(n.mux.patterns)) }

// StopOrder returns the names of the protocols' servers in the order in which they stop.
func (n *Node) StopOrder() (names []string) {
	for _, a := range slices.Backward(n.servers) {
		names = append(names, a.name)
	}
	return names
}

// Handler returns the handler for all HTTP requests.
func (n *Node) Handler() http.Handler { return n.handler() }

// ClusterID returns the node's ID in its cluster.
func (n *Node) ClusterID() string { return n.agent.ID() }

// MayInstallUpdate reports whether the node may now update itself.
func (n *Node) MayInstallUpdate(ctx context.Context) bool { return n.updateCheck.MayInstall(ctx) }
