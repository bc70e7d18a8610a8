package admission

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/sharing"
	"shoal/internal/live/capacity"
	"shoal/internal/network/linemeter"
	"shoal/internal/sys/late"
	"shoal/relay/mesh"
	"shoal/tracker/socket"
)

// sharingTimeout limits how long a viewer waits for the sharing setting to be read.
const sharingTimeout = time.Second

// Line is the node's Internet line and the viewers who relieve it by sharing. All fields are required.
type Line struct {
	Meter   *linemeter.Meter
	Proxies []netip.Prefix // the trusted ones
	// EnteredSpeed returns the speed that an administrator has entered, in bit/s, or 0.
	EnteredSpeed func(context.Context) int64
	Settings     *sharing.Store
	// The mesh and the tracker are built later, because they admit their viewers through the Policy.
	Mesh    *late.Ref[*mesh.Server]
	Tracker *late.Ref[*socket.Server]
}

// Watch measures a connection, unless it is a proxy's, whose viewers count under their own addresses.
func (l *Line) Watch(c *net.TCPConn) {
	peer := c.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	isProxy := slices.ContainsFunc(l.Proxies, func(proxy netip.Prefix) bool { return proxy.Contains(peer) })
	if !isProxy {
		l.Meter.Watch(c)
	}
}

// Sample implements capacity.Options.Line.
func (l *Line) Sample(ctx context.Context, policy linemeter.Policy) capacity.LineSample {
	l.Meter.SetPolicy(policy)
	return capacity.LineSample{
		Reading:   l.Meter.Reading(),
		Automatic: l.isAutomatic(),
		Entered:   l.EnteredSpeed(ctx),
		// The empty stream ID makes Census count the viewers of all streams.
		Sharers: l.Mesh.Get().Census("").Viewers + l.Tracker.Get().Sockets(),
	}
}

func (l *Line) isAutomatic() bool { return l.Sharing() == sharing.Auto }

// Sharing returns the instance's P2P sharing setting, or SharingOff if it cannot be read.
func (l *Line) Sharing() catalog.Sharing {
	ctx, cancel := context.WithTimeout(context.Background(), sharingTimeout)
	defer cancel()
	return l.Settings.Mode(ctx)
}

// HasPublicIPv4 reports whether this machine is on the Internet without a router. A public IPv6
// address proves nothing, because home routers filter those too.
func HasPublicIPv4() bool {
	addrs, _ := net.InterfaceAddrs() // none after an error
	return slices.ContainsFunc(addrs, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.To4() != nil && network.IP.IsGlobalUnicast() && !network.IP.IsPrivate()
	})
}
