package crew

import (
	"net/http"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/siteconfig"
)

// Routes implements api.Routes.
type Routes struct {
	Catalog *catalog.Catalog
	Auth    *auth.Auth
	Store   *siteconfig.Store
}

// Operations implements api.Routes. Tokens are sent in the body, which proxies do not log.
func (r Routes) Operations() []api.Operation {
	op := func(id, method, path string, access api.Access, summary string) api.Operation {
		return api.Operation{
			ID:       id,
			Method:   method,
			Path:     "/video-channels/{id}/crew-links" + path,
			Subject:  api.ChannelSubject,
			Access:   access,
			SkipAuth: access == api.Anyone,
			Summary:  summary,
		}
	}
	return []api.Operation{
		api.Handle(op("listCrewLinks", "GET", "", api.User, "List your channel's unused invitation links."), r.list),
		api.Handle(op("createCrewLink", "POST", "", api.User,
			"Create a link with which one person can join your channel's crew within 7 days."), r.create),
		api.Handle(op("deleteCrewLink", "DELETE", "/{link}", api.User, "Withdraw an invitation link."), r.withdraw),
		api.Handle(op("checkCrewLink", "POST", "/check", api.Anyone, "Describe an invitation without using it."), r.check),
		api.Handle(op("acceptCrewLink", "POST", "/accept", api.User, "Join a crew with an invitation link."), r.accept),
		api.Handle(op("registerWithCrewLink", "POST", "/register", api.Anyone,
			"Create an account and join a crew with an invitation link."), r.register),
	}
}

var errNotOwner = api.Errorf(http.StatusForbidden, "Only the channel's owner can manage its invitation links.")

type crewLinkList struct {
	Links []link `json:"links" doc:"Oldest first."`
}

type crewToken struct {
	Token string `json:"token" rule:"required,max=64" doc:"The link is /invitation#CHANNEL/TOKEN."`
}

func (r Routes) list(c *api.Call, _, _ *api.None) (crewLinkList, error) {
	if !auth.CanPublish(c.Caller(), &c.Channel) {
		return crewLinkList{}, errNotOwner
	}
	all, err := linksOf(r.Store, c).list(c.Context())
	return crewLinkList{api.EmptyIfNil(all)}, err
}

func (r Routes) create(c *api.Call, _, _ *api.None) (crewToken, error) {
	if !auth.CanPublish(c.Caller(), &c.Channel) {
		return crewToken{}, errNotOwner
	}
	token, err := linksOf(r.Store, c).create(c.Context())
	return crewToken{token}, err
}

func (r Routes) withdraw(c *api.Call, _, _ *api.None) (api.None, error) {
	if !auth.CanPublish(c.Caller(), &c.Channel) {
		return api.None{}, errNotOwner
	}
	return api.None{}, linksOf(r.Store, c).remove(c.Context(), c.Request.PathValue("link"))
}
