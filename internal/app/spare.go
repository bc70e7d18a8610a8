package app

import (
	"context"

	firmware "shoal/firmware/provision"
	"shoal/internal/network/spare"
)

// chooseLine keeps an appliance on an Internet line (a network interface) that reaches its public
// server, until ctx ends. A spare line, such as a phone, may be metered, so replays are not sent
// over it.
func (n *storage) chooseLine(ctx context.Context) {
	spare.Run(ctx, spare.Options{
		Servers: func() (addresses []string, connected bool) {
			for _, m := range n.venue.PublicServers() {
				addresses, connected = append(addresses, m.Addresses...), connected || n.agent.Alive(m.ID)
			}
			return addresses, connected
		},
		Prefer: func(ctx context.Context, iface string) error {
			return n.helper.Call(ctx, firmware.CallNetworkPrefer, iface, nil)
		},
		OnSpare: func(on bool) {
			n.spareLine.Store(on)
			n.uplink.HoldReplays(on)
		},
		// Another line is in use now, so the existing connections have the wrong source address.
		OnMoved: func() {
			for _, m := range n.venue.PublicServers() {
				n.agent.Transport().Reconnect(m.ID)
			}
		},
		Log: n.log,
	})
}
