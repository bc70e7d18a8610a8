package app

import "context"

// RunMonitors runs the stream monitor, which RunWithoutSockets leaves out.
func (n *Node) RunMonitors(ctx context.Context) error {
	g := group{log: n.log}
	for _, server := range n.servers {
		if server.name == "stream monitor" || server.name == "stream findings" {
			g.add(server)
		}
	}
	return g.run(ctx, stopTimeout)
}
