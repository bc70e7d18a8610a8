package app

import (
	"context"
	"slices"

	"shoal/cluster/members"
	firmware "shoal/firmware/provision"
	"shoal/internal/network/nodes"
	"shoal/internal/network/spare"
)

// chooseLine keeps an appliance on a line that reaches its public server, until ctx ends.
func (n *storage) chooseLine(ctx context.Context) {
	spare.Run(ctx, spare.Options{
		Servers: func() (addresses []string, connected bool) {
			for _, m := range n.publicServers() {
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
			for _, m := range n.publicServers() {
				n.agent.Transport().Reconnect(m.ID)
			}
		},
		Log: n.log,
	})
}

// publicServers lists the other nodes that have a public address. On a venue's node, it also lists
// the chosen voter, which is the only node that is not at the venue.
func (n *database) publicServers() []members.Node {
	// MediaNodes returns two lists: the online nodes and the offline ones.
	return slices.DeleteFunc(slices.Concat(n.agent.MediaNodes()), func(m members.Node) bool {
		isVoter := n.atVenue() && !n.agent.AtVenue(m.ID)
		return m.ID == n.agent.ID() || !isVoter && !nodes.HasPublicAddress(m.Addresses)
	})
}
