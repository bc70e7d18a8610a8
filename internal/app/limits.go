package app

import (
	"net/http"
	"time"

	"shoal/internal/admin/limits"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/live/audience"
	"shoal/internal/live/capacity"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/relay"
)

// attachLimits lets the studio show and lift the limits on the audience.
func (n *outputs) attachLimits() {
	service := &limits.Service{
		Limiter:          n.capacity,
		Hall:             n.hallBudget,
		UplinkConfigured: n.cfg.Limits.Uplink > 0,
		Hub:              n.hub,
		Broadcast:        n.lives.Get,
		Viewer:           n.viewerOf,
		Self:             n.agent.ID(),
		Peers:            n.agent.OnlinePeers,
		Open:             n.agent.Open,
		HasQuorum:        n.cluster.Quorum,
		NameOf: func(node string) string {
			if !n.agent.Several() {
				return ""
			}
			return n.statusBoard.NameOf(node)
		},
	}
	n.mount(service)
	n.agent.Handle(limits.PeerService, service.ServePeer)
}

// viewerOf describes the sender of a request as a newcomer to a video.
func (n *outputs) viewerOf(r *http.Request, v *catalog.Video) capacity.Viewer {
	return n.line.classify(relay.Newcomer{
		Video:   media.LiveID(v.UUID),
		BitRate: n.bitRateOf(v),
		From:    api.RemoteAddr(r),
		Sender:  httpd.SenderOf(r),
	})
}

func (n *outputs) bitRateOf(v *catalog.Video) int64 {
	if stream, ok := n.hub.Stream(v.LiveID()); ok && v.IsLive {
		return relay.BitRate(stream)
	}
	return n.replays.BitRate(v.UUID)
}

func (n *streams) exemptCrew() limits.Crew { return limits.Crew{Auth: n.auth, Video: n.library.Video} }

// joinAudience implements relay.Source.OnViewer.
func (n *streams) joinAudience(r relay.Request) (release func()) {
	join := n.audience.Join
	if n.exemptCrew().Includes(r.Sender, r.Stream) {
		join = n.audience.JoinAsCrew
	}
	return join(string(n.languages.Store.Parent(r.Stream)), audience.ParseTransport(r.Transport), r.From)
}

// guestCount implements capacity.Options.Guests.
func (n *streams) guestCount() int { return n.audience.Guests(time.Now()) }

// isOnAir implements capacity.Options.IsOnAir.
func (n *streams) isOnAir(id media.LiveID) bool {
	status, ok := n.lives.Get(id)
	return ok && status.State.IsOpen()
}
