package app

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"

	"shoal/federation/rest"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/sharing"
	"shoal/internal/live/capacity"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/internal/network/linemeter"
	"shoal/relay"
	"shoal/relay/mesh"
	"shoal/relay/vod"
	"shoal/tracker/socket"
)

// viewersPerUploader is how many viewers one who uploads can supply, with slots to spare.
const viewersPerUploader = 3

var errNotAsked = &httpd.Error{Status: http.StatusForbidden, Message: "P2P sharing is not needed or not available for this viewer"}

// linePolicy decides which viewers the Internet line has room for, and which are asked to share. It
// connects the line's meter, the limiter and the mesh.
type linePolicy struct {
	*streams
	meter        *linemeter.Meter
	entered      func(context.Context) int64
	isOnInternet bool
	// attachP2P sets these before the node runs.
	mesh    *mesh.Server
	tracker *socket.Server
}

func (n *streams) newLinePolicy() *linePolicy {
	p := &linePolicy{streams: n, entered: capacity.LineSpeed(n.cfg.Limits.Uplink, n.siteConfig), isOnInternet: hasPublicIPv4()}
	p.meter = linemeter.New(n.internet.CrossesLine)
	n.http.plain.Observe(p.watch)
	if n.http.secure != nil {
		n.http.secure.Observe(p.watch)
	}
	n.serve(untilCanceled("line meter", p.meter.Run))
	return p
}

// watch measures a connection, unless it is a proxy's, whose viewers count under their own addresses.
func (p *linePolicy) watch(c *net.TCPConn) {
	peer := c.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	isProxy := slices.ContainsFunc(p.cfg.Listen.TrustedProxies, func(proxy netip.Prefix) bool { return proxy.Contains(peer) })
	if !isProxy {
		p.meter.Watch(c)
	}
}

// sample implements capacity.Options.Line.
func (p *linePolicy) sample(ctx context.Context, policy linemeter.Policy) capacity.LineSample {
	p.meter.SetPolicy(policy)
	return capacity.LineSample{
		Reading:   p.meter.Reading(),
		Automatic: p.isAutomatic(),
		Entered:   p.entered(ctx),
		Sharers:   p.mesh.Census("").Viewers + p.tracker.Sockets(),
	}
}

func (p *linePolicy) isAutomatic() bool { return p.sharingSetting() == sharing.Auto }

// pace makes a handler's responses to outside clients yield to the viewers on the line. Administrators
// are exempt, because they may be on their way to lift a limit.
func (p *linePolicy) pace(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from := api.RemoteAddr(r)
		if !p.meter.IsOutside(from) {
			next.ServeHTTP(w, r)
			return
		}
		defer p.meter.Mark(peerOf(r), linemeter.Bulk)()
		if p.exemptCrew().IsAdmin(httpd.SenderOf(r)) {
			p.meter.Favor(from)
		} else {
			w = p.capacity.PaceOnLine(r.Context(), w, from)
		}
		next.ServeHTTP(w, r)
	})
}

// paceDownload implements vod.DownloadPacer.
func (p *linePolicy) paceDownload(ctx context.Context, w http.ResponseWriter, bitRate int64) (http.ResponseWriter, func()) {
	peer := vod.DownloadPeer(ctx)
	unmark := p.meter.Mark(peer, linemeter.Bulk)
	if p.capacity.Status().UplinkBudget == 0 && p.meter.IsOutside(peer.Addr()) {
		return p.capacity.PaceOnLine(ctx, w, netip.Addr{}), unmark
	}
	paced, done := p.capacity.PaceDownload(ctx, w, bitRate)
	return paced, func() {
		done()
		unmark()
	}
}

func peerOf(r *http.Request) netip.AddrPort {
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero value matches no connection
	return peer
}

// stunReachable reports whether outside viewers can learn their public addresses from this node.
func (p *linePolicy) stunReachable() bool {
	if p.webrtc == nil {
		return false
	}
	if p.internet.IsOpen() {
		return p.internet.STUN().Forwarded
	}
	return p.isOnInternet || len(p.webrtc.Advertised()) > 0
}

// hasPublicIPv4 reports whether this machine is on the Internet without a router. A public IPv6
// address proves nothing, because home routers filter those too.
func hasPublicIPv4() bool {
	addrs, _ := net.InterfaceAddrs() // none after an error
	return slices.ContainsFunc(addrs, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.To4() != nil && network.IP.IsGlobalUnicast() && !network.IP.IsPrivate()
	})
}

// isAsking reports whether outside viewers are currently asked to share.
func (p *linePolicy) isAsking() bool {
	return p.capacity.Status().Line.Filling && p.isAutomatic() && p.stunReachable()
}

// isStillSharing reports whether viewers who agreed earlier may share, although nobody is asked.
func (p *linePolicy) isStillSharing() bool {
	return p.capacity.Status().Line.StillSharing && p.isAutomatic() && p.stunReachable()
}

// isListed reports whether a video is public. Unlisted videos are not, because their viewers would
// learn who else has the link.
func (p *linePolicy) isListed(id media.LiveID) bool {
	v, ok := p.library.Video(string(id))
	return ok && v.Privacy == catalog.Public
}

// classify tells the limiter what kind of viewer a newcomer is.
func (p *linePolicy) classify(c relay.Newcomer) capacity.Viewer {
	v := capacity.Viewer{BitRate: c.BitRate, Outside: p.meter.IsOutside(c.From)}
	v.From = c.From
	v.Crew = p.exemptCrew().Includes(c.Sender, c.Video)
	v.Proxied = c.Sender.Proxied
	switch {
	case !v.Outside || !p.isAsking() || !p.isListed(c.Video):
		v.Sharing = capacity.CannotShare
	case !c.Shares:
		v.Sharing = capacity.MayShare
	case canFeedAnother(p.mesh.Census(c.Video)):
		v.Sharing = capacity.IsFed
	default:
		v.Sharing = capacity.Seeds
	}
	return v
}

func canFeedAnother(c mesh.Census) bool {
	return c.Relays > 0 || viewersPerUploader*(c.Viewers-c.CannotUpload) > c.Viewers
}

// admit implements relay.Capacity.ReserveFor.
func (p *linePolicy) admit(c relay.Newcomer) bool {
	v := p.classify(c)
	if v.Crew {
		p.meter.Favor(c.From)
	}
	return p.capacity.AdmitViewer(v)
}

// access returns what the line means for the sender of a request. The request has no address if the
// result is for all of a video's viewers.
func (p *linePolicy) access(r *http.Request, id media.LiveID, bitRate func() int64) rest.LineAccess {
	a := rest.LineAccess{Automatic: p.isAutomatic()}
	status := p.capacity.Status()
	a.StillSharing = p.isStillSharing() && p.isListed(id)
	a.MayShare = a.StillSharing && p.meter.IsOutside(api.RemoteAddr(r))
	if status.UplinkBudget == 0 && !status.Line.Filling && !status.Full {
		return a // the video's bit rate is not needed
	}
	newcomer := relay.Newcomer{Video: id, BitRate: bitRate(), From: api.RemoteAddr(r)}
	viewer := p.classify(newcomer)
	a.Full = p.capacity.IsFullFor(viewer)
	a.Filling = p.isAsking() && p.isListed(id)
	a.HasPeers = a.Filling && p.mesh.Census(id).Viewers > 0
	a.Ask = viewer.Sharing == capacity.MayShare && p.webrtc.STUNURI(r) != ""
	if a.Ask {
		newcomer.Shares = true
		a.FullForSharers = p.capacity.IsFullFor(p.classify(newcomer))
	}
	return a
}

// guard keeps the viewers who are not asked away from the mesh or the tracker.
func (p *linePolicy) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		stream := media.LiveID(r.PathValue("stream")) // the tracker's path names no video
		isSharing := p.isAsking() || p.isStillSharing()
		isAsked := isSharing && p.meter.IsOutside(api.RemoteAddr(r)) && (stream == "" || p.isListed(stream))
		if p.isAutomatic() && !isAsked {
			httpd.WriteError(w, errNotAsked)
			return
		}
		if stream != "" {
			p.meter.Mark(peerOf(r), linemeter.Shared) // for as long as the WebSocket lasts
		}
		next.ServeHTTP(w, r)
	})
}

// lineAccess implements rest.LineFunc.
func (n *outputs) lineAccess(r *http.Request, v *catalog.Video) rest.LineAccess {
	return n.line.access(r, media.LiveID(v.UUID), func() int64 { return n.bitRateOf(v) })
}

// lineReport describes the line and a stream's sharing for the studio.
type lineReport struct {
	capacity.LineStatus
	Sharing      string `json:"sharing" enum:"off,local,on,auto" doc:"The instance's setting."`
	Obstacle     string `json:"obstacle,omitempty" enum:"stun,restricted" doc:"Why viewers cannot be asked to share."`
	Sharers      int    `json:"sharers" doc:"The stream's viewers who are sharing."`
	CannotUpload int    `json:"cannotUpload" doc:"Those of them who only receive."`
	Saved        int64  `json:"saved" doc:"What they receive from each other, in bit/s."`
}

// Operations implements api.Routes.
func (p *linePolicy) Operations() []api.Operation {
	return []api.Operation{api.Handle(api.Operation{
		ID: "getLineUse", Method: "GET", Path: "/studio/{id}/line-use", Subject: api.LiveSubject, Access: api.Owner,
		Summary: "Get the use of this node's Internet line, and what sharing saves.",
	}, p.getLineUse)}
}

func (p *linePolicy) getLineUse(c *api.Call, _, _ *api.None) (lineReport, error) {
	id := c.Video.LiveID()
	census := p.mesh.Census(id)
	report := lineReport{
		LineStatus:   p.capacity.Status().Line,
		Sharing:      string(p.sharingSetting()),
		Sharers:      census.Viewers,
		CannotUpload: census.CannotUpload,
		Saved:        p.mesh.SavedBitrate(id),
	}
	switch {
	case !p.stunReachable():
		report.Obstacle = "stun"
	case c.Video.Privacy != catalog.Public:
		report.Obstacle = "restricted"
	}
	return report, nil
}
