package app

import (
	"time"

	"shoal/internal/admin/admission"
	"shoal/internal/admin/limits"
	"shoal/internal/live/capacity"
	"shoal/internal/media"
	"shoal/internal/network/linemeter"
)

// newLine measures the node's Internet line.
func (n *streams) newLine() *admission.Line {
	line := &admission.Line{
		Meter:        linemeter.New(n.internet.CrossesLine),
		Proxies:      n.cfg.Listen.TrustedProxies,
		EnteredSpeed: capacity.LineSpeed(n.cfg.Limits.Uplink, n.siteConfig),
		Settings:     n.sharing,
		Mesh:         &n.later.mesh,
		Tracker:      &n.later.tracker,
	}
	n.http.plain.Observe(line.Watch) // httpsActor does the same for HTTPS
	n.serve(untilCanceled("line meter", line.Meter.Run))
	return line
}

func (n *streams) newAdmission() *admission.Policy {
	return &admission.Policy{
		Line:         n.line,
		Limiter:      n.capacity,
		Crew:         limits.Crew{Auth: n.auth, Library: n.library},
		Library:      n.library,
		Internet:     n.internet,
		WebRTC:       n.webrtc,
		IsOnInternet: admission.HasPublicIPv4(),
	}
}

func (n *outputs) videoAdmission() admission.Videos {
	return admission.Videos{Policy: n.admission, Hub: n.hub, Replays: n.replays}
}

// attachLimits lets the studio show and lift the limits on the audience.
func (n *outputs) attachLimits() {
	service := &limits.Service{
		Limiter:          n.capacity,
		Hall:             n.hallBudget,
		UplinkConfigured: n.cfg.Limits.Uplink > 0,
		Hub:              n.hub,
		Lives:            n.lives,
		Viewers:          n.videoAdmission(),
		Agent:            n.agent,
		Statuses:         n.statusBoard,
		Cluster:          n.cluster,
	}
	n.mount(service)
	n.agent.Handle(limits.PeerService, service.ServePeer)
}

// guestCount implements capacity.Options.Guests.
func (n *streams) guestCount() int { return n.audience.Guests(time.Now()) }

// isOnAir implements capacity.Options.IsOnAir.
func (n *streams) isOnAir(id media.LiveID) bool {
	status, ok := n.later.broadcastStatus(id)
	return ok && status.State.IsOpen()
}
