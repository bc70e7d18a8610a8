package rest

import (
	"net/http"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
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

// LineAccess describes what the node's budgets and its Internet line mean for a viewer of a video.
type LineAccess struct {
	Full bool // there is no room for the viewer as a newcomer
	// Automatic is true if viewers share only after they have been asked.
	Automatic bool
	// Filling is true if the video's outside viewers are asked, and HasPeers if some are sharing.
	Filling, HasPeers bool
	Ask               bool // this viewer is asked
	FullForSharers    bool // there is no room even if the viewer agrees
	// StillSharing is true if nobody is asked, but those who agreed earlier continue. MayShare is true if
	// this viewer may be one of them.
	StillSharing, MayShare bool
}

// LineFunc returns the LineAccess of a request's sender, who may have no address.
type LineFunc func(*http.Request, *catalog.Video) LineAccess

// UseLine sets the function that decides about room and sharing. It replaces Options.Full.
func (a *API) UseLine(f LineFunc) { a.line = f }

// lineAccess returns the caller's LineAccess. A caller who manages the video always has room, and is
// not asked to share.
func (c *call) lineAccess() LineAccess {
	access := c.guestLineAccess()
	if c.CanManage(&c.Video) {
		access.Full = false
		access.FullForSharers = false
		access.Ask = false
	}
	return access
}

func (c *call) guestLineAccess() LineAccess {
	switch a := c.api; {
	case c.Video.Remote != nil:
	case a.line != nil:
		return a.line(c.Request, &c.Video)
	case a.Full != nil:
		return LineAccess{Full: a.Full(&c.Video)}
	}
	return LineAccess{}
}

// state returns the value of shape.Live.Line.
func (l LineAccess) state() string {
	switch {
	case l.HasPeers:
		return "sharing"
	case l.Filling:
		return "filling"
	case l.StillSharing:
		return "continuing"
	}
	return ""
}

// sharingOffers tells the caller how to share c.Video: a live stream in the mesh, and a replay or an
// upload through the tracker. Both are nil if the caller may not share it.
func (c *call) sharingOffers() (*shape.Mesh, *shape.Swarm) {
	v := &c.Video
	if c.api.Mesh == nil || v.Remote != nil {
		return nil, nil
	}
	line := c.lineAccess()
	path, preferred := c.api.Mesh.Offer(c.Request, media.LiveID(v.UUID))
	if path == "" || line.Automatic && !line.Ask && !line.MayShare {
		return nil, nil
	}
	isOptional := line.Ask || line.MayShare
	preferred = preferred && !isOptional
	switch {
	case v.IsLive:
		return &shape.Mesh{URL: path, Preferred: preferred, Ask: line.Ask, Full: line.FullForSharers, Prefill: isOptional}, nil
	case links.Playlist(v) == "":
		return nil, nil
	}
	return nil, &shape.Swarm{
		ID:         c.absolute(links.Playlist(v)) + links.FederatedQuery(v),
		TrackerURL: links.Tracker,
		HashesURL:  links.Hashes(v),
		STUN:       c.api.Mesh.STUN(c.Request),
		Preferred:  preferred,
		Ask:        line.Ask,
		Full:       line.FullForSharers,
	}
}
