// Package admission decides which viewers the node's Internet line has room for, and which are asked
// to share. It connects the line's meter, the limiter and the mesh.
package admission

import (
	"net/http"

	"shoal/internal/admin/limits"
	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/live/capacity"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/internal/network/linemeter"
	"shoal/internal/network/webrtc"
	"shoal/relay"
	"shoal/relay/mesh"
)

// The "line" is the node's Internet connection, and an "outside" viewer is one whose traffic
// crosses it. To "share" is to exchange the stream with other viewers (P2P), which takes load off
// the line. In automatic sharing mode, outside viewers are "asked" to share only while the line is
// filling up.

// viewersPerUploader is a cautious estimate of how many viewers one uploading viewer can supply.
const viewersPerUploader = 3

var errNotAsked = &httpd.Error{Status: http.StatusForbidden, Message: "P2P sharing is not needed or not available for this viewer"}

// Policy admits viewers. All fields are required.
type Policy struct {
	Line         *Line
	Limiter      *capacity.Limiter
	Crew         limits.Crew
	Library      *library.Library
	Internet     *internet.Service
	WebRTC       *webrtc.Endpoint
	IsOnInternet bool // see HasPublicIPv4
}

// Admit reports whether there is room for a new viewer. It also exempts a member of the stream's
// crew from the line's throttling. It implements relay.Capacity.ReserveFor.
func (p *Policy) Admit(c relay.Newcomer) bool {
	v := p.classify(c)
	if v.Crew {
		p.Line.Meter.Favor(c.From)
	}
	return p.Limiter.AdmitViewer(v)
}

// classify tells the limiter what kind of viewer a newcomer is.
func (p *Policy) classify(c relay.Newcomer) capacity.Viewer {
	v := capacity.Viewer{BitRate: c.BitRate, Outside: p.Line.Meter.IsOutside(c.From)}
	v.From = c.From
	v.Crew = p.Crew.Includes(c.Sender, c.Video)
	v.Proxied = c.Sender.Proxied
	// A viewer can share (P2P) only from outside the local network, while the line is filling up,
	// and for a public video. c.Shares means that the viewer has agreed to.
	switch {
	case !v.Outside || !p.isAsking() || !p.IsListed(c.Video):
		v.Sharing = capacity.CannotShare
	case !c.Shares:
		v.Sharing = capacity.MayShare // has not agreed
	case canFeedAnother(p.Line.Mesh.Get().Census(c.Video)):
		v.Sharing = capacity.IsFed // other viewers or relays can supply the stream
	default:
		v.Sharing = capacity.Seeds // needs a copy from the node
	}
	return v
}

// canFeedAnother reports whether a stream's relays or uploading viewers can supply one more viewer.
func canFeedAnother(c mesh.Census) bool {
	uploaders := c.Viewers - c.CannotUpload
	return c.Relays > 0 || viewersPerUploader*uploaders > c.Viewers
}

// Guard protects the P2P endpoints, which are the mesh and the tracker. In automatic mode, it
// refuses the viewers who are not asked to share. It also marks a mesh connection as shared traffic
// for the line's meter.
func (p *Policy) Guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		stream := media.LiveID(r.PathValue("stream")) // the tracker's path names no video
		isSharing := p.isAsking() || p.isStillSharing()
		isAsked := isSharing && p.Line.Meter.IsOutside(api.RemoteAddr(r)) && (stream == "" || p.IsListed(stream))
		if p.Line.isAutomatic() && !isAsked {
			httpd.WriteError(w, errNotAsked)
			return
		}
		if stream != "" {
			p.Line.Meter.Mark(peerOf(r), linemeter.Shared) // for as long as the WebSocket lasts
		}
		next.ServeHTTP(w, r)
	})
}

// isAsking reports whether outside viewers are currently asked to share.
func (p *Policy) isAsking() bool {
	return p.Limiter.Status().Line.Filling && p.Line.isAutomatic() && p.stunReachable()
}

// isStillSharing reports whether viewers who agreed earlier may share, although nobody is asked.
func (p *Policy) isStillSharing() bool {
	return p.Limiter.Status().Line.StillSharing && p.Line.isAutomatic() && p.stunReachable()
}

// stunReachable reports whether outside viewers can learn their public addresses from this node.
func (p *Policy) stunReachable() bool {
	if !p.WebRTC.IsOn() {
		return false
	}
	// A node that was opened to the Internet through its router needs the router to forward the
	// STUN port. Any other node needs a public address, either its own or one that it advertises.
	if p.Internet.IsOpen() {
		return p.Internet.STUN().Forwarded
	}
	return p.IsOnInternet || len(p.WebRTC.Advertised()) > 0
}

// IsListed reports whether a video is public. Unlisted videos are not, because their viewers would
// learn who else has the link.
func (p *Policy) IsListed(id media.LiveID) bool {
	v, ok := p.Library.Video(string(id))
	return ok && v.Privacy == catalog.Public
}
