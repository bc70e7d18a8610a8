package copies

import (
	"context"
	"errors"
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
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
)

// Service is the name of the streams over which nodes hand recordings to each other.
const Service = "copy"

// Node is a member of the cluster.
type Node struct {
	ID       string
	Media    bool // it keeps recordings; a witness does not
	Draining bool // it is to be emptied
}

// Network reaches the other nodes. The cluster's transport is one.
type Network interface {
	Alive(node string) bool
	Open(ctx context.Context, node, service string) (net.Conn, error)
}

// Catalog is what copies needs of the catalog.
type Catalog interface {
	Session(ctx context.Context, uuid string) (catalog.Session, error)
	Recording(ctx context.Context, session string) (catalog.Recording, error)
	Recordings(ctx context.Context, after string, limit int) ([]catalog.Recording, error)
	CorrectRecording(ctx context.Context, r catalog.Recording) (changed bool, err error)
	Video(ctx context.Context, ref string) (catalog.Video, error)
}

// Store is where this node's bytes are. blob.Store is one.
type Store interface {
	Recording(session string) (dir string, err error)
	Open(session string) (*recording.Recording, error)
	Sessions() ([]string, error)
	Writing() ([]string, error)
	Growing(session string) bool
	Settle(session string) error
	Remove(session string) error
	Beside(session string) (dir string, err error)
	Clear(session string) error
	Pending() ([]string, error)
	Free() (bytes int64, ok bool)
	Poster(video string, version int64, size blob.PosterSize) (path string, err error)
	PutPoster(video string, version int64, size blob.PosterSize, jpeg []byte) error
	Illustrated() ([]string, error)
	RemovePosters(video string) error
}

// Passer has another node answer a request; an error says that nothing was written. passon.Proxy is one.
type Passer interface {
	Pass(w http.ResponseWriter, r *http.Request, node string) error
}

// Options are what Copies is made of.
type Options struct {
	Self     string // this node's ID
	Config   Config
	Proposer state.Proposer
	Facts    state.Reader
	Catalog  Catalog
	Store    Store
	Nodes    func(context.Context) ([]Node, error) // the members, with this one; one or none while it is alone
	Network  Network
	Passer   Passer   // may be nil: then nothing is passed on
	Sections Sections // may be nil if nothing is trimmed
	// Running names the nodes that record a broadcast that is on the air, the best first; it may be nil.
	Running func(session string) []string
	// Bucket, which may be nil, has a copy of every recording beside the nodes; Indexes is a folder for the indexes of those that
	// are played from there. It is emptied.
	Bucket  Bucket
	Indexes string
	Log     *slog.Logger
	Metrics prometheus.Registerer
}

// Copies keeps the node's share of the recordings. Safe for concurrent use.
type Copies struct {
	self     string
	cfg      Config
	propose  state.Proposer
	facts    state.Reader
	catalog  Catalog
	store    Store
	nodes    func(context.Context) ([]Node, error)
	network  Network
	passer   Passer
	sections Sections
	running  func(session string) []string
	log      *slog.Logger
	metrics  *metrics
	now      func() time.Time
	pace     *pace
	archive  *archive // nil without a bucket

	wake    chan struct{} // something has changed that nobody else tells of
	serving chan struct{} // one for each stream that may be served
	asking  chan struct{} // one for each picture that may be fetched

	// of Run's goroutine
	last    glance
	told    int64                // up to when the deletions are done, Unix milliseconds
	seen    map[string]time.Time // when each node was last alive
	lacking map[string]time.Time // since when a recording has too few copies
	looked  map[pair]time.Time   // the notes of others' copies that were compared with ours
	mended  map[string]bool      // recordings that were repaired since the start
	failing bool                 // the last pass failed, which was logged

	complete *lru.Cache[string, struct{}] // see lacksSegments

	mu      sync.Mutex
	trouble map[string]trouble // of recordings that could not be fetched
	catches map[string]bool    // recordings that are being written, whose beginnings are fetched
	known   known              // copies that were looked up
	missing map[picture]time.Time
}

// pair is a recording on a node.
type pair struct{ session, node string }

// New makes Copies. It starts nothing and asks nobody.
func New(o Options) (*Copies, error) {
	c := &Copies{
		self: o.Self, cfg: o.Config, propose: o.Proposer, facts: o.Facts, catalog: o.Catalog, store: o.Store, nodes: o.Nodes,
		network: o.Network, passer: o.Passer, sections: o.Sections, running: o.Running, log: o.Log, now: time.Now, pace: newPace(o.Config.Rate),
		wake: make(chan struct{}, 1), serving: make(chan struct{}, maxServed), asking: make(chan struct{}, maxAsked),
		seen: map[string]time.Time{}, lacking: map[string]time.Time{}, looked: map[pair]time.Time{}, mended: map[string]bool{},
		trouble: map[string]trouble{}, catches: map[string]bool{}, missing: map[picture]time.Time{},
	}
	c.complete, _ = lru.New[string, struct{}](256) // the size is valid
	var err error
	if c.metrics, err = newMetrics(o.Metrics); err != nil {
		return nil, err
	}
	if o.Bucket == nil {
		return c, nil
	}
	if err := os.RemoveAll(o.Indexes); err != nil {
		return nil, fmt.Errorf("clear index cache directory: %w", err)
	}
	c.archive = newArchive(o)
	if c.archive.metrics, err = newArchiveMetrics(o.Metrics); err != nil {
		return nil, err
	}
	return c, nil
}

// Wake has Run look soon: a broadcast has ended, a node has come or gone. It does not block.
func (c *Copies) Wake() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
	c.archive.stir()
}

// members are the nodes; with a bucket, one that is alone is a member too.
func (c *Copies) members(ctx context.Context) ([]Node, error) {
	all, err := c.nodes(ctx)
	if err != nil {
		return nil, fmt.Errorf("list cluster members: %w", err)
	}
	if len(all) == 0 && c.archive != nil {
		all = []Node{{ID: c.self, Media: true}}
	}
	return all, nil
}

// alone says whether there is no other node.
func (c *Copies) alone(ctx context.Context) (bool, error) {
	nodes, err := c.nodes(ctx)
	if err != nil {
		return false, fmt.Errorf("list cluster members: %w", err)
	}
	return len(nodes) < 2, nil
}

// proposing bounds how long a deletion waits for the cluster to note it: less than a node has to stop.
const proposing = 4 * time.Second

// Remove deletes a recording on all nodes, also on those that are away. It is no mistake if there is none.
func (c *Copies) Remove(session string) error {
	return errors.Join(c.store.Remove(session), c.forget(session))
}

// RemovePosters deletes the pictures of a video that is gone on all nodes.
func (c *Copies) RemovePosters(video string) error {
	return errors.Join(c.store.RemovePosters(video), c.forget(video))
}

// forget has all nodes delete what has a UUID.
func (c *Copies) forget(uuid string) error {
	ctx, cancel := context.WithTimeout(context.Background(), proposing)
	defer cancel()
	if alone, err := c.alone(ctx); alone && c.archive == nil || err != nil {
		return err
	}
	if _, err := c.propose.Propose(ctx, forget{[]string{uuid}}); err != nil {
		return fmt.Errorf("delete replicas: %w", err)
	}
	return nil
}

// Forget strikes out the copies of a node that will not come back.
func (c *Copies) Forget(ctx context.Context, node string) error { return Forget(ctx, c.propose, node) }

// Forget is Copies.Forget for who has no Copies: a cluster that is made of a backup.
func Forget(ctx context.Context, p state.Proposer, node string) error {
	if _, err := p.Propose(ctx, forgetNode{node}); err != nil {
		return fmt.Errorf("unregister node's replicas: %w", err)
	}
	return nil
}
