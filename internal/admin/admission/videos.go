package admission

import (
	"net/http"

	"shoal/federation/rest"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/live"
	"shoal/internal/live/capacity"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/relay"
	"shoal/relay/vod"
)

// Videos applies the Policy to the API's requests, which name a video but not its bit rate.
type Videos struct {
	Policy  *Policy
	Hub     *live.Hub
	Replays *vod.Server
}

// Access returns whether the Internet line has room for the sender of a request, and whether that
// viewer is asked to share (P2P). rest.LineAccess explains each field. A request without an address
// gets the result that applies to all of a video's viewers.
func (d Videos) Access(r *http.Request, v *catalog.Video) rest.LineAccess {
	p, id := d.Policy, media.LiveID(v.UUID)
	a := rest.LineAccess{Automatic: p.Line.isAutomatic()}
	status := p.Limiter.Status()
	a.StillSharing = p.isStillSharing() && p.IsListed(id)
	a.MayShare = a.StillSharing && p.Line.Meter.IsOutside(api.RemoteAddr(r))
	if status.UplinkBudget == 0 && !status.Line.Filling && !status.Full {
		// The node has no uplink budget and is neither full nor filling up. The remaining fields
		// stay false, which saves looking up the video's bit rate.
		return a
	}
	newcomer := relay.Newcomer{Video: id, BitRate: d.bitRate(v), From: api.RemoteAddr(r)}
	viewer := p.classify(newcomer)
	a.Full = p.Limiter.IsFullFor(viewer)
	a.Filling = p.isAsking() && p.IsListed(id)
	a.HasPeers = a.Filling && p.Line.Mesh.Get().Census(id).Viewers > 0
	a.Ask = viewer.Sharing == capacity.MayShare && p.WebRTC.STUNURI(r) != ""
	if a.Ask {
		// Also find out whether there would be room if the viewer agreed to share.
		newcomer.Shares = true
		a.FullForSharers = p.Limiter.IsFullFor(p.classify(newcomer))
	}
	return a
}

// Viewer describes the sender of a request as a newcomer to a video.
func (d Videos) Viewer(r *http.Request, v *catalog.Video) capacity.Viewer {
	return d.Policy.classify(relay.Newcomer{
		Video:   media.LiveID(v.UUID),
		BitRate: d.bitRate(v),
		From:    api.RemoteAddr(r),
		Sender:  httpd.SenderOf(r),
	})
}

func (d Videos) bitRate(v *catalog.Video) int64 {
	if stream, ok := d.Hub.Stream(v.LiveID()); ok && v.IsLive {
		return relay.BitRate(stream)
	}
	return d.Replays.BitRate(v.UUID)
}
