package app

import (
	"context"
	"errors"
	"io"
	"net"
	"path/filepath"
	"time"

	"shoal/cluster/agent"
	"shoal/federation/notices"
	"shoal/ingest/file"
	"shoal/ingest/normalize"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/uploads"
	"shoal/segmenter/cutter"
	"shoal/segmenter/recorder"
)

// newUploads builds the part that receives files and turns them into videos.
func (n *services) newUploads() (*uploads.Uploads, error) {
	hasSpace := func() bool {
		_, isAboveReserve := n.store.Free() // also false if the disk is unavailable
		return isAboveReserve
	}
	return uploads.New(uploads.Options{
		Folder: filepath.Join(n.cfg.Data, "uploads"), Self: n.agent.ID(), Catalog: n.catalog, Store: n.store, Sandbox: n.sandbox,
		Record:         packageUpload(recorder.Config{Room: hasSpace, CachesSamples: n.store.CachesSamples}),
		DiscardAttempt: n.replicas.Lifecycle.DiscardAttempt,
		IsUntracked:    n.replicas.Lifecycle.IsUntracked,
		Alive:          n.agent.Alive,
		NameOf:         n.statusBoard.NameOf,
		Busy:           func() bool { return n.hub.HasLive() && n.statusBoard.Overloaded() },
		FreeMemory:     n.statusBoard.Memory,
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

// packageUpload returns a function that stores ffmpeg's output for an upload in the same format as
// a live recording.
func packageUpload(cfg recorder.Config) func(context.Context, io.Reader, string, func(time.Duration)) (recording.Summary, error) {
	return func(ctx context.Context, r io.Reader, dir string, progress func(time.Duration)) (recording.Summary, error) {
		epoch := media.Epoch{N: 1} // a file is recorded in one run, so it has only the first epoch
		fileRecorder, err := recorder.NewFileRecorder(dir, epoch, cfg)
		if err != nil {
			return recording.Summary{}, err
		}
		segmenter := cutter.New(fileRecorder.Live(), epoch, fileRecorder.Position(), fileRecorder, cutter.Config{File: true})
		err = file.Play(ctx, r, progress, normalize.New(segmenter, normalize.Config{}))
		if uneven, ok := errors.AsType[*file.UnevenError](err); ok {
			err = &uploads.DiscontinuityError{End: uneven.End}
		}
		err = errors.Join(err, segmenter.Close())
		summary, closeErr := fileRecorder.Close()
		if err = errors.Join(err, closeErr); errors.Is(err, recorder.ErrNoRoom) {
			err = errors.Join(uploads.ErrNoSpace, err)
		}
		return summary, err
	}
}
