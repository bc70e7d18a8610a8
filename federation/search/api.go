package search

import (
	"net/http"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/network/httpd"
	"shoal/internal/storage/blob"
)

// Operations returns the administrator's routes.
func (s *Service) Operations() []api.Operation {
	setting := api.SiteSetting[Settings, storedSettings, Settings]{
		Name: SettingName, Summary: "fediverse search settings", Grant: Grants.Name, Save: s.saveSettings,
		Show: func(stored storedSettings) Settings { return stored.Settings },
	}
	return append(setting.Operations(),
		api.Handle(api.Operation{
			ID: "getSearchStatus", Method: "GET", Path: "/search/status", Access: api.Admin,
			Summary: "Get the status of fediverse search and of each crawled instance.",
		}, func(c *api.Call, _, _ *api.None) (Status, error) { return s.Status(c.Context()) }),
		api.Handle(api.Operation{
			ID: "refreshSearchIndex", Method: "POST", Path: "/search/refresh", Access: api.Admin,
			Summary: "Crawl all instances of the search index again.",
		}, func(c *api.Call, _, _ *api.None) (api.None, error) {
			if err := s.Refresh(c.Context()); err != nil {
				return api.None{}, api.Errorf(http.StatusConflict, "Cannot start a crawl: %v.", err)
			}
			return api.None{}, nil
		}))
}

// SiteResolver returns a function that looks up this instance's name and the origin of a request.
// Pass that function to Service.Handler.
func SiteResolver(c *catalog.Catalog, originOf func(*http.Request) (string, error)) func(*http.Request) (Site, error) {
	return func(r *http.Request) (Site, error) {
		origin, err := originOf(r)
		if err != nil {
			return Site{}, &httpd.Error{Status: http.StatusBadRequest, Message: "Invalid Host header."}
		}
		settings, err := c.Settings(r.Context())
		return Site{Name: settings.Name, Origin: origin}, err
	}
}

// HasRoom reports whether the search index may grow. It requires a margin of free space above the
// disk's reserve: 2 GiB, or a tenth of the disk if that is less.
//
// Continuous (24/7) broadcasts delete their old replays when only half of that margin is left. The
// index stops growing before then, so it neither displaces replays nor stops recordings.
func HasRoom(d blob.Disk) bool {
	if d.Err != nil { // the free space is unknown
		return true
	}
	return d.Free-d.Reserve >= min(2<<30, d.Total/10)
}
