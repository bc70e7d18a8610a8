package rest

import (
	"net/http"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
)

// getAccessLink returns a fragment, because browsers send it to no server and omit it from Referer.
func (a *API) getAccessLink(c *call, _ *None, _ *None) (shape.AccessLink, error) {
	key, err := a.auth.AccessKey(c.Context(), &c.Video)
	if err != nil {
		return shape.AccessLink{}, err
	}
	if key == "" {
		return shape.AccessLink{}, api.Errorf(http.StatusConflict, "Only a password-protected video has an access link.")
	}
	return shape.AccessLink{Fragment: "#access=" + key}, nil
}
