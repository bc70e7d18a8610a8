package simulation

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/fsm"
	"shoal/cluster/session"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/stations"
	"shoal/internal/event/talks"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/broadcast/register"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/storage/replica"
	"shoal/internal/storage/retention"
	"shoal/internal/sys/clock"
	"shoal/internal/testkit/assert"
	"shoal/relay/peer"
	"shoal/segmenter/cutter"
	"shoal/segmenter/replay"
)

const (
	grace        = 15 * time.Second
	replayLength = 30 * time.Second
)

// node is a board with a card and a removable recordings disk.
type node struct {
	cluster   *cluster
	id        string
	data      string
	unplugged string // where the disk's files are while it is unplugged
	db        *fsm.Machine
	applied   int      // guarded by cluster.mu
	process   *process // nil while the node is down; guarded by cluster.mu
}

// process is one run of a node.
type process struct {
	node     *node
	catalog  *catalog.Catalog
	replicas *replica.Manager
	relay    *peer.Relay
	library  *library.Library
	lives    *broadcast.Lives
	store    *blob.Store
	talks    *talks.Store
	starter  *talks.Starter
	handlers map[string]func(string, net.Conn)
	cancel   context.CancelFunc
	running  sync.WaitGroup
}

func newNode(c *cluster, id string) *node {
	n := &node{cluster: c, id: id, data: c.tempDir(), db: c.newDatabase()}
	c.t.Cleanup(func() { assert.NoError(c.t, n.db.Close()) })
	// The store writes these markers when its recordings are on a separate file system.
	assert.NoError(c.t, errors.Join(os.Mkdir(n.mountPoint(), 0o700), os.WriteFile(filepath.Join(n.mountPoint(), ".disk"), nil, 0o600),
		os.WriteFile(filepath.Join(n.data, "recordings-disk"), nil, 0o600)))
	return n
}

func (n *node) mountPoint() string { return filepath.Join(n.data, "recordings") }

// start connects the parts as package app does, unless the node is running.
func (n *node) start() {
	if n.process != nil {
		return
	}
	c, metrics, hub := n.cluster, prometheus.NewRegistry(), live.NewHub(live.DefaultConfig())
	log := slog.New(slog.NewTextHandler(c.t.Output(), nil)).With("at", n.id)
	p := &process{node: n, handlers: map[string]func(string, net.Conn){}}
	folder := filepath.Join(n.data, "cluster")
	queueOptions := offline.Options{Node: queueNode{process: p, Reader: n.db}, Self: n.id, Registry: c.registry, Enabled: func() bool { return false }}
	pending, queue := offline.OpenWithQueue(queueOptions, filepath.Join(folder, "offline.json"), log)
	p.catalog, p.talks = pending.Catalog, talks.New(queue, queue)
	p.library = library.New(p.catalog, nil, log)
	store, err := blob.Open(n.data, blob.Config{}, log, metrics)
	assert.NoError(c.t, errors.Join(err, os.MkdirAll(folder, 0o700)))
	p.replicas, err = replica.New(replica.Options{
		Self: n.id, Config: replica.Config{Copies: 2, Rate: 1 << 30}, Proposer: p, State: n.db, Catalog: p.catalog, Store: store,
		Nodes: p.members, Network: p, Log: log, Metrics: metrics,
	})
	assert.NoError(c.t, err)
	p.relay = peer.New(peer.Options{Self: n.id, Network: p, Hub: hub, Delays: delays{p}, Log: log, Source: func(id media.LiveID) (string, bool) {
		s, ok := p.lives.Get(id)
		return s.Node, ok && s.Node != "" && s.State.IsOpen()
	}})
	p.Handle(replica.Service, p.replicas.Handle)
	p.Handle(peer.Service, p.relay.Serve)
	limits := retention.New(p.catalog, stations.New(p, n.db), observedRemover{p.replicas, c.ledger}, nil, retention.Clock{
		Now: time.Now, Ages: clock.OpenAges(filepath.Join(n.data, "ages"), new(clock.Clock)),
		Warnings: clock.OpenAges(filepath.Join(n.data, "warnings"), new(clock.Clock)),
	}, log)
	claims := session.New(session.Options{Proposer: p, Reader: n.db, Self: n.id, Log: log, Peers: p, Certain: p.barrier, Folder: folder})
	reg := register.New(p.catalog, p.replicas, register.Options{Talks: p.talks, LengthFrom: p.replicas.LengthFrom})
	holds, err := talks.OpenHolds(n.data, p.talks, p.library, log)
	assert.NoError(c.t, err)
	p.lives = broadcast.New(broadcast.Options{
		Config: broadcast.Config{Grace: grace, Takeover: 3 * time.Second}, Hub: hub, Register: reg, Claims: claims,
		InUnrecordedTalk: p.library.InUnrecordedTalk, TalkHolds: holds, NextSegment: claims.NextSegment,
		Delays: delays{p}, OnAir: func(s broadcast.Status) { p.relay.StartDelay(s.ID) },
		Recorder: observedRecorder{replay.Recorder{Store: store, Replicas: p.replicas, Catalog: p.catalog, Log: log}, c.ledger},
		NewCutter: func(id media.LiveID, e media.Epoch, at media.Position, out broadcast.Output) broadcast.Cutter {
			return cutter.New(id, e, at, out, cutter.DefaultConfig())
		},
		Rollovers: &register.Rollovers{
			Register: reg, Catalog: p.catalog, OnReplay: func(string) { limits.Wake() },
			Length: func(context.Context, media.LiveID) (time.Duration, error) { return replayLength, nil },
		},
		Cluster: claims, Provisional: true, Shadows: p.relay, InUse: p.relay.Follows, Folder: folder, Log: log, Metrics: metrics,
	})
	p.replicas.Lifecycle.Recovery = &lifecycle.Recovery{
		Ready: func(ctx context.Context) (bool, error) { return true, p.barrier(ctx) }, Uncommitted: p.lives.IsUncommitted,
		ReplayName: func(context.Context, string) string { return "" }, OnVideo: func(string) {},
	}
	p.store = store
	p.starter = talks.NewStarter(talks.StarterOptions{Store: talks.New(pressProposer{queue, c}, queue), Lives: p.lives, Holds: holds})
	claims.SetLocal(p.lives)
	ctx, cancel := context.WithCancel(context.Background())
	p.cancel = cancel
	c.change(func() { n.process = p })
	assert.NoError(c.t, p.lives.Recover(ctx))
	p.running.Go(func() { p.starter.Run(ctx) })
	p.running.Go(func() { _ = pending.Run(ctx, queueNode{process: p}, func(string) bool { return false }) })
	for _, run := range []func(context.Context) error{
		p.lives.Run, p.replicas.Run, limits.Run, store.Run, func(ctx context.Context) error { return claims.Run(ctx, log) },
	} {
		p.running.Go(func() { _ = run(ctx) })
	}
}

// queueNode is a process as package offline sees it.
type queueNode struct {
	*process
	state.Reader
}

func (q queueNode) Consistent(ctx context.Context) error { return q.barrier(ctx) }
func (q queueNode) Quorum() bool                         { return q.barrier(context.Background()) == nil }
func (q queueNode) Isolated() bool                       { return !q.Quorum() }
func (q queueNode) Now() time.Time                       { return time.Now() }
func (q queueNode) Versions() state.Versions             { return q.node.db.Versions() }

func (q queueNode) Preview(c state.Command, f func(state.Querier, any, error) error) error {
	return q.node.db.Preview(c, time.Now(), f)
}

func (q queueNode) ReadPreview(latest func() state.Command, f func(state.Querier) error) error {
	return q.node.db.ReadPreview(latest, time.Now(), f)
}

func (q queueNode) RefreshPreviews(ctx context.Context, latest func() state.Command, onRefresh func()) {
	q.node.db.RefreshPreviews(ctx, latest, time.Now, onRefresh)
}

// kill stops a node abruptly. Its next process gets a copy of the files, so that nothing counts that
// this process writes while it is torn down.
func (n *node) kill() {
	p := n.process
	if p == nil {
		return
	}
	old := n.data
	n.data = n.snapshot(old)
	n.cluster.change(func() { n.process = nil })
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	p.cancel()
	p.lives.Close(ctx)
	p.relay.Close()
	p.running.Wait()
	synctest.Wait()
	assert.NoError(n.cluster.t, os.RemoveAll(old))
}

// snapshot copies a directory while no goroutine is running.
func (n *node) snapshot(dir string) string {
	synctest.Wait()
	copied := n.cluster.tempDir()
	assert.NoError(n.cluster.t, os.CopyFS(copied, os.DirFS(dir)))
	return copied
}

// unplug leaves an empty mount point. Writes to files that are still open are lost.
func (n *node) unplug() {
	if n.unplugged == "" {
		n.unplugged = n.snapshot(n.mountPoint())
		assert.NoError(n.cluster.t, errors.Join(os.RemoveAll(n.mountPoint()), os.Mkdir(n.mountPoint(), 0o700)))
	}
}

// plug mounts the disk again, which hides anything that was written to the mount point.
func (n *node) plug() {
	if n.unplugged != "" {
		synctest.Wait()
		assert.NoError(n.cluster.t, errors.Join(os.RemoveAll(n.mountPoint()), os.Rename(n.unplugged, n.mountPoint())))
		n.unplugged = ""
	}
}

// restore replaces the state of all nodes with a backup, and keeps their recordings.
func (c *cluster) restore(backup [][]byte) {
	for _, n := range c.nodes {
		n.kill()
		assert.NoError(c.t, errors.Join(n.db.Close(), os.RemoveAll(filepath.Join(n.data, "cluster"))))
		n.db, n.applied = c.newDatabase(), 0
	}
	c.log = slices.Clone(backup)
	for _, n := range c.nodes {
		assert.NoError(c.t, replica.Forget(c.t.Context(), operator{c}, n.id))
	}
	assert.NoError(c.t, catalog.New(operator{c}, c.nodes[0].db).EndRestoredSessions(c.t.Context()))
	c.heal()
}
