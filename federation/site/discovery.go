package site

import (
	"net/http"
	"strings"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/network/httpd"
)

// Where others begin.
const (
	nodeInfoLinks = "/.well-known/nodeinfo"
	nodeInfo      = "/nodeinfo/2.0.json"
	webFinger     = "/.well-known/webfinger"
	hostMeta      = "/.well-known/host-meta"
)

// software is what the program is called in the statistics of the fediverse.
const software = "shoal"

// discover answers with one of the documents that say where things are.
func (h *Handler) discover(w http.ResponseWriter, r *http.Request) error {
	switch r.URL.Path {
	case nodeInfoLinks:
		return send(w, r, activitypub.MediaJRD, forMinutes, h.build.NodeInfoLinks())
	case hostMeta:
		return sendText(w, r, activitypub.MediaXRD, forMinutes, h.build.HostMeta())
	case webFinger:
		return h.finger(w, r)
	}
	return h.nodeInfo(w, r)
}

// nodeInfo says what runs here. Who was active when is not known: nobody is followed about.
func (h *Handler) nodeInfo(w http.ResponseWriter, r *http.Request) error {
	settings, err := h.Facts.Settings(r.Context())
	if err != nil {
		return err
	}
	stats, err := h.Facts.Stats(r.Context())
	if err != nil {
		return err
	}
	n := activitypub.NewNodeInfo(software, h.Version, settings.Name, settings.Short)
	if n.OpenRegistrations, err = h.Open(r.Context()); err != nil {
		return err
	}
	_, comments, err := h.Remarks.Count(r.Context())
	if err != nil {
		return err
	}
	n.Usage.Users.Total, n.Usage.LocalPosts, n.Usage.LocalComments = int64(stats.Users), int64(stats.Videos), int64(comments)
	return send(w, r, activitypub.MediaNodeInfo, forMinutes, n)
}

// finger says who a name is, or an actor's URL.
func (h *Handler) finger(w http.ResponseWriter, r *http.Request) error {
	resource := r.URL.Query().Get("resource")
	if resource == "" {
		return &httpd.Error{Status: http.StatusBadRequest, Message: "missing or invalid resource parameter: use ?resource=acct:name@" + h.at.Host()}
	}
	a, err := h.whom(r, resource)
	if err != nil {
		return err
	}
	page := ""
	switch {
	case a.Type == activitypub.TypeGroup:
		page = h.at.Base() + "/c/" + a.PreferredUsername
	case a.Type == activitypub.TypePerson:
		page = h.at.Base() + "/a/" + a.PreferredUsername
	}
	return send(w, r, activitypub.MediaJRD, forMinutes, h.build.WebFinger(a.PreferredUsername, a.ID, page))
}

// whom finds the actor that WebFinger asks for.
func (h *Handler) whom(r *http.Request, resource string) (*activitypub.Actor, error) {
	if place, ok := h.at.Place(resource); ok && len(place.Below) == 0 {
		switch place.Kind {
		case activitypub.AccountPlace:
			return h.Publisher.Account(r.Context(), place.Name)
		case activitypub.ChannelPlace:
			return h.Publisher.Channel(r.Context(), place.Name)
		}
		return nil, catalog.ErrNotFound
	}
	name, host, ok := activitypub.ParseHandle(resource)
	if !ok || !h.isUs(host) {
		return nil, catalog.ErrNotFound
	}
	return h.Publisher.Actor(r.Context(), name)
}

// isUs says whether a host is ours, with or without the port: people leave it out, and PeerTube may add one that goes without
// saying.
func (h *Handler) isUs(host string) bool {
	usual := ":80"
	if strings.HasPrefix(h.at.Base(), "https:") {
		usual = ":443"
	}
	ours := strings.TrimSuffix(h.at.Host(), usual)
	if host = strings.TrimSuffix(host, usual); host == ours {
		return true
	}
	bare, _, _ := strings.Cut(ours, ":")
	return host == bare
}
