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
	"shoal/internal/catalog/remarks"
	"shoal/internal/network/httpd"
)

// Patterns are what a Handler is to be mounted at. Inboxes are below some of them: "POST /accounts/{name}/inbox" goes before.
var Patterns = []string{nodeInfoLinks, nodeInfo, webFinger, hostMeta, "/accounts/", "/video-channels/", "/videos/watch/", "/video-playlists/"}

// Facts is what is read of the instance's facts. catalog.Catalog is one.
type Facts interface {
	Video(ctx context.Context, ref string) (catalog.Video, error)
	Videos(ctx context.Context, f catalog.VideoFilter) (videos []catalog.Video, total int, err error)
	Withdrawn(ctx context.Context, uuid string) (bool, error)
	HasDeparted(ctx context.Context, name string) (bool, error)
	Settings(ctx context.Context) (catalog.Settings, error)
	Stats(ctx context.Context) (catalog.Stats, error)
}

// Follows counts who follows whom.
type Follows interface {
	// Count says how many follow an actor of ours, and how many it follows. name is activitypub.InstanceName for the instance.
	Count(ctx context.Context, name string) (followers, following int, err error)
}

// Remarks is what is said of videos. discussion.Discussion is one.
type Remarks interface {
	Count(context.Context) (all, ours int, err error)
	Tallies(ctx context.Context, videos ...string) (map[string]remarks.Tally, error)
	// Comments lists the ids of those on a video of ours.
	Comments(ctx context.Context, video string, start, count int) (ids []string, total int, err error)
	// Object gives one that was made here, on whatever video, as a *Note or a *Tombstone. catalog.ErrNotFound.
	Object(ctx context.Context, video, number string) (activitypub.Object, error)
}

// Options are what a Handler is made of.
type Options struct {
	Remarks   Remarks
	Publisher *publish.Publisher
	Facts     Facts
	Follows   Follows
	// Open says whether strangers may make themselves an account, or ask for one.
	Open    func(context.Context) (bool, error)
	Version string // of the program
}

// Handler answers the requests for an instance's documents. Safe for concurrent use.
type Handler struct {
	Options
	at    activitypub.Addresses
	build activitypub.Builder
}

// New makes a handler.
func New(o Options) *Handler {
	at := o.Publisher.At()
	return &Handler{Options: o, at: at, build: activitypub.Builder{At: at}}
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		if done, err := open(w, r); done {
			return err
		}
		switch r.URL.Path {
		case nodeInfoLinks, nodeInfo, webFinger, hostMeta:
			return fault(h.discover(w, r))
		}
		w.Header().Set("Vary", "Accept")
		place, ok := h.at.Place(h.at.Base() + r.URL.EscapedPath())
		if !ok {
			return errNothing
		}
		if !wantsObject(r.Header) {
			return redirect(w, r, place)
		}
		return fault(h.object(w, r, place))
	}).ServeHTTP(w, r)
}

// Pages gives a handler that answers requests for objects at the addresses of their pages, as PeerTube does, and hands all
// others on: somebody who looks for a video elsewhere pastes the address of its page.
func (h *Handler) Pages(pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind, ref := page(links.TrimTab(r.URL.Path))
		if kind == 0 {
			pages.ServeHTTP(w, r)
			return
		}
		w.Header().Add("Vary", "Accept")
		if r.Method != http.MethodGet && r.Method != http.MethodHead || !wantsObject(r.Header) {
			pages.ServeHTTP(w, r)
			return
		}
		httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
			allowOrigins(w.Header())
			return fault(h.object(w, r, activitypub.Place{Kind: kind, Name: ref}))
		}).ServeHTTP(w, r)
	})
}

// page takes the address of a page about something apart; 0 for any other.
func page(path string) (kind activitypub.Kind, ref string) {
	for prefix, kind := range map[string]activitypub.Kind{
		"/w/": activitypub.VideoPlace, "/w/p/": activitypub.PlaylistPlace, "/c/": activitypub.ChannelPlace, "/a/": activitypub.AccountPlace,
	} {
		if ref, ok := strings.CutPrefix(path, prefix); ok && ref != "" && !strings.Contains(ref, "/") {
			return kind, ref
		}
	}
	return 0, ""
}

// open sets what all answers have, and answers what is no question; then it says true.
func open(w http.ResponseWriter, r *http.Request) (done bool, err error) {
	allowOrigins(w.Header())
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		return false, nil
	case http.MethodOptions:
		head := w.Header()
		head.Set("Allow", methods)
		head.Set("Access-Control-Allow-Methods", methods)
		head.Set("Access-Control-Allow-Headers", "Accept, Signature, Date, Digest")
		head.Set("Access-Control-Max-Age", "86400")
		w.WriteHeader(http.StatusNoContent)
		return true, nil
	}
	w.Header().Set("Allow", methods)
	return true, &httpd.Error{Status: http.StatusMethodNotAllowed, Message: "method not allowed: use GET, HEAD or OPTIONS"}
}

const methods = "GET, HEAD, OPTIONS"

// allowOrigins lets pages of all sites read an answer: it is the same for whoever asks.
func allowOrigins(head http.Header) { head.Set("Access-Control-Allow-Origin", "*") }

var (
	errNothing = &httpd.Error{Status: http.StatusNotFound, Message: "not found"}
	errPage    = &httpd.Error{Status: http.StatusBadRequest, Message: "page must be a positive integer"}
)

// passing are errors that go away by themselves.
var passing = []error{state.ErrUnavailable, state.ErrUnknownOutcome, context.Canceled, context.DeadlineExceeded}

// fault says to whoever asks what an error of the state means.
func fault(err error) error {
	known := (*httpd.Error)(nil)
	switch {
	case err == nil, errors.As(err, &known):
		return err
	case errors.Is(err, catalog.ErrNotFound):
		return errNothing
	case slices.ContainsFunc(passing, func(e error) bool { return errors.Is(err, e) }):
		return &httpd.Error{Status: http.StatusServiceUnavailable, Message: "server temporarily unavailable: try again in a moment", Cause: err}
	}
	return err
}
