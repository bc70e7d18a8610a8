package app

import (
	"shoal/internal/api"
	"shoal/internal/catalog/grants"
)

// Grants returns the registry of access.
func (n *Node) Grants() *grants.Registry { return n.grants }

// FeatureOperations returns the operations of the mounted features.
func (n *Node) FeatureOperations() (all []api.Operation) {
	for _, routes := range n.apiRoutes {
		all = append(all, routes.Operations()...)
	}
	return all
}
