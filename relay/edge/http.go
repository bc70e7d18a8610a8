package edge

import (
	"context"
	"errors"
	"io"
	"net/http"
	"path"
	"strings"
	"time"

	"shoal/internal/network/httpd"
)

// Prefix is the path of mirrored files, the same as on PeerTube. The video's UUID and a file name
// follow it.
const Prefix = "/static/redundancy/hls/"

const (
	methods       = "GET, HEAD, OPTIONS"
	sandboxPolicy = "default-src 'none'; sandbox"
)

func allowCrossOrigin(set func(name, value string)) {
	set("Access-Control-Allow-Origin", "*")
	set("Access-Control-Expose-Headers", "Content-Length, Content-Range, Date")
	set("Timing-Allow-Origin", "*")
}

// Error responses.
var (
	noFile    = &httpd.Error{Status: http.StatusNotFound, Message: "file not found on this mirror: play the video from its origin instance", MaxAge: time.Second}
	badMethod = &httpd.Error{Status: http.StatusMethodNotAllowed, Message: "method not allowed: use GET, HEAD or OPTIONS"}
	notNow    = &httpd.Error{Status: http.StatusServiceUnavailable, Message: "mirror temporarily unavailable: play the video from its origin instance"}
)

// acceptRead sets the CORS headers and reports whether r is a GET or HEAD. It answers other requests.
func acceptRead(w http.ResponseWriter, r *http.Request) bool {
	h := w.Header()
	allowCrossOrigin(h.Set)
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		return true
	case http.MethodOptions:
		h.Set("Access-Control-Allow-Methods", methods)
		h.Set("Access-Control-Allow-Headers", "Range")
		h.Set("Access-Control-Max-Age", "86400")
		h.Set("Allow", methods)
		w.WriteHeader(http.StatusNoContent)
	default:
		h.Set("Allow", methods)
		httpd.WriteError(w, badMethod)
	}
	return false
}

// ServeHTTP answers requests under Prefix.
func (e *Edge) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !acceptRead(w, r) {
		return
	}
	switch err := e.serve(&counted{w, e.metrics.sent}, r); {
	case err == nil:
		e.metrics.requests[served].Inc()
	case r.Context().Err() != nil: // the client has disconnected
	case errors.Is(err, errMissing):
		e.metrics.requests[missing].Inc()
		httpd.WriteError(w, noFile)
	default:
		e.metrics.requests[refused].Inc()
		w.Header().Set("Retry-After", "5")
		httpd.WriteError(w, notNow)
	}
}

// serve sends a file, or writes nothing and returns an error.
func (e *Edge) serve(w http.ResponseWriter, r *http.Request) error {
	uuid, name, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, Prefix), "/")
	if !plain.MatchString(name) {
		return errMissing
	}
	v, err := e.video(uuid)
	if err != nil {
		return err
	}
	h := w.Header()
	kind := kinds[path.Ext(name)]
	if kind == "" { // a playlist, or not found
		ctx, cancel := context.WithTimeout(r.Context(), patience)
		defer cancel()
		text, err := e.text(ctx, v, name)
		if err != nil {
			return err
		}
		guard(h, "application/vnd.apple.mpegurl")
		h.Set("Cache-Control", "no-cache")
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(text))
		return nil
	}
	file, err := e.open(r.Context(), v, name)
	if err != nil {
		return err
	}
	defer file.close()
	guard(h, kind)
	h.Set("Cache-Control", "public, max-age=12")
	http.ServeContent(w, r, "", time.Time{}, file)
	if file.err != nil {
		panic(http.ErrAbortHandler) // the only way to signal a truncated response
	}
	return nil
}

// guard sets the content type and the headers that stop a browser from interpreting remote content
// as anything else.
func guard(h http.Header, kind string) {
	h.Set("Content-Type", kind)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", sandboxPolicy)
}

var _ io.ReadSeeker = (*reader)(nil)
