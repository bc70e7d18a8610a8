package uploads

import (
	"context"
	"net/http"
	"strings"

	"shoal/internal/network/forward"
	"shoal/internal/network/httpd"
)

// IDParam is the query parameter that identifies a resumable upload. Its value is the upload's ID,
// a dot, and the ID of the node that stores the file.
const IDParam = "upload_id"

// ForwardToOwner wraps the upload routes, so that a request goes to the node that stores its file.
// A request names an upload with IDParam, or a video with the path value "id". If the node is
// unreachable, a GET request for a video is answered locally, and other requests get 503 with
// Retry-After. The function isMember reports whether a node is still in the cluster.
func (u *Uploads) ForwardToOwner(api http.Handler, proxy *forward.Proxy, isMember func(context.Context, string) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, node, ok := strings.Cut(r.URL.Query().Get(IDParam), ".")
		video := r.PathValue("id")
		if video != "" {
			node, ok = u.nodeOf(r.Context(), video)
		}
		shouldForward := ok && node != u.Self && !forward.IsForwarded(r) && isMember(r.Context(), node)
		if !shouldForward {
			api.ServeHTTP(w, r)
			return
		}
		err := proxy.Pass(w, r, node)
		switch {
		case err == nil:
		case video != "" && r.Method == http.MethodGet:
			api.ServeHTTP(w, r)
		default:
			w.Header().Set("Retry-After", "5")
			httpd.WriteError(w, &httpd.Error{
				Status:  http.StatusServiceUnavailable,
				Message: "The server that holds this file is unreachable. Try again in a moment.",
				Cause:   err,
			})
		}
	})
}

// nodeOf returns the node that stores an uploaded video's file.
func (u *Uploads) nodeOf(ctx context.Context, video string) (id string, ok bool) {
	v, err := u.Catalog.Video(ctx, video)
	if err != nil {
		return "", false
	}
	upload, err := u.Catalog.Upload(ctx, v.UUID)
	return upload.Node, err == nil
}
