package shortlinks

import (
	"net/http"
	"net/url"
	"strings"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/network/httpd"
)

// Pattern is the route of short links.
const Pattern = "GET " + Prefix + "{name...}"

// Routes describes the routes under /api/v1/shoal/videos/{id}/links.
type Routes struct{ Store *Store }

type newShortLink struct {
	Name       string `json:"name" rule:"line,max=200" doc:"Empty for a random name, which cannot be guessed."`
	AnyPrivacy bool   `json:"anyPrivacy" doc:"Let the name lead to the video even while it is not public."`
}

type shortLink struct {
	Name   string `json:"name"`
	Path   string `json:"path"`
	Active bool   `json:"active" doc:"False while the video's privacy disables the link."`
}

type shortLinkList struct {
	Links []shortLink `json:"links" doc:"Newest first."`
}

// Operations implements api.Routes.
func (routes Routes) Operations() []api.Operation {
	const path = "/videos/{id}/links"
	all := []api.Operation{
		api.Handle(api.Operation{ID: "listShortLinks", Method: "GET", Path: path, Summary: "List a video's short links."}, routes.list),
		api.Handle(api.Operation{ID: "addShortLink", Method: "POST", Path: path, Summary: "Add a short link to a video."}, routes.add),
		api.Handle(api.Operation{
			ID:      "deleteShortLink",
			Method:  "DELETE",
			Path:    path + "/{name}",
			Summary: "Remove a short link.",
		}, routes.remove),
	}
	for i := range all {
		all[i].Subject, all[i].Access = api.VideoSubject, api.Owner
	}
	return all
}

func (routes Routes) list(c *api.Call, _, _ *api.None) (shortLinkList, error) {
	links, err := routes.Store.List(c.Context(), c.Video.ID)
	reply := shortLinkList{Links: []shortLink{}}
	for _, l := range links {
		reply.Links = append(reply.Links, shortLink{l.Name, Prefix + l.Name, l.Opens(c.Video.Privacy)})
	}
	return reply, err
}

func (routes Routes) add(c *api.Call, _ *api.None, b *newShortLink) (shortLinkList, error) {
	if c.Video.Remote != nil {
		return shortLinkList{}, catalog.ErrRemote
	}
	if err := routes.Store.Add(c.Context(), &c.Video, Link(*b)); err != nil {
		return shortLinkList{}, err
	}
	return routes.list(c, nil, nil)
}

func (routes Routes) remove(c *api.Call, _, _ *api.None) (api.None, error) {
	return api.None{}, routes.Store.Remove(c.Context(), c.Video.ID, c.Request.PathValue("name"))
}

// Handler returns the handler of Pattern. A browser gets the video's page from pages at once, and
// other clients are redirected to it. Requests for unknown names are passed to pages unchanged.
func (s *Store) Handler(pages http.Handler) http.Handler {
	return httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		// A link at the end of a sentence is often copied together with the punctuation.
		d, err := s.resolve(r.Context(), strings.TrimRight(r.PathValue("name"), "/.,!)"))
		if err != nil {
			return err
		}
		if d.uuid == "" {
			pages.ServeHTTP(w, r)
			return nil
		}
		// The URL's fragment may hold a video's access key. Browsers carry it over to the target.
		target := url.URL{Path: "/w/" + d.uuid, RawQuery: catalog.JoinedQuery(r.URL, d.start)}
		if isNavigation(r) && d.start == 0 { // the player reads its start from the browser's URL
			forwarded := *r
			forwarded.URL = &target
			pages.ServeHTTP(w, &forwarded)
			return nil
		}
		w.Header().Set("Cache-Control", "no-store")
		http.Redirect(w, r, target.String(), http.StatusFound)
		return nil
	})
}

// isNavigation reports whether a browser is opening a page. Accept does not show that, because
// programs that need the video's URL, such as yt-dlp, also ask for HTML. Browsers send
// Sec-Fetch-Dest only to secure origins.
func isNavigation(r *http.Request) bool {
	return r.Header.Get("Sec-Fetch-Dest") == "document" || r.Header.Get("Upgrade-Insecure-Requests") == "1"
}
