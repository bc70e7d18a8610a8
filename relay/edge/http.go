package edge

import (
	"cmp"
	"net/http"
	"path"
	"strings"
	"time"

	"shoal/internal/live/m3u8"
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
	fileNotFound = &httpd.Error{
		Status:  http.StatusNotFound,
		Message: "file not found on this mirror: play the video from its origin instance",
		MaxAge:  time.Second,
	}
	badMethod   = &httpd.Error{Status: http.StatusMethodNotAllowed, Message: "method not allowed: use GET, HEAD or OPTIONS"}
	unavailable = &httpd.Error{
		Status:  http.StatusServiceUnavailable,
		Message: "mirror temporarily unavailable: play the video from its origin instance",
	}
)

// acceptRead sets the CORS headers and reports whether r is a GET or HEAD. For any other method, it
// writes the response itself.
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
	switch f := e.serve(w, r); {
	case f == nil:
		e.metrics.requests[served].Inc()
	case r.Context().Err() != nil: // the client has disconnected
	case f == errNotFound:
		e.metrics.requests[missing].Inc()
		httpd.WriteError(w, fileNotFound)
	default:
		e.metrics.requests[refused].Inc()
		w.Header().Set("Retry-After", "5")
		httpd.WriteError(w, unavailable)
	}
}

// serve sends a file. On failure, it writes nothing and returns the reason.
func (e *Edge) serve(w http.ResponseWriter, r *http.Request) *failure {
	uuid, name, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, Prefix), "/")
	if !fileNamePattern.MatchString(name) {
		return errNotFound
	}
	// PeerTube's players add m3u8.MirrorSuffix to file names. The playlists that this mirror
	// fetches list the names without that suffix, so remove it.
	name = m3u8.TrimMirrorSuffix(name)
	// A filler is a placeholder segment for a break. The playlists that this mirror fetches never
	// list fillers, so fail at once instead of waiting for the file to be listed.
	if d, ok := m3u8.ParseDerivedName(name); ok && d.Filler > 0 {
		return errNotFound
	}
	v, f := e.video(uuid)
	if f != nil {
		return f
	}
	firstBlock, f := e.get(r.Context(), v, block{Name: name})
	if f != nil {
		return f
	}
	// These headers stop a browser from interpreting remote content as anything other than media.
	h := w.Header()
	h.Set("Content-Type", cmp.Or(mediaTypes[path.Ext(name)], playlistType))
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", sandboxPolicy)
	h.Set("Cache-Control", "no-cache")
	if isMedia(name) {
		h.Set("Cache-Control", "public, max-age=12")
	}
	out := &transfer{
		ResponseWriter: w, current: firstBlock, blockSize: v.blockSize(),
		countSent: func(n int) { e.metrics.sent.Add(float64(n)) },
		nextBlock: func(b block) (*entry, *failure) {
			// Look the video up again for each block, so that a long download stops if the video is no
			// longer mirrored or a new broadcast has replaced it.
			current, f := e.video(uuid)
			if f != nil || current.Video != v.Video {
				return nil, cmp.Or(f, errReplaced)
			}
			return e.get(r.Context(), current, b)
		},
	}
	return out.serve(r, firstBlock.Version.Size)
}
