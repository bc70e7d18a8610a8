package rest

import (
	"net/http"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/media"
)

// This file tells a player whether the node has room for it, and how it can share a video with
// other viewers peer to peer. Viewers share a live stream in a "mesh". They share a replay or an
// upload in a "swarm", whose members find each other through a tracker. Sharing reduces the load on
// the node's Internet connection, which is called the "line".

// Mesh is the node's signaling service for the viewer mesh, in which browsers share a stream peer
// to peer.
type Mesh interface {
	// Offer returns the path of the WebSocket for joining a stream's mesh, or "" if the viewer
	// cannot join. preferred is true if the player should join by default.
	Offer(r *http.Request, id media.LiveID) (path string, preferred bool)
	// STUN returns the URI of the node's STUN server for a viewer, or "".
	STUN(r *http.Request) string
}

// LineAccess says whether a node has room for a new viewer of a video, and whether that viewer is
// asked to share the video peer to peer. The "line" is the node's Internet connection. It is
// "filling" when viewers outside the local network are about to use it up.
type LineAccess struct {
	Full bool // the node would refuse this viewer
	// Automatic is true in the sharing mode "auto", in which viewers share only after they have been
	// asked and have agreed.
	Automatic bool
	// Filling is true if the video's viewers outside the local network are being asked to share.
	// HasPeers is true if some of them already do.
	Filling, HasPeers bool
	Ask               bool // this viewer is asked to share
	FullForSharers    bool // the node would refuse this viewer even if the viewer agreed to share
	// StillSharing is true if viewers are no longer asked, but those who agreed earlier continue to
	// share. MayShare is true if this viewer may be one of them.
	StillSharing, MayShare bool
}

// LineFunc returns the LineAccess of a request's sender. The request has no remote address if the
// result is meant for all viewers of the video.
type LineFunc func(*http.Request, *catalog.Video) LineAccess

// UseLine sets the function that decides whether a viewer is admitted and asked to share. It
// replaces Options.Full.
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

// guestLineAccess returns the LineAccess of an ordinary viewer. A remote video has no limits.
func (c *call) guestLineAccess() LineAccess {
	switch a := c.api; {
	case c.Video.Remote != nil: // gets the zero value below
	case a.line != nil: // set by UseLine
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
	canJoin := path != ""
	// The viewer is asked to share now, or may have agreed earlier. In the sharing mode "auto", only
	// such a viewer gets an offer.
	sharesByConsent := line.Ask || line.MayShare
	if !canJoin || line.Automatic && !sharesByConsent {
		return nil, nil
	}
	// Sharing that needs the viewer's consent is never the player's default.
	preferred = preferred && !sharesByConsent
	switch {
	case v.IsLive:
		// Prefill tells the player to fill its buffer from peers instead of the node.
		return &shape.Mesh{URL: path, Preferred: preferred, Ask: line.Ask, Full: line.FullForSharers, Prefill: sharesByConsent}, nil
	// A swarm is identified by the video's playlist, so a video without a playlist has no swarm.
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
