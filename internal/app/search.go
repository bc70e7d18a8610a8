package app

import (
	"context"
	"path/filepath"

	"shoal/federation/assets"
	"shoal/federation/search"
	"shoal/federation/search/crawl"
	"shoal/internal/network/fetch"
)

// searchIndex implements rest.SearchIndex.
type searchIndex struct {
	*search.Service
	*assets.Assets
}

// newSearchIndex builds fediverse search and the search index. Neither needs federation to be on.
func (n *services) newSearchIndex() (searchIndex, error) {
	roots, err := n.cfg.Federation.CertPool()
	if err != nil {
		return searchIndex{}, err
	}
	userAgent := crawl.Agent + "/" + n.opts.Version
	if n.cfg.PublicURL != "" {
		userAgent += " (+" + n.cfg.PublicURL + search.Prefix + ")"
	}
	client := fetch.New(fetch.Options{UserAgent: userAgent, Roots: roots, Private: n.cfg.Federation.PrivateNetworks, PerHost: 8})
	n.onClose(client.Close)
	service := search.New(search.Options{
		Dir: filepath.Join(n.cfg.Data, "search"), Settings: n.siteConfig, Client: client,
		Blocks:  n.committedModeration.InstanceBlocks,
		HasRoom: func() bool { return search.HasRoom(n.store.Disk()) },
		Self:    n.agent.ID(), Open: n.agent.Open, Log: n.log,
		Nodes: func(ctx context.Context) ([]search.Node, error) { return n.members.ForSearch(ctx, n.statusBoard) },
	})
	return searchIndex{Service: service, Assets: assets.New(client)}, nil
}

// attachSearch serves and runs the search index.
func (n *site) attachSearch(service *search.Service) {
	n.agent.Handle(search.PeerService, service.ServePeer)
	handler := service.Handler(search.SiteResolver(n.catalog, n.api.Origin))
	for _, pattern := range search.Patterns {
		n.mux.Handle(pattern, handler)
	}
	n.mount(service)
	n.serve(untilCanceled("search index", service.Run))
}
