package app

import (
	"context"

	firmware "shoal/firmware/provision"
	"shoal/internal/network/spare"
)

// chooseLine keeps an appliance on a line that reaches its public server, until ctx ends.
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
		OnMoved: func() {
			for _, m := range n.venue.PublicServers() {
				n.agent.Transport().Reconnect(m.ID)
			}
		},
		Log: n.log,
	})
}
