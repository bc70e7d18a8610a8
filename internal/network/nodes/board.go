package nodes

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/sys/retry"
)

// SampleInterval is how often a node samples its own status and reads the other nodes' statuses.
// Heartbeats carry the changes.
const SampleInterval = time.Second

// systemSampleEvery is the number of samples that share one reading of /proc and /sys. Linux
// updates the load average only every five seconds.
const systemSampleEvery = 5

// Member is a cluster node as recorded in the replicated state.
type Member struct {
	ID, Name  string
	Role      string   // Media or Witness
	Addresses []string // where other nodes reach it, host:port
	Site      string   // name of its local network; "" if unknown
	URL       string   // base URL for viewers; "" if it has none
	RTMP      []string // where encoders reach it: host:port or rtmp://host:port
	Version   string   // software version that it last registered
	Commands  int      // highest command set version that it supports; 0 if unknown
	Draining  bool
	Joined    time.Time
}

// Node roles. A media node ingests, stores and serves streams. A witness only votes in Raft.
const (
	Media   = "media"
	Witness = "witness"
)

// Quorum is the status of the Raft cluster. Generation increases when the cluster is formed again
// by a restore or a forced promotion. The command set is the set of Raft log commands that nodes
// can apply.
type Quorum struct {
	Leader     string // ID; "" while there is none
	Reached    bool   // this node is in contact with a majority
	Generation uint64
	Commands   int // active command set version
	Servers    []Server
}

// Server is a member of the Raft configuration.
type Server struct {
	ID    string
	Voter bool
}

// JoinToken allows nodes to join the cluster.
type JoinToken struct {
	ID      string
	Role    string
	Expires time.Time
	Uses    int
	Text    string // the secret to enter on the new node; set only when the token is created
}

// Link is this node's connection to another node.
type Link struct {
	ID        string
	Alive     bool
	Since     time.Time // when Alive last changed
	LastHeard time.Time // zero if never
	Address   string    // remote address; "" if not connected
	RTT       time.Duration
	MinRTT    time.Duration
	// Byte counts since the node became a peer.
	SentBytes, ReceivedBytes int64
}

// Network distributes each node's encoded SoftState. cluster/transport.Transport implements it.
type Network interface {
	// SetSoft publishes this node's status (its soft state).
	SetSoft([]byte)
	// Soft returns a node's latest status, or nil, and the time of the last contact with the node.
	Soft(node string) ([]byte, time.Time)
	Alive(node string) bool
}

// Options configures a Board. A standalone node can omit all fields that are marked "may be nil".
type Options struct {
	Self    string // this node's ID
	Name    string // display name, until the replicated state has one
	Version string
	URL     string // base URL for viewers, until the replicated state has one
	// Ports where this node listens; 0 for none.
	RTMPPort, HTTPPort uint16
	HTTPSPort          func() uint16 // HTTPS can be turned on while the node runs. May be nil.
	HTTPAddr           netip.Addr    // HTTP's bind address; zero for all addresses
	Started            time.Time

	// Disk reports the space for recordings. low means that recording is suspended. May be nil.
	Disk func() (free, total int64, low bool)
	// Full reports whether this node refuses new viewers. May be nil.
	Full func() bool
	// Viewers returns this node's viewer count. May be nil.
	Viewers func() int
	// Bandwidth returns this node's uplink budget and the total bit rate that it ingests, both in
	// bit/s (see Connectivity). May be nil.
	Bandwidth func() (uplink, ingest int64)
	// Traffic returns the bit/s that this node's sources send now, and the bytes that it has sent to
	// viewers so far. May be nil.
	Traffic func() (ingest, sentBytes int64)
	// Held lists the live streams in this node's memory. May be nil.
	Held func() []HeldStream
	// RemoteViewers returns the remote viewer counts, which other instances have reported to this
	// node. May be nil.
	RemoteViewers func() []RemoteViewerCount

	// Members lists the nodes of the cluster, including this node. May be nil.
	Members func(context.Context) ([]Member, error)
	Network Network       // may be nil
	Quorum  func() Quorum // may be nil
	Links   func() []Link // may be nil
	// Claim returns the IDs of the node that ingests a stream and of its standby node ("" for
	// none). May be nil.
	Claim func(live string) (owner, shadow string, ok bool)
	// AtVenue reports whether another node, usually a public server, was chosen as the cluster's
	// only voter, so that the given node is presumably at a venue. May be nil.
	AtVenue func(node string) bool

	Log *slog.Logger
}

// Board is the cluster's status table: it samples this node's status and collects the statuses of
// the other nodes. It is safe for concurrent use.
type Board struct {
	o      Options
	system systemStats
	now    func() time.Time

	local         atomic.Pointer[SoftState]
	members       atomic.Pointer[[]Member] // the member list that was last read
	remoteViewers atomic.Pointer[viewerCounts]
	rates         rates
	parsed        statusCache

	// Only Run uses these.
	samples         uint
	sent            rate      // to viewers
	machine         SoftState // the latest load, temperature and memory
	listErrorLogged bool      // a failure to list members was logged
}

// New returns a Board. It knows only this node until Run has taken its first sample.
func New(o Options) *Board {
	b := &Board{o: o, system: newSystemStats(), now: time.Now}
	b.rates.byNode = map[string]*rate{}
	b.parsed.byNode = map[string]cachedStatus{}
	b.local.Store(&SoftState{Started: o.Started, Version: o.Version})
	b.members.Store(&[]Member{})
	b.remoteViewers.Store(&viewerCounts{})
	return b
}

// Run updates the board every second until ctx ends, and returns ctx's error.
func (b *Board) Run(ctx context.Context) error {
	for range retry.Poll(ctx, SampleInterval) {
		b.refresh(ctx)
	}
	return ctx.Err()
}

// refresh samples and publishes this node's status, and refreshes the member list.
func (b *Board) refresh(ctx context.Context) {
	defer b.sumViewers() // last, so that it sees the new status and members
	status := b.sampleLocal()
	b.local.Store(&status)
	if b.o.Network != nil {
		b.o.Network.SetSoft(status.Append(nil)) // publish the encoded status
	}
	if b.o.Links != nil {
		b.rates.sample(b.o.Links(), b.now())
	}
	if b.o.Members == nil {
		return
	}
	all, err := b.o.Members(ctx)
	switch {
	case err == nil:
		b.members.Store(&all)
		b.parsed.retain(all)
		b.listErrorLogged = false
	case !b.listErrorLogged && !errors.Is(err, context.Canceled):
		b.listErrorLogged = true
		b.o.Log.WarnContext(ctx, "failed to list cluster nodes; keeping the previous list", "error", err)
	}
}

func (b *Board) sampleLocal() SoftState {
	if b.samples%systemSampleEvery == 0 {
		b.machine = SoftState{Load: b.system.load(), Temperature: b.system.temperature(), Memory: b.system.memory()}
	}
	b.samples++
	s := SoftState{
		Load: b.machine.Load, Cores: b.system.cores, Temperature: b.machine.Temperature, Memory: b.machine.Memory,
		Started: b.o.Started, Version: b.o.Version,
		RTMPPort: b.o.RTMPPort, HTTPPort: b.o.HTTPPort, HTTPAddr: b.o.HTTPAddr,
		Connectivity: b.sampleConnectivity(),
	}
	if b.o.HTTPSPort != nil {
		s.HTTPSPort = b.o.HTTPSPort()
	}
	if b.o.Disk != nil {
		s.Disk.Free, s.Disk.Total, s.DiskLow = b.o.Disk()
	}
	s.Full = b.o.Full != nil && b.o.Full()
	if b.o.Held != nil {
		s.Held = b.o.Held()
	}
	if b.o.Viewers != nil {
		s.Viewers = b.o.Viewers()
	}
	if b.o.RemoteViewers != nil {
		s.RemoteViewers = b.o.RemoteViewers()
	}
	s.Traffic = b.sampleTraffic(&s)
	return s
}

// cachedStatus is a node's status in raw and decoded form.
type cachedStatus struct {
	raw    string
	status SoftState
	ok     bool
}

// statusCache caches decoded statuses, so that each is decoded only when it changes.
type statusCache struct {
	mu     sync.Mutex
	byNode map[string]cachedStatus
}

func (c *statusCache) get(node string, raw []byte) (SoftState, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry, ok := c.byNode[node]
	if !ok || entry.raw != string(raw) {
		entry.raw = string(raw)
		var err error
		entry.status, err = ParseSoftState(raw)
		entry.ok = err == nil
		c.byNode[node] = entry
	}
	return entry.status, entry.ok
}

// retain removes the entries of nodes that are no longer members.
func (c *statusCache) retain(members []Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	present := map[string]bool{}
	for i := range members {
		present[members[i].ID] = true
	}
	for id := range c.byNode {
		if !present[id] {
			delete(c.byNode, id)
		}
	}
}

// statusOf returns a node's latest status, or false if it is missing or invalid.
func (b *Board) statusOf(node string) (SoftState, bool) {
	if node == b.o.Self {
		return *b.local.Load(), true
	}
	if b.o.Network == nil {
		return SoftState{}, false
	}
	raw, _ := b.o.Network.Soft(node)
	if raw == nil {
		return SoftState{}, false
	}
	return b.parsed.get(node, raw)
}

// alive reports whether node is this node or is reachable.
func (b *Board) alive(node string) bool {
	return node == b.o.Self || b.o.Network != nil && b.o.Network.Alive(node)
}
