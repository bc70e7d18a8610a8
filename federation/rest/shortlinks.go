package rest

import (
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/shortlinks"
)

// ShortLinks describes the routes under /api/v1/shoal/videos/{id}/links.
type ShortLinks struct{ Store *shortlinks.Store }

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
func (s ShortLinks) Operations() []api.Operation {
	const path = "/videos/{id}/links"
	all := []api.Operation{
		handle(api.Operation{ID: "listShortLinks", Method: "GET", Path: path, Summary: "List a video's short links."}, s.list),
		handle(api.Operation{ID: "addShortLink", Method: "POST", Path: path, Summary: "Add a short link to a video."}, s.add),
		handle(api.Operation{ID: "deleteShortLink", Method: "DELETE", Path: path + "/{name}", Summary: "Remove a short link."}, s.remove),
	}
	for i := range all {
		all[i].Subject, all[i].Access = api.VideoSubject, api.Owner
	}
	return all
}

func (s ShortLinks) list(c *call, _, _ *None) (shortLinkList, error) {
	links, err := s.Store.List(c.Context(), c.Video.ID)
	reply := shortLinkList{Links: []shortLink{}}
	for _, l := range links {
		reply.Links = append(reply.Links, shortLink{l.Name, shortlinks.Prefix + l.Name, l.Opens(c.Video.Privacy)})
	}
	return reply, err
}

func (s ShortLinks) add(c *call, _ *None, b *newShortLink) (shortLinkList, error) {
	if c.Video.Remote != nil {
		return shortLinkList{}, catalog.ErrElsewhere
	}
	if err := s.Store.Add(c.Context(), &c.Video, shortlinks.Link(*b)); err != nil {
		return shortLinkList{}, err
	}
	return s.list(c, nil, nil)
}

func (s ShortLinks) remove(c *call, _, _ *None) (None, error) {
	return None{}, s.Store.Remove(c.Context(), c.Video.ID, c.Request.PathValue("name"))
}
