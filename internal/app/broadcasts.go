package app

import (
	"context"
	"path/filepath"
	"sync"

	"shoal/ingest"
	"shoal/ingest/fallback"
	"shoal/ingest/ladder"
	"shoal/ingest/normalize"
	"shoal/internal/catalog/library"
	"shoal/internal/live/audience"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/broadcast/register"
	"shoal/internal/live/broadcast/remote"
	"shoal/internal/live/titles"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/storage/gallery"
	"shoal/internal/storage/replica"
	"shoal/relay/hls"
	"shoal/relay/lookup"
	"shoal/relay/peer"
	"shoal/segmenter/cutter"
	"shoal/segmenter/recorder"
	"shoal/segmenter/replay"
)

// setUpBroadcasts builds the live path between sources and outputs, and recovers the broadcasts
// that were running when the node last stopped.
func (n *Node) setUpBroadcasts(ctx context.Context) error {
	n.audience = audience.New(audience.DefaultConfig(), n.metrics)
	n.titles = n.newTitles()
	n.library = library.New(n.catalog, n.auth, n.log)
	n.source.Lives, n.source.Gate = n.hub, lookup.Gate{Library: n.library}
	n.source.OnViewer = n.countViewer
	recorded, err := recorder.NewMetrics(n.metrics)
	if err != nil {
		return err
	}
	reg := register.New(n.catalog, n.keeper.Discard)
	reg.Now, reg.OnReplay = n.cluster.Now, n.gallery.Want
	rehearsals := register.Rehearsals{Register: reg, Catalog: n.offline}
	o := broadcast.Options{
		Config: n.cfg.Broadcast, Hub: n.hub, Claims: n.claims, Cut: cut,
		Register: rehearsals, HasFallback: fallback.Configured(n.settings), Absence: rehearsals.Absence,
		Recorder: replay.Recorder{
			Store: n.store, Replicas: n.copies, Catalog: n.catalog, Metrics: recorded, Log: n.log,
			NodeOffline: func() bool { _, offline := n.agent.MediaNodes(); return len(offline) > 0 },
		},
		Fits:  n.capacity.AdmitStream,
		OnAir: onAir(n.gallery, n.titles),
		Log:   n.log, Metrics: n.metrics,
	}
	n.setUpRollover(&o, reg)
	if !n.agent.Standalone() {
		n.relay = n.newRelay()
		n.source.Lives = n.relay
		o.Cluster, o.Provisional, o.Draining = n.claims, true, n.agent.RefusesEncoders
		o.OnUncommittedEnd = n.endedOffline
		o.Shadows, o.Held, o.Folder = n.relay, n.relay.Follows, filepath.Join(n.cfg.Data, "cluster")
	}
	n.lives = broadcast.New(o)
	n.keeper.Uncommitted = n.lives.Uncommitted
	n.closeBroadcasts = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
		defer cancel()
		n.lives.Close(ctx)
	})
	n.onClose(n.closeBroadcasts)
	if !n.agent.Standalone() {
		// Both services read n.lives, and other nodes may need them to finish their own recovery.
		n.agent.Handle(replica.Service, n.copies.Handle)
		n.agent.Handle(peer.Service, n.relay.Serve)
	}
	n.claims.Attend(n.lives)
	if err := n.lives.Recover(ctx); err != nil {
		return err
	}
	n.setUpLadder()
	n.publish = opener(n.lives, n.ladder, normalize.NewMetrics(n.metrics))
	n.controller = remote.New(n.lives, remote.Options{
		Self: n.agent.ID(), Open: n.agent.Open, Draining: n.agent.RefusesEncoders, Peers: n.agent.OnlinePeers,
		DrainRecordings: func(ctx context.Context) error { return n.copies.Drain(ctx, nil) },
	})
	n.agent.Handle(remote.Service, n.controller.Serve)
	return nil
}

// closeBroadcastsOnStop flushes the broadcasts after the sources stop and before the outputs do.
func closeBroadcastsOnStop(n *Node) error {
	// Without quorum this takes all of stopTimeout. That is no failure, because the next start
	// finishes the work, so it runs in stop, where the group does not time it out.
	stopped := make(chan struct{})
	n.serve(actor{"running broadcasts", func() error { <-stopped; return nil }, func(context.Context) error {
		close(stopped)
		n.closeBroadcasts()
		return nil
	}})
	return nil
}

var _ hls.Follower = (*peer.Relay)(nil)

// newRelay returns the relay that pulls streams from other nodes.
func (n *Node) newRelay() *peer.Relay {
	router := &peer.Router{
		Self: n.agent.ID(), Index: n.cluster.Index,
		Owners: func() map[media.LiveID]string {
			owners := map[media.LiveID]string{}
			for _, s := range n.lives.Running() {
				if s.Node != "" {
					owners[s.ID] = s.Node
				}
			}
			return owners
		},
		Online: func() (all []peer.Node) {
			online, _ := n.agent.MediaNodes()
			for _, m := range online {
				all = append(all, peer.Node{ID: m.ID, Site: m.Site})
			}
			return all
		},
	}
	return peer.New(peer.Options{
		Self: n.agent.ID(), Network: n.agent, Hub: n.hub, Source: router.Source, Others: router.Others,
		WireVersion: func(node string) (int, bool) {
			m, ok := n.agent.MediaNode(node)
			return m.Wire[1], ok
		},
		Log: n.log, Metrics: n.metrics,
	})
}

// cut creates a broadcast's segmenter.
func cut(id media.LiveID, e media.Epoch, at media.Position, out broadcast.Output) broadcast.Cutter {
	return cutter.New(id, e, at, out, cutter.DefaultConfig())
}

// opener returns the ingest.Open that connects an encoder to a broadcast through a normalizer.
func opener(lives *broadcast.Lives, l *ladder.Ladder, m *normalize.Metrics) ingest.Open {
	return func(ctx context.Context, r broadcast.Request) (ingest.Session, error) {
		s, err := lives.Connect(ctx, r)
		if err != nil {
			return nil, err
		}
		cfg := normalize.Config{Metrics: m, FillGaps: true, Resumed: s.Resumed(), OnUnreadable: s.Unreadable}
		tap := l.Tap(s.Live())
		return encoderSession{s, normalize.New(tappedSink{s, tap}, cfg), tap}, nil
	}
}

// encoderSession implements ingest.Session with a normalizer that feeds a broadcast.
type encoderSession struct {
	*broadcast.Feed
	*normalize.Normalizer
	tap *ladder.Tap
}

var _ ingest.Rejecter = encoderSession{}

// Announce passes on the encoder's metadata.
func (s encoderSession) Announce(a ingest.Announcement) {
	s.Normalizer.Announce(a)
	s.Announced(vitals.Announcement{Video: a.Video, Audio: a.Audio, Mismatch: a.AudioMismatch})
}

// Packet passes on a packet, and then the frames that the ladder has finished.
func (s encoderSession) Packet(p ingest.Packet) error {
	err := s.Normalizer.Packet(p)
	s.tap.Drain(s.Normalizer.Packet)
	return err
}

// Close ends the session. If the encoder may reconnect, it first pads the tracks to equal length.
func (s encoderSession) Close(d broadcast.Departure) {
	s.tap.Close(s.Normalizer.Packet)
	if d != broadcast.Goodbye || s.StaysOpen() {
		s.Feed.Flush(s.Normalizer.Flush)
	}
	s.Feed.Close(d)
}

// onAir returns a callback that requests a thumbnail for a starting stream and clears the previous
// encoder's title.
func onAir(g *gallery.Gallery, t *titles.Store) func(broadcast.Status) {
	return func(s broadcast.Status) {
		g.Want(string(s.ID))
		t.Begin(s.ID, s.Session)
	}
}

// endedOffline implements broadcast.Options.OnUncommittedEnd.
func (n *Node) endedOffline(ctx context.Context, id media.LiveID, session string) {
	if err := n.offline.BroadcastEnded(ctx, string(id), session); err != nil {
		n.log.Warn("failed to return stream to rehearsal", "video", id, "error", err)
	}
}
