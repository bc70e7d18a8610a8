package app

import (
	"context"
	"slices"

	"shoal/cluster/members"
	"shoal/federation/notices"
	"shoal/ingest/ladder"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// setUpLadder creates the ladder, which every session feeds, and this node's worker.
func (n *Node) setUpLadder() {
	worker := ladder.NewWorker(n.sandbox, n.encoders)
	n.onClose(worker.Close)
	n.agent.Handle(ladder.Service, worker.Serve)
	n.ladder = ladder.New(ladder.Options{Worker: worker, Peers: n.transcodingPeers, Open: n.agent.Open})
}

// transcodingPeers returns the other nodes of this site. A rung elsewhere would send the source
// over the link that sites exist to spare.
func (n *Node) transcodingPeers() (peers []string) {
	online, _ := n.agent.MediaNodes()
	self := slices.IndexFunc(online, func(m members.Node) bool { return m.ID == n.agent.ID() })
	for i, m := range online {
		if self >= 0 && i != self && !m.Draining && m.Site == online[self].Site {
			peers = append(peers, m.ID)
		}
	}
	return peers
}

func (n *Node) notifyDroppedRung(ctx context.Context, stream media.LiveID) {
	inbox := notices.New(n.cluster, n.cluster, n.cluster.Now)
	if err := inbox.AboutStream(ctx, string(stream), notices.RungDropped); err != nil && ctx.Err() == nil {
		n.log.Warn("failed to notify the owner of a dropped rendition", "stream", stream, "error", err)
	}
}

// tappedSink passes a normalizer's output to its broadcast and then to the ladder.
type tappedSink struct {
	*broadcast.Feed
	tap *ladder.Tap
}

func (s tappedSink) Begin(b media.Begin) error {
	err := s.Feed.Begin(b)
	if err == nil {
		s.tap.Begin(b)
	}
	return err
}

func (s tappedSink) Unit(u media.Unit) error {
	err := s.Feed.Unit(u)
	if err == nil {
		s.tap.Unit(u)
	}
	return err
}
