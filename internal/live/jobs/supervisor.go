// Package jobs runs per-stream background work, such as pulling from a camera. A per-stream setting
// turns each job on, and the job runs on one node of the cluster.
//
// Every node runs a Supervisor, which starts the jobs that are placed on that node, retries them
// with backoff and restarts them when their setting or the stream key changes.
package jobs

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/internal/sys/health"
)

const reconcileInterval = 250 * time.Millisecond

// Spec describes the jobs for one setting, whose stored type is T.
type Spec[T any] struct {
	Name string // name of the setting
	// Promise declares the job's check. It is required.
	Promise *Promise
	// Label, if set, names a part for people. It must not contain secrets.
	Label func(T) string
	// By default a job runs on any one node, and moves if that node fails or is drained. With
	// OnIngestNode, it runs only during a broadcast (including the reconnect grace period), on the
	// stream's ingest node. If the Node function is set, the job runs only on the node whose ID the
	// function returns, unless that is empty.
	OnIngestNode bool
	Node         func(T) string
	// Local, if set, makes an OnIngestNode job outbound: it runs on the ingest node's gateway, if
	// there is one, and may then outlast the broadcast. The ingest node calls Local, and keeps the
	// job if the result is true.
	Local func(context.Context, T) bool
	// Host, if set, returns the host to which the job connects. If that is on a local network, the
	// job runs only on Options.VenueNodes.
	Host func(T) string
	// Split, if set, divides a setting into named parts. Each part is a separate job, which
	// restarts only when that part changes. An empty result means that nothing runs.
	Split func(T) map[string]T
	// Grants, if set, is the kind of grant that the setting holds. A job does not run while its grant
	// waits for review. If a part has a name, that is its grant's item.
	Grants *grants.Kind
	// Run does the job's work until ctx ends or the work fails. If it returns before ctx ends, it
	// is called again after a delay. Its error is logged and shown to the stream's owner, so it
	// must not contain secrets. Run must call Job.Authorize each time it sends something.
	Run func(ctx context.Context, job *Job, setting T) error
}

// Cluster is this node's view of the cluster.
type Cluster interface {
	// Self returns this node's ID.
	Self() string
	// Leads reports whether this node is the Raft leader.
	Leads() bool
	// Quorum reports whether this node is in contact with a majority.
	Quorum() bool
	// Available returns the reachable nodes that accept new streams.
	Available() []string
	// IngestNode returns the node that owns a stream's broadcast, or "" if there is no broadcast.
	IngestNode(media.LiveID) string
	// NodeName returns a node's display name.
	NodeName(id string) string
	// Open connects to a service on another node.
	Open(ctx context.Context, node, service string) (net.Conn, error)
}

// Options holds a Supervisor's dependencies.
type Options struct {
	Store   *streamconfig.Store
	Cluster Cluster
	Checks  *health.Monitor
	Media   Media
	// Topology may be nil. Without it, outbound jobs stay on the ingest node.
	Topology Topology
	// VenueNodes, if set, lists the nodes at the cluster's venue, if it has one.
	VenueNodes func() []string
	// Dormant, if set, reports that a setting's jobs are not needed now. They then run only while
	// someone requests their status, as the studio does.
	Dormant func(ctx context.Context, stream media.LiveID, name string) bool
	Review  *grants.Review // may be nil
	Log     *slog.Logger
}

// Supervisor runs a node's share of the jobs.
type Supervisor struct {
	startedAt  time.Time
	store      *streamconfig.Store
	cluster    Cluster
	checks     *health.Monitor
	media      Media
	topology   Topology
	venueNodes func() []string
	dormant    func(ctx context.Context, stream media.LiveID, name string) bool
	review     *grants.Review
	log        *slog.Logger
	decoders   map[string]func(streamconfig.Entry) (plan, error)

	latest atomic.Pointer[snapshot] // see current

	// Used only by Run's goroutine.
	lastQuorum       time.Time
	unavailableSince map[string]time.Time // by node: since when the leader has seen it unavailable

	mu     sync.Mutex
	plans  []plan
	jobs   map[jobID]*Job
	routes map[jobID]route // the IDs have no part

	watchedAt map[jobID]time.Time // when the status was last requested; the IDs have no part
}

type jobID struct {
	stream     media.LiveID
	name, part string
}

// plan is a decoded setting: the jobs that it requires and where they run.
type plan struct {
	streamconfig.Entry
	promise    *Promise
	placement  placement
	pinnedNode string       // the node's ID if placement is onNamedNode
	localHost  bool         // the job connects to a host on a local network
	grants     *grants.Kind // the kind of grant that the setting holds, or nil
	parts      map[string]part
}

// part is one job of a plan; see Spec.Split.
type part struct {
	label   string
	version string
	run     func(context.Context, *Job) error
	isLocal func(context.Context) bool // nil unless the job is outbound
}

// New returns a Supervisor. Register all jobs before calling Run.
func New(o Options) *Supervisor {
	return &Supervisor{
		store: o.Store, cluster: o.Cluster, topology: o.Topology, venueNodes: o.VenueNodes, dormant: o.Dormant,
		review: o.Review, log: o.Log, startedAt: time.Now(), routes: map[jobID]route{},
		decoders: map[string]func(streamconfig.Entry) (plan, error){}, jobs: map[jobID]*Job{},
		watchedAt: map[jobID]time.Time{}, checks: o.Checks, media: o.Media,
	}
}

// Register adds a kind of job, and its check.
func Register[T any](s *Supervisor, spec Spec[T]) {
	if spec.Promise == nil {
		panic("jobs: " + spec.Name + " has no Promise")
	}
	s.addCheck(spec.Promise)
	s.decoders[spec.Name] = func(e streamconfig.Entry) (plan, error) {
		p := plan{Entry: e, promise: spec.Promise, grants: spec.Grants, parts: map[string]part{}}
		var setting T
		if err := e.Decode(&setting); err != nil {
			return p, err
		}
		if spec.Local != nil && s.topology != nil {
			p.placement = outbound
		} else if spec.OnIngestNode {
			p.placement = onIngestNode
		} else if spec.Node != nil && spec.Node(setting) != "" {
			p.placement, p.pinnedNode = onNamedNode, spec.Node(setting)
		}
		p.localHost = spec.Host != nil && nodes.IsLocalHost(spec.Host(setting))
		values := map[string]T{"": setting}
		if spec.Split != nil {
			values = spec.Split(setting)
		}
		for name, value := range values {
			// The job restarts when its version changes: its value or the admin flag. A new stream key
			// must not interrupt it; see Job.StreamKey.
			version, err := json.Marshal([]any{value, e.Admin})
			if err != nil {
				return p, fmt.Errorf("encode %s setting: %w", e.Name, err)
			}
			job := part{version: string(version), run: func(ctx context.Context, j *Job) error { return spec.Run(ctx, j, value) }}
			if spec.Label != nil {
				job.label = spec.Label(value)
			}
			if p.placement == outbound {
				job.isLocal = func(ctx context.Context) bool { return spec.Local(ctx, value) }
			}
			p.parts[name] = job
		}
		return p, nil
	}
}

// Run supervises jobs until ctx ends, and waits for them to stop.
func (s *Supervisor) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	changes := make(chan struct{})
	wg.Go(func() {
		s.store.Watch(ctx, "", func([]streamconfig.Entry) {
			select {
			case changes <- struct{}{}:
			case <-ctx.Done():
			}
		})
	})
	// Assignments wait for Raft, which must not delay stopping jobs when quorum is lost.
	assigning := make(chan struct{}, 1) // holds a value while an assignment is in progress
	lastRead := &snapshot{}
	for {
		// While the state cannot be read, the jobs stay where they are. Job.Authorize then fails.
		latest, err := s.current(ctx)
		isReadable := err == nil
		if isReadable {
			lastRead = latest
		}
		hasWork := s.reconcile(ctx, &wg, lastRead)
		var tick <-chan time.Time
		if hasWork || !isReadable {
			tick = time.After(reconcileInterval)
		}
		if moves := s.reassignments(lastRead.plans); len(moves) > 0 && len(assigning) == 0 {
			assigning <- struct{}{}
			wg.Go(func() { s.assign(ctx, moves); <-assigning })
		}
		select {
		case <-changes:
		case <-tick:
		case <-ctx.Done():
			return nil
		}
	}
}

func (s *Supervisor) decode(entries []streamconfig.Entry) (plans []plan) {
	for _, e := range entries {
		decode := s.decoders[e.Name]
		if decode == nil {
			continue
		}
		p, err := decode(e)
		if err != nil {
			s.log.Error("invalid stream setting", "stream", e.Stream, "error", err)
			continue
		}
		if len(p.parts) > 0 {
			plans = append(plans, p)
		}
	}
	return plans
}

// reconcile starts and stops jobs to match the plans. A job that replaces another starts only once
// the old job has returned. reconcile reports whether there is anything left to supervise.
func (s *Supervisor) reconcile(ctx context.Context, wg *sync.WaitGroup, snap *snapshot) bool {
	if s.cluster.Quorum() {
		s.lastQuorum = time.Now()
	}
	wanted, isPlaced := s.placeJobs(ctx, snap)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.plans = snap.plans
	s.pruneRoutes()
	s.stopUnwanted(wanted, isPlaced)
	for id, w := range wanted {
		if s.jobs[id] == nil {
			s.startJob(ctx, wg, id, w)
		}
	}
	return len(snap.plans)+len(s.jobs) > 0
}

// wantedJob is a job that should run on this node.
type wantedJob struct {
	part
	streamconfig.Entry
}

// placeJobs returns the jobs that should run on this node, and whether each job is placed on this or
// any other node.
func (s *Supervisor) placeJobs(ctx context.Context, snap *snapshot) (wanted map[jobID]wantedJob, isPlaced map[jobID]bool) {
	wanted, isPlaced = map[jobID]wantedJob{}, map[jobID]bool{}
	for _, p := range snap.plans {
		node := s.nodeOf(p)
		runsHere := node == s.cluster.Self() && !s.lacksQuorum(p) && !s.isDormant(ctx, p)
		for name, part := range p.parts {
			id := jobID{p.Stream, p.Name, name}
			isPlaced[id] = node != ""
			if runsHere && !p.awaitsReview(snap.waiting, name) {
				wanted[id] = wantedJob{part, p.Entry}
			}
		}
	}
	return wanted, isPlaced
}

// lacksQuorum reports whether a plan's jobs must stop for lack of quorum. A job that the leader may
// reassign stops after quorumTimeout, because the majority may have started it on another node.
func (s *Supervisor) lacksQuorum(p plan) bool {
	return s.needsQuorum(p) && time.Since(s.lastQuorum) >= quorumTimeout
}

// stopUnwanted cancels the jobs that should not run here, and forgets those that have returned. The
// caller must hold s.mu.
func (s *Supervisor) stopUnwanted(wanted map[jobID]wantedJob, isPlaced map[jobID]bool) {
	for id, j := range s.jobs {
		if !isPlaced[id] {
			j.cancel(ErrFinished)
		} else if wanted[id].version != j.version {
			j.cancel(nil) // its setting has changed, or it is no longer to run on this node
		}
		select {
		case <-j.done:
			delete(s.jobs, id)
		default:
		}
	}
}

// startJob runs a job on a goroutine of wg. The caller must hold s.mu.
func (s *Supervisor) startJob(ctx context.Context, wg *sync.WaitGroup, id jobID, w wantedJob) {
	ctx, cancel := context.WithCancelCause(ctx)
	j := &Job{
		Stream:     id.stream,
		Key:        w.Key,
		Admin:      w.Admin,
		version:    w.version,
		cancel:     cancel,
		done:       make(chan struct{}),
		supervisor: s,
		id:         id,
		status:     Status{Part: id.part, State: Starting, Since: time.Now()},
	}
	s.jobs[id] = j
	wg.Go(func() {
		defer close(j.done)
		defer cancel(nil)
		log := s.log.With("job", id.name, "stream", id.stream, "part", id.part)
		work := func(ctx context.Context) { j.retry(ctx, w.run, log) }
		if w.isLocal != nil { // only outbound jobs have this function
			s.runOutbound(ctx, id, j, w.isLocal, work)
		} else {
			work(ctx)
		}
	})
}

// Removed reports whether a stream is known to have no setting of this name. A source that is
// stopping then ends its broadcast, instead of leaving it open for the next attempt.
func (s *Supervisor) Removed(stream media.LiveID, name string) bool {
	value, err := streamconfig.Get[json.RawMessage](context.Background(), s.store, stream, name)
	return value == nil && err == nil
}
