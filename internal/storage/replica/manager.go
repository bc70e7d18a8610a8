package replica

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/network/uplink"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/lifecycle"
)

// Service is the node-to-node service that transfers recordings and thumbnails.
const Service = "copy"

// Node is a member of the cluster.
type Node struct {
	ID       string
	Media    bool // the node stores recordings; false for a witness, which only votes
	Draining bool // the node is handing over its recordings before it leaves the cluster

	publicServer bool // set only for this node; see Options.IsPublicServer
}

// Network connects to the other nodes. The cluster's transport implements it.
type Network interface {
	// Alive reports whether a node is reachable.
	Alive(node string) bool
	// Open opens a stream to a service on a node.
	Open(ctx context.Context, node, service string) (net.Conn, error)
}

// Catalog is the part of the catalog that this package uses.
type Catalog interface {
	lifecycle.Catalog
	Session(ctx context.Context, uuid string) (catalog.Session, error)
	IsAbandoned(ctx context.Context, session string) (bool, error)
	Recording(ctx context.Context, session string) (catalog.Recording, error)
	Recordings(ctx context.Context, after string, limit int) ([]catalog.Recording, error)
	Video(ctx context.Context, ref string) (catalog.Video, error)
	VideoOfRecording(ctx context.Context, session string) (catalog.Video, error)
}

// Store holds this node's files; blob.Store implements it and documents its methods. A "poster" is
// a video's thumbnail.
type Store interface {
	lifecycle.Store
	InProgress() ([]string, error)
	StagedSessions() ([]string, error)
	RemoveStagingIfEmpty(session string)
	Poster(video string, version int64, size blob.PosterSize) (path string, err error)
	PutPoster(video string, version int64, size blob.PosterSize, jpeg []byte) error
	VideosWithPosters() ([]string, error)
	RemovePosters(video string) error
}

// Forwarder proxies a request to another node; forward.Proxy implements it. An error means that
// nothing was written to the response.
type Forwarder interface {
	Pass(w http.ResponseWriter, r *http.Request, node string) error
}

// Options configures a Manager.
type Options struct {
	Self     string // this node's ID
	Config   Config
	Proposer state.Proposer
	State    state.Reader
	Catalog  Catalog
	Store    Store
	// Nodes lists the members, including this one. On a single node it may return none.
	Nodes     func(context.Context) ([]Node, error)
	Network   Network
	Forwarder Forwarder // if nil, requests are not proxied
	Sections  Sections  // may be nil if nothing is trimmed
	// Languages may be nil if no language is deleted. The Store must hide the same ones.
	Languages DeletedLanguages
	// Running, if set, lists the nodes that are recording a live broadcast, best first.
	Running func(session string) []string
	// IsPublicServer, if set, reports whether this node must be able to play every recording while the
	// venue's nodes are off.
	IsPublicServer func() bool
	// Recovery, Rewinding and Fallbacks are passed on to lifecycle.Options.
	Recovery  *lifecycle.Recovery
	Rewinding func(session string) bool
	Fallbacks lifecycle.Fallbacks
	// Uplink, if set, makes uploads to the bucket yield to live media.
	Uplink *uplink.Scheduler
	// Bucket, if set, stores a replica of every recording. IndexCacheDir is a directory that caches
	// the indexes of recordings played from the bucket. New empties that directory.
	Bucket        Bucket
	IndexCacheDir string
	// DamageFile, if set, is the path of the file that remembers damaged recordings.
	DamageFile string
	// UploadsWait, if set, reports that nothing may be added to the bucket now. Deletions continue.
	UploadsWait func(context.Context) bool
	Log         *slog.Logger
	Metrics     prometheus.Registerer
}

// Manager maintains this node's share of the replicas. It is safe for concurrent use.
type Manager struct {
	// Lifecycle deletes and recovers the local recordings. Run drives its sweeps.
	Lifecycle *lifecycle.Manager

	uploadsWait    func(context.Context) bool    // may be nil
	recordingNodes func(session string) []string // may be nil
	isPublicServer func() bool                   // may be nil

	self       string
	cfg        Config
	proposer   state.Proposer
	state      state.Reader
	catalog    Catalog
	store      Store
	nodes      func(context.Context) ([]Node, error)
	network    Network
	forwarder  Forwarder
	sections   Sections
	languages  DeletedLanguages
	uplink     *uplink.Scheduler
	log        *slog.Logger
	metrics    *metrics
	now        func() time.Time
	limiter    *rateLimiter
	archive    *archive // nil without a bucket
	verifier   *verifier
	damageFile string
	survey     *survey

	wake       chan struct{} // wakes Run
	serveSlots chan struct{} // semaphore for requests being served
	fetchSlots chan struct{} // semaphore for thumbnail fetches

	// Only Run's goroutine uses these fields.
	lastPass    passInputs
	deletedUpTo int64                // deletions are done up to this time, in Unix ms
	lastAlive   map[string]time.Time // when each node was last alive
	// underReplicatedSince holds the time since which each recording has had too few replicas.
	underReplicatedSince map[string]time.Time
	// compared holds the Replica.At of each remote replica that was already compared.
	compared     map[replicaKey]time.Time
	repaired     map[string]int64      // the size of each recording when it was last repaired
	healRetries  map[string]retryState // backoff, by damaged session
	erasedAtSize map[languageKey]int64 // the recording's size when it was last found to lack the language
	failsToErase bool                  // eraseLanguages has failed, and that was logged
	failing      bool                  // the last pass failed and was logged

	knownComplete *lru.Cache[string, struct{}] // cached negative results of lacksSegments and fallsShort

	mu                sync.Mutex
	retries           map[string]retryState // backoff, by session
	backfills         map[string]bool       // sessions with a Backfill in progress
	cache             lookupCache           // cache of replica lookups
	missingThumbnails map[thumbnail]time.Time
}

// replicaKey identifies a replica.
type replicaKey struct{ session, node string }

// New returns a Manager. It starts no goroutines and makes no requests.
func New(o Options) (*Manager, error) {
	if o.Languages == nil {
		o.Languages = noDeletedLanguages{}
	}
	m := &Manager{
		uploadsWait:          o.UploadsWait,
		recordingNodes:       o.Running,
		isPublicServer:       o.IsPublicServer,
		self:                 o.Self,
		cfg:                  o.Config,
		proposer:             o.Proposer,
		state:                o.State,
		catalog:              o.Catalog,
		store:                o.Store,
		nodes:                o.Nodes,
		network:              o.Network,
		forwarder:            o.Forwarder,
		sections:             o.Sections,
		languages:            o.Languages,
		erasedAtSize:         map[languageKey]int64{},
		uplink:               o.Uplink,
		log:                  o.Log,
		now:                  time.Now,
		limiter:              newRateLimiter(o.Config.Rate),
		damageFile:           o.DamageFile,
		verifier:             newVerifier(),
		survey:               &survey{stalls: map[string]stall{}},
		wake:                 make(chan struct{}, 1),
		serveSlots:           make(chan struct{}, maxConcurrentRequests),
		fetchSlots:           make(chan struct{}, maxThumbnailFetches),
		lastAlive:            map[string]time.Time{},
		underReplicatedSince: map[string]time.Time{},
		compared:             map[replicaKey]time.Time{},
		repaired:             map[string]int64{},
		retries:              map[string]retryState{},
		backfills:            map[string]bool{},
		missingThumbnails:    map[thumbnail]time.Time{},
	}
	m.Lifecycle = lifecycle.New(lifecycle.Options{
		Self: o.Self, Catalog: o.Catalog, Store: o.Store, HasTombstone: m.isDeleted, OnExtended: m.markChanged, Log: o.Log,
		Fallbacks: o.Fallbacks,
		Recovery:  o.Recovery, Rewinding: o.Rewinding,
		IsUnexplained: m.isUnexplained, Now: func() time.Time { return m.now() },
	})
	m.knownComplete, _ = lru.New[string, struct{}](256) // the size is valid
	var err error
	if m.metrics, err = newMetrics(o.Metrics); err != nil {
		return nil, err
	}
	if o.Bucket == nil {
		return m, nil
	}
	if err := os.RemoveAll(o.IndexCacheDir); err != nil {
		return nil, fmt.Errorf("clear index cache directory: %w", err)
	}
	m.archive = newArchive(o)
	if m.archive.metrics, err = newArchiveMetrics(o.Metrics); err != nil {
		return nil, err
	}
	return m, nil
}

// Wake makes Run and RunArchive check for work, for example after a broadcast ends or a node's
// status changes. It does not block.
func (m *Manager) Wake() {
	m.Lifecycle.Rescan()
	select {
	case m.wake <- struct{}{}:
	default:
	}
	m.archive.wakeUp()
}

// members returns the cluster's members. A standalone node with a bucket counts as a member.
func (m *Manager) members(ctx context.Context) ([]Node, error) {
	all, err := m.nodes(ctx)
	if err != nil {
		return nil, fmt.Errorf("list cluster members: %w", err)
	}
	if len(all) == 0 && m.archive != nil {
		all = []Node{{ID: m.self, Media: true}}
	}
	return all, nil
}

// isSingleNode reports whether there are no other nodes.
func (m *Manager) isSingleNode(ctx context.Context) (bool, error) {
	nodes, err := m.nodes(ctx)
	if err != nil {
		return false, fmt.Errorf("list cluster members: %w", err)
	}
	return len(nodes) < 2, nil
}

// Forget unregisters the replicas of a node that will not return.
func (m *Manager) Forget(ctx context.Context, node string) error {
	return Forget(ctx, m.proposer, node)
}

// Forget is like Manager.Forget, for callers without a Manager, such as a restore from a backup.
func Forget(ctx context.Context, p state.Proposer, node string) error {
	if _, err := p.Propose(ctx, forgetNode{node}); err != nil {
		return fmt.Errorf("unregister node's replicas: %w", err)
	}
	return nil
}
