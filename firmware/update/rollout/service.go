package rollout

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/state"
	"shoal/firmware/helper"
	"shoal/firmware/update"
)

// Codes of a *helper.Error, besides those of package update.
const (
	CodeStreaming    = "update_streaming"
	CodeUpToDate     = "update_up_to_date"
	CodeNodeOffline  = "update_node_offline"
	CodeNotReady     = "update_not_ready"
	CodeNodeLost     = "update_node_lost"
	CodeNotAppliance = "update_not_appliance"
	CodeNotRunning   = "update_not_running"
	CodeNoURL        = "update_no_url"
	CodeDownload     = "update_download_failed"
)

// Values of Node.Status, besides NotAppliance.
const (
	Ready             = "ready"
	Offline           = "offline"
	HelperUnavailable = "helper_unavailable"
)

// Values of Node.Waiting.
const (
	WaitStream   = "stream"       // a stream is live, and the rollout is not forced
	WaitOffline  = "node_offline" // a node of the cluster is offline
	WaitNotReady = "not_ready"    // the node would fail the new version's trial
)

// callTimeout limits a call to a helper or another node that transfers no bundle.
const callTimeout = 15 * time.Second

// State is the replicated state.
type State interface {
	state.Proposer
	state.Reader
	// Consistent waits until reads include every committed change.
	Consistent(context.Context) error
}

// Member is a node of the cluster.
type Member struct{ ID, Name string }

// Options configures a Service.
type Options struct {
	Self   string         // this node's ID
	Helper *helper.Client // nil if this node is not an appliance
	URL    string         // bundle download URL, with {board} for the board type; may be empty
	State  State
	// Members lists all nodes, including this one.
	Members func(context.Context) ([]Member, error)
	Alive   func(node string) bool // reports whether a node is online
	// Open connects to Handle on another node.
	Open func(ctx context.Context, node string) (net.Conn, error)
	// ErrNoService is the error that a connection from Open returns if the other node is too old to
	// provide Handle.
	ErrNoService error
	// Streaming reports whether any node has a broadcast.
	Streaming func() bool
	// MayInstall reports whether an automatic rollout may continue on this node. It may be nil.
	MayInstall func(context.Context) bool
	// CheckReady returns why this node would fail a trial now, whatever its version. It may be nil.
	CheckReady func(context.Context) error
	Log        *slog.Logger
	Metrics    prometheus.Registerer
}

// Node is one node's update status.
type Node struct {
	Member   `json:"-"`
	Status   string        `json:"status"`
	System   update.Status `json:"system"`  // zero unless Status is Ready
	URL      string        `json:"url"`     // where the node downloads bundles; may be empty
	Waiting  string        `json:"waiting"` // why the node's step is paused, or empty
	Transfer *Transfer     `json:"transfer,omitempty"`
	// Problem is why the node would fail a trial now, or empty.
	Problem string `json:"problem,omitempty"`
}

// Overview is the update status of the cluster.
type Overview struct {
	Self      string // this node's ID
	Streaming bool   // whether any node has a broadcast
	Nodes     []Node
	Plan      *Plan // the latest rollout, or nil
}

// Service implements updates on one node. A rollout installs an update file (a bundle) on the
// cluster's nodes, one at a time. Each node boots the new version on trial, and rolls back unless
// it stays healthy. The helper is shoal-helper, the root process that installs the bundle.
//
// The service's errors wrap a *helper.Error if the cause is known. In its methods, an empty node ID
// means this node. It is safe for concurrent use.
type Service struct {
	opts      Options
	helper    update.Client
	metrics   metrics
	wake      chan struct{}
	downloads chan func(context.Context)

	mu             sync.Mutex
	transfer       *Transfer
	cancelTransfer context.CancelFunc
	waitReason     string
}

// New returns a Service. The caller must call Run, and pass other nodes' streams to Handle.
func New(o Options) *Service {
	s := &Service{
		opts:      o,
		helper:    update.Client{Helper: o.Helper},
		wake:      make(chan struct{}, 1),
		downloads: make(chan func(context.Context), 1),
	}
	s.metrics = newMetrics()
	if o.Helper != nil {
		o.Metrics.MustRegister(s.metrics.attempt, s.metrics.rollout)
	}
	return s
}

// Run performs this node's downloads and its steps of rollouts. It returns nil when ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { (&driver{Service: s, watchHelper: s.opts.Helper != nil}).run(ctx) })
	for {
		select {
		case download := <-s.downloads:
			download(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}

// Status returns this node's status.
func (s *Service) Status(ctx context.Context) Node {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return s.status(ctx)
}

// Overview asks every node for its status.
func (s *Service) Overview(ctx context.Context) (Overview, error) {
	plan, err := s.loadPlan(ctx)
	if err != nil {
		return Overview{}, err
	}
	o := Overview{Self: s.opts.Self, Streaming: s.opts.Streaming()}
	if plan.ID != "" {
		o.Plan = &plan
	}
	o.Nodes, err = s.nodes(ctx)
	return o, err
}

// nodes asks all members for their status in parallel, and returns them sorted by name. A member
// that does not answer is listed as Offline.
func (s *Service) nodes(ctx context.Context) ([]Node, error) {
	members, err := s.opts.Members(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	nodes := make([]Node, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		wg.Go(func() {
			nodes[i].Status = Offline
			if r, err := s.call(ctx, m.ID, request{Op: opStatus}, nil); err == nil {
				nodes[i] = r.Node
			} else if errors.Is(err, errNotAppliance) {
				nodes[i].Status = NotAppliance
			}
			nodes[i].Member = m
		})
	}
	wg.Wait()
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return nodes, nil
}

// Upload stores and verifies a bundle of size bytes on a node.
func (s *Service) Upload(ctx context.Context, node string, size int64, body io.Reader) (update.Bundle, error) {
	r, err := s.changeBundle(ctx, node, request{Op: opUpload, Size: size}, body)
	return r.Bundle, err
}

// Download makes a node start to download the bundle at its configured URL.
func (s *Service) Download(ctx context.Context, node string) error {
	_, err := s.changeBundle(ctx, node, request{Op: opDownload}, nil)
	return err
}

// Discard stops a node's active transfer. If there is none, it removes the node's stored bundle.
func (s *Service) Discard(ctx context.Context, node string) error {
	_, err := s.changeBundle(ctx, node, request{Op: opDiscard}, nil)
	return err
}

// changeBundle sends a request that changes a node's stored bundle, unless a rollout is running.
func (s *Service) changeBundle(ctx context.Context, node string, req request, body io.Reader) (response, error) {
	switch plan, err := s.loadPlan(ctx); {
	case err != nil:
		return response{}, err
	case plan.State == Running:
		return response{}, update.ErrBusy
	}
	return s.call(ctx, cmp.Or(node, s.opts.Self), req, body)
}

// Request holds the arguments of Service.Start.
type Request struct {
	SHA256    string // checksum of a bundle that some node stores
	Force     bool   // do not wait for streams
	Reinstall bool   // include the nodes that already run the bundle's version
	// Automatic updates only nodes with an older version, and cancels the rollout as soon as
	// Options.MayInstall returns false.
	Automatic bool
}

// Start starts a rollout on every node whose board matches the bundle.
func (s *Service) Start(ctx context.Context, req Request) error {
	// Check the nodes before reading the plan. If nodes are offline, that read can fail for lack of
	// a quorum, with an error that does not tell the admin which nodes they are.
	nodes, err := s.nodes(ctx)
	if err != nil {
		return err
	}
	if err := checkNodes(nodes); err != nil {
		return err
	}
	previous, err := s.loadLatestPlan(ctx)
	switch {
	case err != nil:
		return err
	case previous.State == Running:
		return update.ErrBusy
	case !req.Force && s.opts.Streaming():
		return update.Errorf(CodeStreaming, "A stream is live. Wait until it ends, or force the update.")
	}
	plan, err := newPlan(nodes, req)
	if err != nil {
		return err
	}
	// The new plan is stored only if the stored plan still has the revision that was read above.
	plan.revision = previous.revision
	return s.storePlan(ctx, plan)
}

// checkNodes returns an error if an update would now cost the quorum or be rolled back.
func checkNodes(nodes []Node) error {
	for _, n := range nodes {
		switch n.Status {
		case Offline:
			return update.Errorf(CodeNodeOffline, "Node %s is offline. Start it or remove it before you update.", n.Name)
		case HelperUnavailable:
			return update.Errorf(CodeNodeOffline, "shoal-helper is not responding on node %s. Restart that node.", n.Name)
		}
	}
	for _, n := range nodes {
		if n.Status == Ready && n.Problem != "" {
			return update.Errorf(CodeNotReady,
				"The update would be rolled back, because node %s has a problem (%s). Fix that first.", n.Name, n.Problem)
		}
	}
	return nil
}

// problem returns the value for Node.Problem.
func (s *Service) problem(ctx context.Context) string {
	if s.opts.CheckReady == nil {
		return ""
	}
	if err := s.opts.CheckReady(ctx); err != nil {
		return err.Error()
	}
	return ""
}

// newPlan returns a plan with a step for each node, or an error if a rollout cannot start now.
func newPlan(nodes []Node, req Request) (Plan, error) {
	p := Plan{ID: rand.Text(), State: Running, Force: req.Force, Automatic: req.Automatic, Started: time.Now()}
	for _, n := range nodes {
		isTransferring := n.Transfer != nil && n.Transfer.Active
		if n.System.Busy() || isTransferring {
			return p, update.ErrBusy
		}
		if b := n.System.Bundle; b != nil && b.SHA256 == req.SHA256 {
			p.Source, p.Bundle = n.ID, *b
		}
	}
	if p.Source == "" {
		return p, update.ErrNoBundle
	}
	var source Step
	for _, n := range nodes {
		step := newStep(n, p.Bundle, req)
		if n.ID == p.Source {
			source = step
		} else {
			p.Steps = append(p.Steps, step)
		}
	}
	// The source node goes last, because installing deletes its bundle.
	p.Steps = append(p.Steps, source)
	if p.currentStep() == nil {
		return p, update.Errorf(CodeUpToDate, "Every node with this board already runs version %s.", p.Bundle.Version)
	}
	return p, nil
}

// newStep returns a node's step, whose state is Pending or the reason to skip the node.
func newStep(n Node, bundle update.Bundle, req Request) Step {
	step := Step{Node: n.ID, Name: n.Name, State: Pending}
	switch {
	case n.Status != Ready:
		// checkNodes has already ruled out the statuses Offline and HelperUnavailable.
		step.State = NotAppliance
	case n.System.Board != bundle.Board:
		step.State = OtherBoard
	case n.System.Version == bundle.Version && !req.Reinstall:
		step.State = UpToDate
	case req.Automatic && !update.IsNewer(bundle.Version, n.System.Version):
		step.State = UpToDate
	}
	return step
}

// Force makes the running rollout continue during streams.
func (s *Service) Force(ctx context.Context) error {
	return s.updateRunningPlan(ctx, func(p *Plan) { p.Force = true })
}

// Cancel stops the running rollout. A node that has already rebooted finishes its trial.
func (s *Service) Cancel(ctx context.Context) error {
	return s.updateRunningPlan(ctx, func(p *Plan) { p.State = Canceled })
}

func (s *Service) updateRunningPlan(ctx context.Context, change func(*Plan)) error {
	plan, err := s.loadLatestPlan(ctx)
	if err != nil {
		return err
	}
	if plan.State != Running {
		return update.Errorf(CodeNotRunning, "No update is in progress.")
	}
	change(&plan)
	return s.storePlan(ctx, plan)
}
