package app

import (
	"net/http"

	"shoal/cluster/state"
	"shoal/internal/network/httpd"
)

// requireNodeVersion refuses a request whose "node" parameter names a node that does not support a
// command set. Such a node predates the routes of next, and would only answer "not found".
func (n *site) requireNodeVersion(commandSet int, next http.Handler) http.Handler {
	return httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		member, ok := n.agent.MediaNode(r.URL.Query().Get("node"))
		if ok && member.ID != n.agent.ID() && member.SupportedVersions().Commands < commandSet {
			return &httpd.Error{Status: http.StatusBadRequest, Code: state.ErrNotYet.Code, Message: state.ErrNotYet.Text}
		}
		next.ServeHTTP(w, r)
		return nil
	})
}
