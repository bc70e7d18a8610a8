package app

import (
	"context"
	"net/http"
	"syscall"

	"shoal/federation/rest"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/live/capacity"
	"shoal/internal/media"
	"shoal/relay"
)

const (
	uplinkSetting = "uplink"
	// idleConnectionBytes is the memory of an idle HTTP/2 connection, the most expensive kind.
	idleConnectionBytes = 48 << 10
	// minIdleConnections lets a hall's browsers connect all at once.
	minIdleConnections = 1024
	// spareFiles are the descriptors kept for recordings, the database and other listeners.
	spareFiles = 1024
)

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

// httpLimits returns the connections that each HTTP listener may have, and how many of them one
// client may leave idle: an eighth of the memory budget.
func (n *Node) httpLimits() (limit, idle int) {
	listeners := 1
	if n.cfg.HTTPS != "" {
		listeners = 2
	}
	limit = n.cfg.Listen.MaxConnections
	// Without descriptors, the listener could not accept the connection that evicts an idle one.
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) == nil {
		allowed := int(min(files.Cur, 1<<30))
		if most := (allowed - min(spareFiles, allowed/4)) / listeners; most < limit {
			n.log.Info("listen.max_connections is reduced to fit the open file limit", "max_connections", most, "open_files", allowed)
			limit = most
		}
	}
	return limit, int(max(minIdleConnections, min(1<<30, n.cfg.Limits.MemoryBytes()/8/idleConnectionBytes/int64(listeners))))
}
