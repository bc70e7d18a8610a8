package site

import (
	"net/http"
	"strings"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/network/httpd"
)

// Discovery paths.
const (
	nodeInfoLinksPath = "/.well-known/nodeinfo"
	nodeInfoPath      = "/nodeinfo/2.0.json"
	webFingerPath     = "/.well-known/webfinger"
	hostMetaPath      = "/.well-known/host-meta"
)

// software is the program's name in NodeInfo.
const software = "shoal"

// serveDiscovery serves the NodeInfo, host-meta and WebFinger documents.
func (h *Handler) serveDiscovery(w http.ResponseWriter, r *http.Request) error {
	switch r.URL.Path {
	case nodeInfoLinksPath:
		return send(w, r, activitypub.MediaJRD, cacheTenMinutes, h.build.NodeInfoLinks())
	case hostMetaPath:
		return sendText(w, r, activitypub.MediaXRD, cacheTenMinutes, h.build.HostMeta())
	case webFingerPath:
		return h.serveWebFinger(w, r)
	}
	return h.serveNodeInfo(w, r)
}

// serveNodeInfo serves NodeInfo. It has no active user counts, because user activity is not
// tracked.
func (h *Handler) serveNodeInfo(w http.ResponseWriter, r *http.Request) error {
	settings, err := h.Facts.Settings(r.Context())
	if err != nil {
		return err
	}
	stats, err := h.Facts.Stats(r.Context())
	if err != nil {
		return err
	}
	info := activitypub.NewNodeInfo(software, h.Version, settings.Name, settings.Short)
	if info.OpenRegistrations, err = h.Open(r.Context()); err != nil {
		return err
	}
	_, comments, err := h.Remarks.Count(r.Context())
	if err != nil {
		return err
	}
	info.Usage.Users.Total, info.Usage.LocalPosts, info.Usage.LocalComments = int64(stats.Users), int64(stats.Videos), int64(comments)
	return send(w, r, activitypub.MediaNodeInfo, cacheTenMinutes, info)
}

// serveWebFinger serves WebFinger for a handle or an actor's URL.
func (h *Handler) serveWebFinger(w http.ResponseWriter, r *http.Request) error {
	resource := r.URL.Query().Get("resource")
	if resource == "" {
		return &httpd.Error{
			Status:  http.StatusBadRequest,
			Message: "missing or invalid resource parameter: use ?resource=acct:name@" + h.addrs.Host(),
		}
	}
	a, err := h.actorFor(r, resource)
	if err != nil {
		return err
	}
	page := ""
	switch {
	case a.Type == activitypub.TypeGroup:
		page = h.addrs.Base() + "/c/" + a.PreferredUsername
	case a.Type == activitypub.TypePerson:
		page = h.addrs.Base() + "/a/" + a.PreferredUsername
	}
	return send(w, r, activitypub.MediaJRD, cacheTenMinutes, h.build.WebFinger(a.PreferredUsername, a.ID, page))
}

// actorFor returns the actor for a WebFinger resource.
func (h *Handler) actorFor(r *http.Request, resource string) (*activitypub.Actor, error) {
	if place, ok := h.addrs.Place(resource); ok && len(place.Below) == 0 {
		switch place.Kind {
		case activitypub.AccountPlace:
			return h.Publisher.Account(r.Context(), place.Name)
		case activitypub.ChannelPlace:
			return h.Publisher.Channel(r.Context(), place.Name)
		}
		return nil, catalog.ErrNotFound
	}
	name, host, ok := activitypub.ParseHandle(resource)
	if !ok || !h.isLocalHost(host) {
		return nil, catalog.ErrNotFound
	}
	return h.Publisher.Actor(r.Context(), name)
}

// isLocalHost reports whether host is this instance's host name, with or without the port. Users
// omit the port, and PeerTube may add the default port.
func (h *Handler) isLocalHost(host string) bool {
	defaultPort := ":80"
	if strings.HasPrefix(h.addrs.Base(), "https:") {
		defaultPort = ":443"
	}
	local := strings.TrimSuffix(h.addrs.Host(), defaultPort)
	if host = strings.TrimSuffix(host, defaultPort); host == local {
		return true
	}
	hostname, _, _ := strings.Cut(local, ":")
	return host == hostname
}
