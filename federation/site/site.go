package site

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/links"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
	"shoal/internal/network/httpd"
)

// Patterns are the ServeMux patterns for a Handler. Inbox patterns such as "POST
// /accounts/{name}/inbox" overlap them and take precedence.
var Patterns = []string{
	nodeInfoLinksPath, nodeInfoPath, webFingerPath, hostMetaPath,
	"/accounts/", "/video-channels/", "/videos/watch/", "/video-playlists/",
}

// Catalog is the read-only catalog interface that a Handler uses. catalog.Catalog implements it.
type Catalog interface {
	Video(ctx context.Context, ref string) (catalog.Video, error)
	Videos(ctx context.Context, f catalog.VideoFilter) (videos []catalog.Video, total int, err error)
	// Withdrawn reports whether a video that was once public has been deleted or is no longer
	// public.
	Withdrawn(ctx context.Context, uuid string) (bool, error)
	// HasDeparted reports whether the name belongs to a deleted account or channel.
	HasDeparted(ctx context.Context, name string) (bool, error)
	Settings(ctx context.Context) (catalog.Settings, error)
	Stats(ctx context.Context) (catalog.Stats, error)
}

// Follows counts follow relationships.
type Follows interface {
	// Count returns a local actor's numbers of followers and follows. For the instance itself, the
	// name is activitypub.InstanceName.
	Count(ctx context.Context, name string) (followers, following int, err error)
}

// Comments provides comments and ratings. discussion.Discussion implements it.
type Comments interface {
	// Count returns the number of all comments and the number of local comments.
	Count(context.Context) (all, local int, err error)
	// Tallies returns the rating and comment counts of the given videos.
	Tallies(ctx context.Context, videos ...string) (map[string]comments.Tally, error)
	// Comments returns a page of the comment IDs of a local video.
	Comments(ctx context.Context, video string, start, count int) (ids []string, total int, err error)
	// Object returns a local comment on any video as a *Note or *Tombstone, or catalog.ErrNotFound.
	Object(ctx context.Context, video, number string) (activitypub.Object, error)
}

// Options configures a Handler.
type Options struct {
	Remarks   Comments // comments and ratings
	Publisher *publish.Publisher
	Facts     Catalog // the catalog
	Follows   Follows
	// Open reports whether visitors may register or request an account.
	Open    func(context.Context) (bool, error)
	Version string // Shoal's version
}

// Handler serves an instance's discovery and ActivityPub documents. It is safe for concurrent use.
type Handler struct {
	Options
	addrs activitypub.Addresses
	build activitypub.Builder
}

// New returns a Handler.
func New(o Options) *Handler {
	addrs := o.Publisher.At()
	return &Handler{Options: o, addrs: addrs, build: activitypub.Builder{At: addrs}}
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		if done, err := handleCORS(w, r); done {
			return err
		}
		switch r.URL.Path {
		case nodeInfoLinksPath, nodeInfoPath, webFingerPath, hostMetaPath:
			return httpError(h.serveDiscovery(w, r))
		}
		w.Header().Set("Vary", "Accept")
		// Place parses the URL into the kind and name of an actor, video or playlist.
		place, ok := h.addrs.Place(h.addrs.Base() + r.URL.EscapedPath())
		if !ok {
			return errNotFound
		}
		if !wantsObject(r.Header) {
			return redirect(w, r, place)
		}
		return httpError(h.serveObject(w, r, place))
	}).ServeHTTP(w, r)
}

// Pages wraps the handler of the web pages so that an ActivityPub request for a page's URL gets the
// object, as in PeerTube. Users paste page URLs to find a video from another instance.
func (h *Handler) Pages(pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind, ref := parsePagePath(links.TrimTab(r.URL.Path))
		if kind == 0 { // the page has no ActivityPub object
			pages.ServeHTTP(w, r)
			return
		}
		w.Header().Add("Vary", "Accept")
		isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
		if !isRead || !wantsObject(r.Header) {
			pages.ServeHTTP(w, r)
			return
		}
		httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
			allowOrigins(w.Header())
			return httpError(h.serveObject(w, r, activitypub.Place{Kind: kind, Name: ref}))
		}).ServeHTTP(w, r)
	})
}

// parsePagePath parses the path of a video, playlist, channel or account page. The returned kind is
// 0 for other paths.
func parsePagePath(path string) (kind activitypub.Kind, ref string) {
	for prefix, kind := range map[string]activitypub.Kind{
		"/w/": activitypub.VideoPlace, "/w/p/": activitypub.PlaylistPlace, "/c/": activitypub.ChannelPlace, "/a/": activitypub.AccountPlace,
	} {
		if ref, ok := strings.CutPrefix(path, prefix); ok && ref != "" && !strings.Contains(ref, "/") {
			return kind, ref
		}
	}
	return 0, ""
}

// handleCORS sets the CORS header and handles methods other than GET and HEAD. It returns true if
// it has handled the request.
func handleCORS(w http.ResponseWriter, r *http.Request) (done bool, err error) {
	allowOrigins(w.Header())
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		return false, nil
	case http.MethodOptions:
		header := w.Header()
		header.Set("Allow", allowedMethods)
		header.Set("Access-Control-Allow-Methods", allowedMethods)
		header.Set("Access-Control-Allow-Headers", "Accept, Signature, Date, Digest")
		header.Set("Access-Control-Max-Age", "86400")
		w.WriteHeader(http.StatusNoContent)
		return true, nil
	}
	w.Header().Set("Allow", allowedMethods)
	return true, &httpd.Error{Status: http.StatusMethodNotAllowed, Message: "method not allowed: use GET, HEAD or OPTIONS"}
}

const allowedMethods = "GET, HEAD, OPTIONS"

// allowOrigins lets any origin read the response, which is the same for all clients.
func allowOrigins(header http.Header) { header.Set("Access-Control-Allow-Origin", "*") }

var (
	errNotFound = &httpd.Error{Status: http.StatusNotFound, Message: "not found"}
	errPage     = &httpd.Error{Status: http.StatusBadRequest, Message: "page must be a positive integer"}
)

// temporaryErrors lists the errors after which a retry may succeed.
var temporaryErrors = []error{state.ErrUnavailable, state.ErrUnknownOutcome, context.Canceled, context.DeadlineExceeded}

// httpError maps an error from the replicated state to an HTTP error.
func httpError(err error) error {
	httpErr := (*httpd.Error)(nil)
	switch {
	case err == nil, errors.As(err, &httpErr):
		return err
	case errors.Is(err, catalog.ErrNotFound):
		return errNotFound
	case slices.ContainsFunc(temporaryErrors, func(e error) bool { return errors.Is(err, e) }):
		return &httpd.Error{
			Status:  http.StatusServiceUnavailable,
			Message: "server temporarily unavailable: try again in a moment",
			Cause:   err,
		}
	}
	return err
}
