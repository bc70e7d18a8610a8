package cluster

import "shoal/internal/network/nodes"

// NodeTraffic is what a node has measured over the last few seconds.
type NodeTraffic struct {
	Ingest int64      `json:"ingest" doc:"Media from the node's sources, in bit/s."`
	Sent   int64      `json:"sent" doc:"Sent to viewers and restream targets, including pages, in bit/s; 0 without viewers."`
	Shared int64      `json:"shared" doc:"What the node's viewers report receiving from each other, in bit/s."`
	Feeds  []NodeFeed `json:"feeds" doc:"Links on which the node receives streams from other nodes."`
}

// NodeFeed is the link from an upstream node.
type NodeFeed struct {
	From    string `json:"from" doc:"Node ID."`
	BitRate int64  `json:"bitRate" doc:"All data received from that node, in bit/s."`
}

// TrafficOf returns the traffic in a node's status, or nil if it reports none.
func TrafficOf(s *nodes.SoftState) *NodeTraffic {
	if s.Traffic == nil {
		return nil
	}
	t := &NodeTraffic{Ingest: s.Traffic.Ingest, Sent: s.Traffic.Sent, Feeds: []NodeFeed{}}
	for _, feed := range s.Traffic.Feeds {
		t.Feeds = append(t.Feeds, NodeFeed(feed))
	}
	// Add up the peer-to-peer traffic of all the streams that the node has in memory (Held).
	for _, h := range s.Held {
		t.Shared += int64(h.Delivery.SavedBitrate)
	}
	return t
}
