package rest

import (
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
)

func (a *API) accountOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{ID: "listAccounts", Method: "GET", Path: "/accounts", Summary: "List accounts."}, a.getAccounts),
		handle(api.Operation{
			ID:      "getAccount",
			Method:  "GET",
			Path:    "/accounts/{id}",
			Subject: api.AccountSubject,
			Summary: "Get an account.",
		}, a.getAccount),
		handle(api.Operation{
			ID:      "listAccountVideos",
			Method:  "GET",
			Path:    "/accounts/{id}/videos",
			Subject: api.AccountSubject,
			Summary: "List an account's videos.",
		}, a.getAccountVideos),
		handle(api.Operation{
			ID:      "listAccountChannels",
			Method:  "GET",
			Path:    "/accounts/{id}/video-channels",
			Subject: api.AccountSubject,
			Summary: "List an account's channels.",
		}, a.getAccountChannels),
	}
}

func (a *API) getAccounts(c *call, q *page, _ *None) (shape.Page[shape.Account], error) {
	p := catalog.Page{}
	p.Start, p.Count = q.bounds()
	accounts, total, err := a.catalog.Accounts(c.Context(), p)
	return pageReply(q, withTotal, total, accounts, c.accountOf), err
}

func (a *API) getAccount(c *call, _ *None, _ *None) (shape.Account, error) {
	return c.accountOf(&c.Account), nil
}

func (a *API) getAccountVideos(c *call, q *videosQuery, _ *None) (shape.Page[shape.Video], error) {
	return c.listVideos(q, func(f *catalog.VideoFilter) { f.Account = c.Account.Name })
}

func (a *API) getAccountChannels(c *call, q *channelsQuery, _ *None) (shape.Page[shape.Channel], error) {
	return c.listChannels(q, c.Account.Name, catalog.LocalAndRemote)
}
