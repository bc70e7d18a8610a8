package app

import (
	"context"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/members"
	"shoal/ingest/convert"
	"shoal/internal/config"
	"shoal/internal/network/forward"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/gallery"
	"shoal/internal/storage/objects"
	"shoal/internal/storage/replica"
	"shoal/internal/storage/retention"
	"shoal/internal/storage/trim"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
)

// setUpStorage builds the parts that store, replicate and expire recordings and thumbnails.
func (n *Node) setUpStorage(context.Context) (err error) {
	if n.store, err = blob.Open(n.cfg.Data, n.cfg.Storage, n.log, n.metrics); err != nil {
		return err
	}
	n.trims = trim.NewStore(n.cluster, n.cluster)
	o := replica.Options{
		Sections: n.trims.Section,
		Self:     n.agent.ID(), Config: n.cfg.Copies, Proposer: n.cluster, Facts: n.cluster, Catalog: n.catalog,
		Store: n.store, Nodes: n.shelves, Network: n.agent, Running: n.recordingNodes, Log: n.log, Metrics: n.metrics,
	}
	if !n.agent.Standalone() {
		if n.proxy, err = forward.New(n.agent.Open, n.metrics); err != nil {
			return err
		}
		o.Passer = n.proxy
	}
	if err := archived(&o, n.cfg, n.metrics); err != nil {
		return err
	}
	if n.copies, err = replica.New(o); err != nil {
		return err
	}
	n.keeper = retention.New(n.catalog, storage{n.store, n.copies}, retention.Time{
		Now: n.cluster.Now, Ages: n.openAges("replay-ages.json"),
	}, n.log)
	n.sandbox = sandbox.New(n.log, n.cfg.Data)
	n.converter = convert.New(n.sandbox)
	n.encoders = ffmpeg.NewEncoders(n.sandbox, n.log)
	n.gallery = gallery.New(n.catalog, n.copies, n.hub, replica.NewMovies(n.copies), n.sandbox, n.log)
	return nil
}

// recordingNodes returns the nodes that are recording a running broadcast.
func (n *Node) recordingNodes(session string) []string {
	for _, s := range n.lives.Running() {
		if s.Session == session {
			return []string{s.Node, s.Shadow}
		}
	}
	return nil
}

// shelves lists the cluster's nodes for recording replication.
func (n *Node) shelves(ctx context.Context) ([]replica.Node, error) {
	all, err := n.agent.Members(ctx)
	if err != nil {
		return nil, err
	}
	out := make([]replica.Node, len(all))
	for i, n := range all {
		out[i] = replica.Node{ID: n.ID, Media: n.Role == members.Media, Draining: n.Draining}
	}
	return out, nil
}

// storage wraps the blob store so that deletions apply to all nodes.
type storage struct {
	*blob.Store
	copies *replica.Manager
}

// Remove implements rest.Storage.
func (s storage) Remove(session string) error { return s.copies.Remove(session) }

// RemovePosters implements rest.Storage.
func (s storage) RemovePosters(video string) error { return s.copies.RemovePosters(video) }

// archived adds the S3 bucket to o, if one is configured.
func archived(o *replica.Options, cfg *config.Config, reg prometheus.Registerer) error {
	if cfg.S3.Endpoint == "" {
		return nil
	}
	b, err := objects.Open(cfg.S3.Objects(), reg)
	if err != nil {
		return err
	}
	o.Bucket, o.Indexes = b, filepath.Join(cfg.Data, "cache", "s3")
	return nil
}
