package rest

import (
	"net/http"

	"shoal/federation/rest/shape"
	"shoal/internal/media"
)

// Mesh is the node's viewer mesh.
type Mesh interface {
	// Offer returns the path of a stream's mesh, or "" if the viewer cannot join it.
	Offer(r *http.Request, id media.LiveID) (path string, preferred bool)
}

func (c *call) meshOffer() *shape.Mesh {
	if c.api.Mesh == nil || !c.video.IsLive || c.video.Remote != nil {
		return nil
	}
	path, preferred := c.api.Mesh.Offer(c.r, media.LiveID(c.video.UUID))
	if path == "" {
		return nil
	}
	return &shape.Mesh{URL: path, Preferred: preferred}
}
