package rest

import (
	"net/http"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/media"
)

// Mesh is the node's signaling service for the viewer mesh, in which browsers share a stream peer
// to peer.
type Mesh interface {
	// Offer returns the path of the WebSocket for joining a stream's mesh, or "" if the viewer
	// cannot join. preferred is true if the player should join by default.
	Offer(r *http.Request, id media.LiveID) (path string, preferred bool)
	// STUN returns the URI of the node's STUN server for a viewer, or "".
	STUN(r *http.Request) string
}

// meshOffer returns the details for joining the viewer mesh of c.Video. It returns nil if the
// caller cannot join.
func (c *call) meshOffer() *shape.Mesh {
	if c.api.Mesh == nil || !c.Video.IsLive || c.Video.Remote != nil {
		return nil
	}
	path, preferred := c.api.Mesh.Offer(c.Request, media.LiveID(c.Video.UUID))
	if path == "" {
		return nil
	}
	return &shape.Mesh{URL: path, Preferred: preferred}
}

// swarmOffer is like meshOffer, for a replay or an upload. Viewers share such videos through a
// tracker, under the same conditions as a live stream.
func (c *call) swarmOffer() *shape.Swarm {
	v := &c.Video
	if c.api.Mesh == nil || v.IsLive || v.Remote != nil || links.Playlist(v) == "" {
		return nil
	}
	path, preferred := c.api.Mesh.Offer(c.Request, media.LiveID(v.UUID))
	if path == "" {
		return nil
	}
	return &shape.Swarm{
		ID: c.absolute(links.Playlist(v)) + links.FederatedQuery(v), TrackerURL: links.Tracker, HashesURL: links.Hashes(v),
		STUN: c.api.Mesh.STUN(c.Request), Preferred: preferred,
	}
}
