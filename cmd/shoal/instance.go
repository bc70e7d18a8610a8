package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/cluster"
	"shoal/cluster/members"
	"shoal/cluster/session"
	"shoal/cluster/state"
	"shoal/federation/delivery"
	"shoal/federation/follows"
	"shoal/federation/mirrors"
	"shoal/federation/moderation"
	"shoal/federation/notices"
	"shoal/federation/rest"
	"shoal/internal/catalog"
	"shoal/internal/catalog/faces"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/remarks"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/config"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/network/acme"
	"shoal/internal/storage/copies"
	"shoal/internal/storage/gallery"
)

// electing is how long a node waits, at its start, until it can take changes.
const electing = 30 * time.Second

// commands registers every command and schema of the replicated state.
func commands() *state.Registry {
	reg := state.NewRegistry()
	reg.Program = version
	catalog.Register(reg)
	session.Register(reg)
	acme.Register(reg)
	members.Register(reg)
	copies.Register(reg)
	follows.Register(reg)
	delivery.Register(reg)
	moderation.Register(reg)
	remarks.Register(reg)
	subscriptions.Register(reg)
	mirrors.Register(reg)
	notices.Register(reg)
	follows.RegisterDepartures(reg)
	faces.Register(reg)
	playlists.Register(reg)
	return reg
}

// provision sets the lives of a node's configuration up, and lets go of those of nodes that are no more.
func provision(ctx context.Context, cfg *config.Config, cat *catalog.Catalog, node *cluster.Node) error {
	lives := make([]catalog.Declared, len(cfg.Lives))
	for i, l := range cfg.Lives {
		lives[i] = catalog.Declared{
			UUID: string(l.ID()), Name: l.Name, Title: l.Title, Key: string(l.Key), Permanent: true, SaveReplay: l.Replay,
		}
	}
	var nodes []string
	for _, s := range node.Servers() {
		nodes = append(nodes, s.ID)
	}
	err := cat.Release(ctx, nodes)
	if err == nil {
		err = cat.Provision(ctx, node.Status().ID, lives)
	}
	if err != nil {
		return fmt.Errorf("set up the lives of the configuration: %w", err)
	}
	return nil
}

// declared are the lives of the configuration.
func declared(cfg *config.Config) []media.LiveID {
	all := make([]media.LiveID, len(cfg.Lives))
	for i, l := range cfg.Lives {
		all[i] = l.ID()
	}
	return all
}

// back says how far back viewers of a live may go.
type back struct{ catalog *catalog.Catalog }

func (b back) far() time.Duration {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	set, err := b.catalog.Settings(ctx)
	if err != nil {
		return 0
	}
	return set.Replays.DVR
}

// illustrated asks for pictures of replays as they appear.
type illustrated struct {
	*catalog.Catalog
	gallery *gallery.Gallery
}

// EndSession ends a broadcast in the catalog.
func (i illustrated) EndSession(ctx context.Context, e catalog.EndSession) (*catalog.Video, error) {
	v, err := i.Catalog.EndSession(ctx, e)
	if err == nil && v != nil {
		i.gallery.Want(v.UUID)
	}
	return v, err
}

// onAir asks for a picture of a live that begins.
func onAir(g *gallery.Gallery) func(broadcast.Status) {
	return func(s broadcast.Status) { g.Want(string(s.ID)) }
}

// nodeStatus shows the cluster's node to the interface.
type nodeStatus struct {
	node    *cluster.Node
	started time.Time
}

// Status implements rest.Node.
func (n nodeStatus) Status() rest.NodeStatus {
	s := n.node.Status()
	out := rest.NodeStatus{Node: s.ID, Leader: s.Leader, Term: s.Term, Applied: s.Applied, DiskFull: s.DiskFull, Started: n.started}
	if s.Err != nil {
		out.Error = s.Err.Error()
	}
	return out
}

// stateReady is a readiness check.
func stateReady(n *cluster.Node) func(context.Context) error {
	return func(context.Context) error {
		switch s := n.Status(); {
		case s.Err != nil:
			return s.Err
		case s.DiskFull:
			return errors.New("the disk is full: nothing can be changed until there is room")
		case s.Leader == "":
			return errors.New("no node leads the cluster")
		}
		return nil
	}
}
