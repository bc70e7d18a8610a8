// Package api is the framework of the HTTP API. From typed operations, it derives routing, access
// checks, input validation, error responses and the OpenAPI document.
//
// It declares no routes. Each feature describes its routes as a [Setting], a [SiteSetting], an
// [AdminCall] or a list of [Operation] values, and package federation/rest adds the
// PeerTube-compatible routes.
package api

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
	"shoal/internal/sys/effect/loss"
)

// Options configures a Server.
type Options struct {
	Catalog *catalog.Catalog
	Auth    *auth.Auth
	// Settings and JobStatus are needed for a Setting, and SiteConfig for a SiteSetting.
	Settings   *streamconfig.Store
	JobStatus  func(ctx context.Context, stream media.LiveID, name string) []JobStatus
	SiteConfig *siteconfig.Store
	// CommandSet returns the cluster's active command set. It is needed for Operation.Since.
	CommandSet func() int
	// PublicURL is the instance's URL. If it is "", each request's Host is used.
	PublicURL string
	Version   string
	Errors    ErrorMap
	// NewState, if set, returns the value of Call.State.
	NewState func(*Call) any
	// Audit, if set, runs after a handler has succeeded and before the reply is sent.
	Audit func(*Call) error
	Log   *slog.Logger
}

// Server routes requests to operations. Once all operations have been added, the Server is safe for
// concurrent use.
type Server struct {
	Options
	Now func() time.Time // replaced in tests
	// Images limits the images that are decoded at once.
	Images *Slots
	// Document returns the OpenAPI document, which is built on first use.
	Document func() ([]byte, error)
	// Inventories list what a change can destroy. They must be set before the first request.
	Inventories []loss.Inventory

	publicOrigin Origin // zero to use each request's Host
	operations   []Operation
	resources    map[string]Resource // by the path of the PUT that edits each
	mux          *http.ServeMux      // all routes except those of livesMux
	livesMux     *http.ServeMux      // routes below livesPrefix
}

// New returns a Server without operations. It fails if the public URL is invalid.
func New(o Options) (s *Server, err error) {
	s = &Server{
		Options: o, Now: time.Now, mux: http.NewServeMux(), livesMux: http.NewServeMux(), resources: map[string]Resource{},
		Images: NewSlots(maxImageBodies, "The server is busy processing other images. Try again in a moment."),
	}
	if o.PublicURL != "" {
		if s.publicOrigin, err = parsePublicURL(o.PublicURL); err != nil {
			return nil, err
		}
	}
	s.mux.HandleFunc("/", s.notFound)
	s.livesMux.HandleFunc("/", s.notFound)
	s.Document = sync.OnceValues(func() ([]byte, error) { return OpenAPIDocument(s.Operations(), o.Version) })
	return s, nil
}

// Add registers operations. Unlike Mount, it adds no prefix to their paths.
func (s *Server) Add(ops ...Operation) {
	for _, op := range ops {
		s.operations = append(s.operations, op)
		if op.Method == http.MethodPut {
			s.resources[op.Path] = op.Resource
		}
		s.muxOf(op.Path).Handle(op.Method+" "+op.Path, s.handler(&op))
	}
}

// Routes is the API of a feature, such as a Setting. Its paths are relative to /api/v1/shoal.
type Routes interface{ Operations() []Operation }

// Mount adds the routes of features. Different features may use the same names for their request
// and reply types, because the schemas of those types are inlined in the OpenAPI document.
func (s *Server) Mount(features ...Routes) {
	for _, f := range features {
		for _, op := range Native(f.Operations()...) {
			op.Inline = true
			s.Add(op)
		}
	}
}

// Operations returns the operations that were added, in order, each with its Resource.
func (s *Server) Operations() []Operation {
	all := slices.Clone(s.operations)
	for i := range all {
		all[i].Resource = s.resourceOf(&all[i])
	}
	return all
}

// livesPrefix is the path prefix of the live stream routes, which need a ServeMux of their own. The
// patterns "/videos/live/{id}" and "/videos/{id}/token" both match "/videos/live/token", and a
// ServeMux rejects overlapping patterns if neither is more specific.
const livesPrefix = "/api/v1/videos/live/"

func (s *Server) muxOf(path string) *http.ServeMux {
	if strings.HasPrefix(path, livesPrefix) {
		return s.livesMux
	}
	return s.mux
}

// Pattern returns the method and path of the operation that matches r, or "/" if there is none.
func (s *Server) Pattern(r *http.Request) string {
	_, pattern := s.muxOf(r.URL.Path).Handler(r)
	return pattern
}

// ServeHTTP answers a request. Like PeerTube, it ignores a trailing slash, which yt-dlp sends.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if strings.HasSuffix(r.URL.EscapedPath(), "/") && strings.HasPrefix(r.URL.Path, "/api/") {
		r = r.Clone(r.Context())
		r.URL.Path, r.URL.RawPath = strings.TrimSuffix(r.URL.Path, "/"), strings.TrimSuffix(r.URL.RawPath, "/")
	}
	s.muxOf(r.URL.Path).ServeHTTP(w, r)
}

// handler returns the HTTP handler for an operation.
func (s *Server) handler(op *Operation) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if op.CORS {
			allowOrigins(w.Header())
		}
		if err := s.serve(op, w, r, nil); err != nil {
			s.writeError(w, r, op.ID, err)
		}
	}
}

// writeError writes an error response and logs server errors. It logs a 503 only if a change has an
// unknown outcome. Other 503 errors are routine, or are logged where they arise.
func (s *Server) writeError(w http.ResponseWriter, r *http.Request, operationID string, err error) {
	apiErr := s.Errors.Convert(err)
	switch {
	case apiErr.Status < http.StatusInternalServerError:
	case apiErr.Status != http.StatusServiceUnavailable:
		s.Log.ErrorContext(r.Context(), "API request failed",
			"call", operationID, "status", apiErr.Status, "error", cmp.Or(apiErr.Cause, err))
	case apiErr.Code == CodeUnknownOutcome && r.Context().Err() == nil:
		s.Log.WarnContext(r.Context(), "change was not confirmed", "call", operationID, "error", err)
	}
	apiErr.write(w)
}

// allowOrigins lets any origin read the response. Cross-origin requests carry no cookies, so they
// get only public data or what their own token allows.
func allowOrigins(h http.Header) {
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Access-Control-Expose-Headers", "Retry-After, Location, Range")
}

// httpMethods lists the HTTP methods that operations use.
var httpMethods = []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete}

// methodsOfPath returns the methods with which a request's path matches an operation, and whether any
// of those operations allows cross-origin requests.
func (s *Server) methodsOfPath(r *http.Request) (methods []string, cors bool) {
	for _, m := range httpMethods {
		probe := r.Clone(r.Context())
		probe.Method = m
		pattern := s.Pattern(probe)
		if pattern == "/" || pattern == "" {
			continue
		}
		methods = append(methods, m)
		i := slices.IndexFunc(s.operations, func(o Operation) bool { return o.Method+" "+o.Path == pattern })
		if i >= 0 && s.operations[i].CORS {
			cors = true
		}
	}
	return methods, cors
}

// notFound handles requests that match no operation, with 404, 405 or a CORS preflight response.
func (s *Server) notFound(w http.ResponseWriter, r *http.Request) {
	allowed, cors := s.methodsOfPath(r)
	switch {
	case len(allowed) == 0:
		s.writeError(w, r, "", Errorf(http.StatusNotFound,
			"Unknown API endpoint. See /api/v1/shoal/openapi.json for the available endpoints."))
	case r.Method == http.MethodOptions:
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		if cors {
			allowOrigins(w.Header())
			w.Header().Set("Access-Control-Allow-Methods", strings.Join(allowed, ", "))
			w.Header().Set("Access-Control-Allow-Headers",
				"Authorization, Content-Type, Content-Range, X-Upload-Content-Length, X-Upload-Content-Type, "+HeaderVideoPassword)
			w.Header().Set("Access-Control-Max-Age", "86400")
		}
		w.WriteHeader(http.StatusNoContent)
	default:
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		s.writeError(w, r, "", Errorf(http.StatusMethodNotAllowed, "This endpoint only supports %s.", strings.Join(allowed, " and ")))
	}
}
