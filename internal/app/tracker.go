package app

import (
	"context"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/network/rendezvous"
	"shoal/tracker/socket"
)

// attachTracker serves the WebSocket tracker through which viewers find peers.
func attachTracker(n *Node) error {
	tracker, err := socket.New(socket.Options{
		Self: n.agent.ID(), Mode: sharing(n.catalog), Home: n.trackerNode, Network: n.agent, Metrics: n.metrics,
	})
	if err != nil {
		return err
	}
	n.agent.Handle(socket.Service, tracker.Handle)
	n.mux.Handle(socket.Path, tracker)
	n.serve(untilCanceled("tracker", tracker.Run))
	return nil
}

// sharing returns a function that maps the admin's P2P setting to a tracker mode.
func sharing(c *catalog.Catalog) func() socket.Mode {
	modes := map[catalog.Sharing]socket.Mode{catalog.NeighboursShare: socket.Local, catalog.EverybodyShares: socket.On}
	return func() socket.Mode {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		s, err := c.Settings(ctx)
		if err != nil {
			return socket.Off
		}
		return modes[s.Sharing]
	}
}

// trackerNode returns the node that hosts the cluster's swarms.
func (n *Node) trackerNode() string {
	living, _ := n.agent.MediaNodes()
	if len(living) == 0 {
		return n.agent.ID()
	}
	ids := make([]string, len(living))
	for i, n := range living {
		ids[i] = n.ID
	}
	return rendezvous.Rank("tracker", ids)[0]
}
