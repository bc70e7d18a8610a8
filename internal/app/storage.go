package app

import (
	"context"
	"path/filepath"

	"shoal/cluster/state"
	"shoal/ingest/station"
	"shoal/internal/admin/bucketconfig"
	"shoal/internal/catalog/branding"
	"shoal/internal/catalog/offline"
	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/forward"
	"shoal/internal/network/uplink"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/gallery"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/storage/objects"
	"shoal/internal/storage/origin"
	"shoal/internal/storage/publishing"
	"shoal/internal/storage/replica"
	"shoal/internal/storage/retention"
	"shoal/internal/sys/sandbox"
	"shoal/segmenter/replay"
)

// storage holds the parts that store, replicate and expire recordings and thumbnails.
type storage struct {
	*identity
	hub       *live.Hub         // the live streams in memory
	store     *blob.Store       // recordings and thumbnails on this node's disk
	proxy     *forward.Proxy    // nil on a standalone node
	uplink    *uplink.Scheduler // orders what is sent to other machines
	replicas  *replica.Manager
	retention *retention.Enforcer
	sandbox   *sandbox.Sandbox
	brand     *branding.Source
	origins   *origin.Checker  // judges thumbnails, stills and other derived items
	gallery   *gallery.Gallery // generates thumbnails

	bucketLockedBy      string // the flag, variable or file line that sets the bucket, if any
	hasConfiguredBucket bool   // the bucket was not chosen in the browser
}

// openStorage opens the store of recordings, and builds the parts that manage its files.
func openStorage(ctx context.Context, id *identity) (_ *storage, err error) {
	n := &storage{identity: id, uplink: new(uplink.Scheduler), hub: live.NewHub(id.cfg.Live)}
	n.store, err = blob.OpenWith(n.cfg.Data, n.cfg.Storage, n.log, n.metrics, blob.Options{
		Upgraded:          n.upgradedTo(state.CommandSet070),
		IsLanguageDeleted: n.replayLanguages.IsDeleted,
	})
	if err != nil {
		return nil, err
	}
	n.serve(untilCanceled("recordings disk", n.store.Run))
	shows := station.Shows{Store: n.stations, Catalog: n.catalog}
	o := replica.Options{
		Self: n.agent.ID(), Config: n.cfg.Recordings, Proposer: n.queue, State: n.queue, Catalog: n.catalog,
		Store: n.store, Sections: n.trims.Section, Nodes: n.members.ForReplicas, Network: n.gatedNetwork(), Log: n.log, Metrics: n.metrics,
		Uplink: n.uplink, Fallbacks: shows,
		UploadsWait: n.bucketUploadsWait, Languages: n.replayLanguages,
		IsPublicServer: func() bool { return n.venue.IsPublicServer(n.later.statusBoard.Get()) },
		Running:        n.later.recordingNodes, Rewinding: n.later.isRewinding, Recovery: n.recordingRecovery(),
	}
	if !n.agent.Standalone() {
		if n.proxy, err = forward.New(n.agent.Open, n.metrics); err != nil {
			return nil, err
		}
		o.Forwarder = n.proxy
	}
	// Note whether the configuration sets the bucket before bucketconfig.Apply fills in n.cfg.S3
	// with the one that was chosen in the browser.
	n.hasConfiguredBucket = n.cfg.S3.Endpoint != ""
	if n.hasConfiguredBucket {
		n.bucketLockedBy = n.cfg.LockedBy("s3.endpoint")
	}
	bucketconfig.Apply(ctx, n.cfg, n.siteConfig, n.log)
	if n.cfg.S3.Endpoint != "" {
		if o.Bucket, err = objects.Open(n.cfg.S3.ClientConfig(), n.metrics); err != nil {
			return nil, err
		}
		o.IndexCacheDir = filepath.Join(n.cfg.Data, "cache", "s3")
	}
	o.DamageFile = filepath.Join(n.cfg.Data, "damaged-recordings.json")
	if n.replicas, err = replica.New(o); err != nil {
		return nil, err
	}
	n.retention = n.newRetention()
	n.sandbox = sandbox.New(n.log, n.cfg.Data)
	n.brand = branding.NewSource(n.catalog, n.siteConfig)
	n.origins = origin.NewChecker(n.queue, n.catalog, n.trims)
	n.gallery = gallery.New(gallery.Options{
		State: n.queue, Catalog: n.catalog, Origins: n.origins, Store: n.replicas, Streams: n.hub,
		Clips: replica.NewMediaInfo(n.replicas), Accent: n.brand.Accent, Sandbox: n.sandbox, Log: n.log,
	})
	return n, nil
}

func (n *storage) newRetention() *retention.Enforcer {
	keepingCopies := publishing.RetentionCatalog{Catalog: n.catalog, Publications: n.publishing}
	running := &retention.RunningRecordings{
		Catalog: n.catalog, Store: n.store, State: n.queue, Talks: n.talks, Trims: n.trims, Policy: replay.DiskPolicy(n.settings),
		IsLocal: func(stream string) bool {
			lives := n.later.lives.Get()
			return lives != nil && lives.IsLocal(media.LiveID(stream))
		},
		DeleteProvisional: func(ctx context.Context, video string) error {
			_, err := n.catalog.DeleteVideo(offline.Essential(ctx), video)
			return err
		},
	}
	ages := retention.Clock{Now: n.cluster.Now, Ages: n.openAges("replay-ages.json"), Warnings: n.openAges("warning-ages.json")}
	return retention.New(keepingCopies, n.stations, n.replicas, running, ages, n.log)
}

// recordingRecovery configures the job that creates videos for recordings that have none. The job
// must skip the recordings of broadcasts and uploads that the catalog does not know yet. Those
// parts are built in later steps, so the callbacks reach them through n.later.
func (n *database) recordingRecovery() *lifecycle.Recovery {
	later := &n.later.services
	return &lifecycle.Recovery{
		Ready: func(ctx context.Context) (bool, error) {
			if later.Get() == nil {
				return false, nil // the node is still being built
			}
			return n.startup.MayRecover(ctx)
		},
		Uncommitted: func(session string) bool {
			return later.Get().lives.IsUncommitted(session) || later.Get().uploads.HasFile(session)
		},
		Provisional: n.queue.ChangesVideos,
		ReplayName:  func(ctx context.Context, session string) string { return later.Get().register.ReplayName(ctx, session) },
		OnVideo:     func(video string) { later.Get().replaySaved(video) },
	}
}

// clusterStore wraps the blob store so that deletions apply to all nodes.
type clusterStore struct {
	*blob.Store
	replicas *replica.Manager
}

func (s clusterStore) Remove(session string) error      { return s.replicas.Remove(session) }
func (s clusterStore) RemovePosters(video string) error { return s.replicas.RemovePosters(video) }
