package app

import (
	"context"
	"net/http"

	"shoal/federation/rest"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/live/capacity"
	"shoal/internal/media"
	"shoal/relay"
)

const uplinkSetting = "uplink"

// setUpCapacity applies the node's memory and uplink budgets.
func (n *Node) setUpCapacity(context.Context) error {
	stored := siteconfig.Cached[shape.Uplink](n.siteConfig, uplinkSetting)
	n.capacity = capacity.New(capacity.Options{
		Memory: n.cfg.Limits.MemoryBytes(), Hub: n.hub, Window: n.cfg.Live, Log: n.log, Metrics: n.metrics,
		Shed: func(id media.LiveID) bool { return n.lives.Shed(id) }, // n.lives is set later
		Uplink: func(ctx context.Context) int64 {
			if n.cfg.Limits.Uplink > 0 {
				return n.cfg.Limits.Uplink
			}
			if u, _ := stored(ctx); u != nil { // a failed read must not refuse viewers
				return u.BitRate
			}
			return 0
		},
	})
	n.source.Capacity = relay.Capacity{Reserve: n.capacity.AdmitViewer, Sent: &n.capacity.Sent}
	n.mountSetting(rest.SiteSetting[shape.Uplink, shape.Uplink, shape.Uplink]{
		Name: uplinkSetting, Summary: "uplink budget of each node",
		Save: func(_ context.Context, in shape.Uplink, _ *shape.Uplink) (shape.Uplink, error) { return in, nil },
		Show: func(u shape.Uplink) shape.Uplink { return u },
	})
	n.mountSetting(rest.AdminCall[rest.None, shape.Capacity]{
		ID: "getCapacity", Method: http.MethodGet, Path: "/capacity", Summary: "Get this node's memory and uplink budgets and their use.",
		Run: func(*http.Request, rest.None) (shape.Capacity, error) {
			s, name := n.capacity.Status(), ""
			if n.agent.Several() {
				name = n.board.NameOf(n.agent.ID())
			}
			return shape.Capacity{
				Node: name, Full: s.Full, Window: s.Window.Seconds(),
				MemoryBudget: s.MemoryBudget, MemoryUsed: s.MemoryUsed,
				UplinkBudget: s.UplinkBudget, UplinkUsed: s.UplinkUsed, UplinkConfigured: n.cfg.Limits.Uplink > 0,
			}, nil
		},
	})
	return nil
}

// fullFor implements rest.Options.Full.
func (n *Node) fullFor(v *catalog.Video) bool {
	if s := n.capacity.Status(); s.UplinkBudget == 0 {
		return s.Full // spares opening the recording
	}
	if stream, ok := n.hub.Stream(v.LiveID()); ok && v.IsLive {
		return !n.capacity.Fits(relay.BitRate(stream))
	}
	return !n.capacity.Fits(n.replays.BitRate(v.UUID))
}
