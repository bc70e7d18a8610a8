package cdn

import (
	"crypto/rand"
	"io"
	"net/http"
	"strings"

	"shoal/internal/network/cachecontrol"
	"shoal/internal/network/httpd"
)

// checkPath answers 204, so that the admin page can test that requests pass through the proxy.
const checkPath = Prefix + "check"

// cacheChecks holds the test files with which the admin page finds out whether the proxy caches each
// kind of file. Their content is random, so only a cache returns it twice.
var cacheChecks = map[string]string{
	checkPath + ".m3u8": "application/vnd.apple.mpegurl", checkPath + ".mp4": "video/mp4", checkPath + ".ts": "video/mp2t",
}

// Cache-Control values for the proxy.
const (
	cacheMedia    = cachecontrol.OneMinute
	cachePlaylist = "public, max-age=1"
	cacheCheck    = "public, max-age=10" // ui/admin/cdn.ts expects this
	cacheNever    = "private, no-store"
)

// OriginHandler returns the handler for Prefix, which is the proxy's origin server. The hls handler
// serves the HLS files under hlsPrefix. The isPublic function reports whether a video can be
// watched without a token.
func (c *CDN) OriginHandler(hls http.Handler, hlsPrefix string, isPublic func(uuid string) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Cache-Control", cacheNever)
		file := strings.TrimPrefix(r.URL.Path, Prefix)
		uuid, _, _ := strings.Cut(file, "/")
		switch s, _ := c.setting(r.Context()); {
		case s == nil:
			http.Error(w, "no CDN is set under Admin > Reach people at home", http.StatusNotFound)
		case r.URL.Path == checkPath:
			w.WriteHeader(http.StatusNoContent)
		case cacheChecks[r.URL.Path] != "":
			w.Header().Set("Content-Type", cacheChecks[r.URL.Path])
			w.Header().Set("Cache-Control", cacheCheck)
			_, _ = io.WriteString(w, rand.Text())
		case !isPublic(uuid):
			http.Error(w, "no public video has this UUID", http.StatusNotFound)
		default:
			// Remove any token, so that the HLS handler also refuses a video that has just become
			// private. Set "resume", because the proxy is not a new viewer and must be served even
			// if the node has reached its viewer limit.
			query := r.URL.Query()
			query.Del("videoFileToken")
			query.Set("resume", "1")
			// Leave captions out of the playlists, because the proxy cannot fetch their files,
			// which are outside Prefix.
			query.Set("captions", "no")
			inner := r.Clone(r.Context())
			inner.URL.Path, inner.URL.RawPath, inner.URL.RawQuery = hlsPrefix+file, "", query.Encode()
			inner.RequestURI = inner.URL.RequestURI()
			hls.ServeHTTP(&cacheLimiter{ResponseWriter: w}, inner)
		}
	})
}

// cacheLimiter is a ResponseWriter that replaces a response's Cache-Control header with one of the
// values for the proxy.
type cacheLimiter struct {
	http.ResponseWriter
	wroteHeader bool
}

var _ httpd.ResponseWrapper = (*cacheLimiter)(nil)

func (w *cacheLimiter) WriteHeader(status int) {
	w.wroteHeader = true
	h := w.Header()
	switch cache := h.Get("Cache-Control"); {
	case strings.Contains(cache, "private"), strings.Contains(cache, "no-store"):
		h.Set("Cache-Control", cacheNever)
	case strings.Contains(cache, "immutable"):
		h.Set("Cache-Control", cacheMedia)
	default:
		h.Set("Cache-Control", cachePlaylist)
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *cacheLimiter) Write(p []byte) (int, error) {
	if !w.wroteHeader {
		w.WriteHeader(http.StatusOK)
	}
	return w.ResponseWriter.Write(p)
}

// Unwrap returns the underlying writer, for http.ResponseController.
func (w *cacheLimiter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
