package rest

import (
	"cmp"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/offline"
	"shoal/internal/live/audience"
)

// API serves the HTTP API. It is safe for concurrent use.
type API struct {
	Options
	catalog  *catalog.Catalog
	auth     *auth.Auth
	audience *audience.Audience
	log      *slog.Logger
	public   origin // zero to use each request's Host
	now      func() time.Time

	operations []operation
	mux        *http.ServeMux         // all routes except those in lives
	lives      *http.ServeMux         // routes below livesPrefix
	document   func() ([]byte, error) // the OpenAPI document, built on first use

	images    slots
	passwords slots // for hashing video passwords
	newcomers doors
	saying    *pace // limits comments, ratings and reports
	finding   *pace // limits remote lookups
	posing    *pace // limits avatar and banner uploads
	making    *pace // limits the creation of replicated content
}

// livesPrefix is served by a second mux. "/videos/live/{id}" and "/videos/{id}/token" both match
// "/videos/live/token", and a ServeMux rejects overlapping patterns if neither is more specific.
const livesPrefix = "/api/v1/videos/live/"

// MaxBody is the largest body in bytes that an operation accepts, apart from uploads (see
// IsUpload). The HTTP server must allow this size.
const MaxBody = maxText + 2*maxImage + slack

// Prefixes are the paths at which an API must be mounted.
var Prefixes = []string{"/api/v1/", "/lazy-static/"}

// New returns an API. It fails if the public URL is invalid.
func New(o Options) (*API, error) {
	a := &API{
		Options: o, catalog: o.Catalog, auth: o.Auth, audience: o.Audience, log: o.Log,
		now:       time.Now,
		mux:       http.NewServeMux(),
		lives:     http.NewServeMux(),
		images:    newSlots(imageSlots, "The server is busy processing other images. Try again in a moment."),
		passwords: newSlots(passwordSlots, "The server is busy processing other video passwords. Try again in a moment."),
		saying:    newPace(remarksAtOnce, remarkEach), finding: newPace(findsAtOnce, findEach), posing: newPace(facesAtOnce, faceEach), making: newPace(madeAtOnce, madeEach),
	}
	if a.Offline == nil {
		a.Offline = offline.Open(o.Catalog, "", o.Log)
	}
	if a.Isolated == nil {
		a.Isolated = func() bool { return false }
	}
	if o.PublicURL != "" {
		var err error
		if a.public, err = parsePublicURL(o.PublicURL); err != nil {
			return nil, err
		}
	}
	a.operations = a.table()
	for i := range a.operations {
		op := &a.operations[i]
		a.muxOf(op.path).Handle(op.method+" "+op.path, a.handler(op))
	}
	for _, m := range []*http.ServeMux{a.mux, a.lives} {
		m.HandleFunc("/", a.noSuchCall)
	}
	a.document = sync.OnceValues(func() ([]byte, error) { return describe(a.operations, o.Version) })
	return a, nil
}

// table lists all operations.
func (a *API) table() []operation {
	return slices.Concat(
		peertube(a.oauthCalls()...), peertube(a.meCalls()...), peertube(a.subscriptionCalls()...), peertube(a.notificationCalls()...), peertube(a.userCalls()...),
		peertube(a.videoCalls()...), peertube(a.uploadCalls()...), peertube(a.captionCalls()...), peertube(a.liveCalls()...), peertube(a.commentCalls()...),
		peertube(a.channelCalls()...), peertube(a.accountCalls()...), peertube(a.faceCalls()...), peertube(a.playlistCalls()...), peertube(a.instanceCalls()...), peertube(a.followCalls()...), peertube(a.helpCalls()...),
		peertube(a.abuseCalls()...), peertube(a.blockCalls()...), peertube(a.registrationCalls()...), shoal(a.moderationCalls()...),
		peertube(a.searchCalls()...),
		shoal(a.boardCalls()...),
		shoal(a.captureCalls()...),
		shoal(a.nodeCalls()...), shoal(a.pageCalls()...), shoal(a.sessionCalls()...), shoal(a.studioCalls()...), shoal(a.adminCalls()...), shoal(a.clusterCalls()...), shoal(a.federationCalls()...), shoal(a.mirrorCalls()...),
		shoal(a.claimCalls()...),
		shoal(a.eventCalls()...),
		shoal(a.serverCalls()...),
		shoal(a.updateCalls()...),
		shoal(a.podcastCalls()...),
		shoal(a.pluginCalls()...), shoal(a.webhookCalls()...),
		a.pictureCalls(), a.captionFileCalls(), a.faceFileCalls(), a.searchImageCalls(),
	)
}

func (a *API) muxOf(path string) *http.ServeMux {
	if strings.HasPrefix(path, livesPrefix) {
		return a.lives
	}
	return a.mux
}

// ServeHTTP answers a request. Like PeerTube, it ignores a trailing slash, which yt-dlp sends.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if strings.HasSuffix(r.URL.EscapedPath(), "/") && strings.HasPrefix(r.URL.Path, "/api/") {
		r = r.Clone(r.Context())
		r.URL.Path, r.URL.RawPath = strings.TrimSuffix(r.URL.Path, "/"), strings.TrimSuffix(r.URL.RawPath, "/")
	}
	a.muxOf(r.URL.Path).ServeHTTP(w, r)
}

// handler returns the HTTP handler for an operation.
func (a *API) handler(op *operation) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if op.open {
			allowOrigins(w.Header())
		}
		if err := op.serve(a, w, r); err != nil {
			a.fail(w, r, op.id, err)
		}
	}
}

// fail writes an error response, and logs server errors other than 503.
func (a *API) fail(w http.ResponseWriter, r *http.Request, id string, err error) {
	f := toFault(err)
	if f.status >= http.StatusInternalServerError && f.status != http.StatusServiceUnavailable {
		a.log.ErrorContext(r.Context(), "API request failed", "call", id, "status", f.status, "error", cmp.Or(f.cause, err))
	}
	f.write(w)
}

// allowOrigins lets any origin read the response. Cross-origin requests carry no cookies, so they
// get only public data or what their own token allows.
func allowOrigins(h http.Header) {
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Access-Control-Expose-Headers", "Retry-After, Location, Range")
}

// methods lists the HTTP methods that operations use.
var methods = []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete}

// noSuchCall handles requests that match no operation, with 404, 405 or a CORS preflight response.
func (a *API) noSuchCall(w http.ResponseWriter, r *http.Request) {
	var allowed []string
	open := false
	for _, m := range methods {
		probe := r.Clone(r.Context())
		probe.Method = m
		if _, pattern := a.muxOf(r.URL.Path).Handler(probe); pattern != "/" && pattern != "" {
			allowed = append(allowed, m)
			i := slices.IndexFunc(a.operations, func(o operation) bool { return o.method+" "+o.path == pattern })
			open = open || i >= 0 && a.operations[i].open
		}
	}
	switch {
	case len(allowed) == 0:
		a.fail(w, r, "", refuse(http.StatusNotFound, "Unknown API endpoint. See /api/v1/shoal/openapi.json for the available endpoints."))
	case r.Method == http.MethodOptions:
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		if open {
			allowOrigins(w.Header())
			w.Header().Set("Access-Control-Allow-Methods", strings.Join(allowed, ", "))
			w.Header().Set("Access-Control-Allow-Headers", "Authorization, Content-Type, Content-Range, X-Upload-Content-Length, X-Upload-Content-Type, "+headerVideoPassword)
			w.Header().Set("Access-Control-Max-Age", "86400")
		}
		w.WriteHeader(http.StatusNoContent)
	default:
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		a.fail(w, r, "", refuse(http.StatusMethodNotAllowed, "This endpoint only supports %s.", strings.Join(allowed, " and ")))
	}
}
