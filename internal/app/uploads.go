package app

import (
	"context"
	"net"
	"path/filepath"
	"time"

	"shoal/cluster/agent"
	"shoal/federation/notices"
	"shoal/internal/admin/uploadmedia"
	"shoal/internal/storage/uploads"
	"shoal/segmenter/recorder"
)

// newUploads builds the part that receives files and turns them into videos.
func (n *services) newUploads() (*uploads.Uploads, error) {
	hasSpace := func() bool {
		_, isAboveReserve := n.store.Free() // also false if the disk is unavailable
		return isAboveReserve
	}
	files := uploadmedia.Recorder{Config: recorder.Config{Room: hasSpace, CachesSamples: n.store.CachesSamples}}
	return uploads.New(uploads.Options{
		Folder: filepath.Join(n.cfg.Data, "uploads"), Self: n.agent.ID(), Catalog: n.catalog, Store: n.store, Sandbox: n.sandbox,
		Record:    files.Record,
		Lifecycle: n.replicas.Lifecycle,
		Statuses:  n.statusBoard,
		Alive:     n.agent.Alive,
		Busy:      func() bool { return n.hub.HasLive() && n.statusBoard.Overloaded() },
		ReplicaCandidates: func() []string {
			if n.cfg.Recordings.Copies < 2 {
				return nil
			}
			return n.statusBoard.PeersByLoad()
		},
		Open: func(ctx context.Context, node string) (net.Conn, error) {
			return n.agent.Open(ctx, node, uploads.Service)
		},
		OnCover: n.gallery.SetDefault, OnTags: n.tracks.SetTags, OnLoudness: n.stations.SetLoudness,
		OnSilence: n.tracks.SetSilence,
		OnTrackLost: func(ctx context.Context, video string) error {
			return n.notices.AboutStream(ctx, video, notices.TrackLeftOut)
		},
		OnReady: func(video string) {
			n.replicas.Wake()
			n.gallery.Want(video) // queues a thumbnail
		},
		Now: time.Now, Log: n.log,
	})
}

// runUploads processes uploads, after waiting until the replicated state is up to date. It waits
// because, after a power cut, this node's database can lack the video of a recent upload. The
// upload would then be recovered as a private video.
func (n *services) runUploads(ctx context.Context) error {
	if n.setupPending && agent.RetryCommit(ctx, n.cluster.Consistent) != nil {
		<-ctx.Done() // returning earlier would stop the whole node
		return nil
	}
	return n.uploads.Run(ctx)
}
