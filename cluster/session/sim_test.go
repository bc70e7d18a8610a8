package session

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/fsm"
	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	hub "shoal/internal/live"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/broadcast/register"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// simulation is an in-memory cluster with a shared log, to which nodes in the majority append. Each
// node has a real state, catalog, register, claim store and streams. Tests cut and restore the
// links.
type simulation struct {
	t     *testing.T
	live  catalog.Video
	nodes []*node

	mu    sync.Mutex
	log   []state.Command
	group map[string]int // nodes in the same group can reach each other
	down  map[string]bool
	// unknownOutcomes is the number of upcoming proposals that are applied but not acknowledged.
	unknownOutcomes int
	// top is the highest sequence number that each process has listed. lastCut is the highest that
	// each node has cut, including in earlier processes unless another node has cut since: the
	// numbers that an isolated node has cut are lost when it is killed.
	top, lastCut map[string]uint64
	epochs       map[media.Epoch]string // the node that cut each epoch
	last         string                 // the node that cut most recently
	recorded     map[string]bool        // broadcasts with recorded media
	parts        map[string]string      // broadcasts whose recordings were merged into another's
}

// node is a node of a simulation.
type node struct {
	id    string
	sim   *simulation
	dir   string
	state *replica
	done  int // number of applied commands
	apply sync.Mutex

	// sim.mu guards these.
	receivers    []string // the nodes that received the last chunk that this node cut
	shadowBehind bool     // a previous process cut that chunk, and the shadow missed it

	store    *Store
	lives    *broadcast.Lives
	hub      *hub.Hub
	recorder *fakeRecorder

	lastStream *hub.Stream // the stream of the last playlist
	lastListed time.Time

	handlers map[string]func(string, net.Conn)
	held     map[media.LiveID]bool
	stop     context.CancelFunc
	stopped  sync.WaitGroup
}

// schemas registers the nodes' schemas and commands.
func schemas(reg *state.Registry) {
	Register(reg)
	catalog.Register(reg)
}

// replica is a node's state. It avoids fsmtest, whose final checks would run once per node.
type replica struct {
	*fsm.Machine
	reg  *state.Registry
	done uint64
}

func newReplica(t *testing.T) *replica {
	r := &replica{reg: state.NewRegistry()}
	fsm.Register(r.reg)
	schemas(r.reg)
	var err error
	r.Machine, err = fsm.Open(filepath.Join(t.TempDir(), "state.db"), r.reg, fsm.Options{})
	assert.NoError(t, err)
	t.Cleanup(func() {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	})
	for _, c := range r.SchemaBehind() {
		_, err := r.Propose(t.Context(), c)
		assert.NoError(t, err)
	}
	return r
}

// Propose applies a command with the same timestamp on all nodes.
func (r *replica) Propose(_ context.Context, c state.Command) (any, error) {
	data, err := r.reg.Encode(c, fsmtest.Epoch)
	if err != nil {
		return nil, err
	}
	r.done++
	result := r.Apply(&raft.Log{Index: r.done, Type: raft.LogCommand, Data: data}).(fsm.Result)
	return result.Value, result.Err
}

func newSimulation(t *testing.T, grace time.Duration, ids ...string) *simulation {
	w := &simulation{
		t: t, group: map[string]int{}, down: map[string]bool{}, top: map[string]uint64{}, lastCut: map[string]uint64{}, epochs: map[media.Epoch]string{},
		recorded: map[string]bool{}, parts: map[string]string{},
	}
	for _, id := range ids {
		w.nodes = append(w.nodes, &node{id: id, sim: w, dir: t.TempDir(), state: newReplica(t)})
	}
	w.seed()
	t.Cleanup(w.end)
	for _, n := range w.nodes {
		n.start(grace)
	}
	return w
}

// seed creates a user and a permanent stream.
func (w *simulation) seed() {
	c := catalog.New(w.nodes[0], w.nodes[0])
	ctx := w.t.Context()
	_, err := c.CreateUser(ctx, catalog.NewUser{Name: "alice", PasswordHash: "-", Role: catalog.RegularUser, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	assert.NoError(w.t, err)
	channels, _, err := c.Channels(ctx, catalog.ChannelFilter{Account: "alice", Count: 1})
	assert.NoError(w.t, err)
	w.live, err = c.CreateLive(ctx, catalog.NewLive{ChannelID: channels[0].ID, Name: "An evening", Privacy: catalog.Public, SaveReplay: true, Permanent: true})
	assert.NoError(w.t, err)
}

// start starts a node's process.
func (n *node) start(grace time.Duration) {
	w := n.sim
	w.mu.Lock()
	n.handlers, n.held = map[string]func(string, net.Conn){}, map[media.LiveID]bool{}
	n.hub, n.recorder = hub.NewHub(hub.DefaultConfig()), &fakeRecorder{n: n, active: map[string]int{}}
	w.mu.Unlock()
	log := slog.New(slog.DiscardHandler)
	n.store = New(Options{Proposer: n, Reader: n, Self: n.id, Log: log, Peers: n, Certain: n.consistent, Folder: n.dir})
	cfg := broadcast.DefaultConfig()
	cfg.Grace = grace
	cat := catalog.New(n, n)
	n.lives = broadcast.New(broadcast.Options{
		Config: cfg, Hub: n.hub, Register: register.New(cat, noFiles{}, register.Options{}), Claims: n.store, Recorder: n.recorder,
		NewCutter: func(id media.LiveID, e media.Epoch, at media.Position, out broadcast.Output) broadcast.Cutter {
			return &fakeCutter{n: n, live: id, epoch: e, at: at, out: out}
		},
		Log: log, Metrics: prometheus.NewRegistry(),
		Cluster: n.store, Provisional: true, Shadows: n, Folder: n.dir,
		InUse: func(id media.LiveID) bool { w.mu.Lock(); defer w.mu.Unlock(); return n.held[id] },
	})
	n.store.SetLocal(n.lives)
	assert.NoError(w.t, n.lives.Recover(w.t.Context()))
	owner, err := n.store.Owner(w.t.Context(), w.live.LiveID())
	assert.NoError(w.t, err)
	w.mu.Lock()
	w.down[n.id], w.top[n.id] = false, 0
	n.shadowBehind = owner.Shadow != "" && !slices.Contains(n.receivers, owner.Shadow)
	if w.last != n.id || len(n.receivers) == 0 {
		w.lastCut[n.id] = 0
	}
	w.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	n.stop = cancel
	n.stopped.Go(func() { _ = n.lives.Run(ctx) })
	n.stopped.Go(func() { _ = n.store.Run(ctx, log) })
}

// kill simulates SIGKILL: nothing that the process does afterwards reaches other nodes.
func (n *node) kill() {
	n.sim.mu.Lock()
	n.sim.down[n.id] = true
	n.sim.mu.Unlock()
	n.halt()
}

// halt ends a process as a clean stop does.
func (n *node) halt() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	n.lives.Close(ctx)
	n.stop()
	n.stopped.Wait()
}

// quit stops a node cleanly and makes it unreachable.
func (n *node) quit() {
	n.halt()
	n.sim.mu.Lock()
	n.sim.down[n.id] = true
	n.sim.mu.Unlock()
}

// end stops all nodes.
func (w *simulation) end() {
	for _, n := range w.nodes {
		w.mu.Lock()
		down := w.down[n.id]
		w.mu.Unlock()
		if !down {
			n.halt()
		}
	}
}

// split partitions the cluster. Unlisted nodes form one more group.
func (w *simulation) split(groups ...[]string) {
	w.mu.Lock()
	clear(w.group)
	for i, g := range groups {
		for _, id := range g {
			w.group[id] = i + 1
		}
	}
	w.mu.Unlock()
	for _, n := range w.nodes {
		n.catchUp()
	}
}

// connected reports whether two nodes can reach each other. The caller must hold mu.
func (w *simulation) connected(a, b string) bool {
	return !w.down[a] && !w.down[b] && w.group[a] == w.group[b]
}

// quorum reports whether a node is in the majority. The caller must hold mu.
func (w *simulation) quorum(id string) bool {
	n := 0
	for _, o := range w.nodes {
		if w.connected(id, o.id) {
			n++
		}
	}
	return 2*n > len(w.nodes)
}

// catchUp applies the missing commands, if the node is in the majority.
func (n *node) catchUp() (last any, err error) {
	w := n.sim
	n.apply.Lock()
	defer n.apply.Unlock()
	w.mu.Lock()
	var todo []state.Command
	if w.quorum(n.id) || len(w.log) == 0 {
		todo = w.log[n.done:]
	}
	w.mu.Unlock()
	for _, c := range todo {
		last, err = n.state.Propose(context.Background(), c)
		n.done++
	}
	return last, err
}

// Propose implements state.Proposer.
func (n *node) Propose(ctx context.Context, c state.Command) (any, error) {
	w := n.sim
	for {
		if v, err, ok := n.attempt(c); ok {
			return v, err
		}
		t := time.NewTimer(20 * time.Millisecond)
		select {
		case <-ctx.Done():
			t.Stop()
			return nil, fmt.Errorf("%w: no majority", state.ErrUnavailable)
		case <-t.C:
		}
		w.mu.Lock()
		down := w.down[n.id]
		w.mu.Unlock()
		if down {
			return nil, state.ErrUnavailable
		}
	}
}

// attempt appends a command if there is a majority.
func (n *node) attempt(c state.Command) (v any, err error, ok bool) {
	w := n.sim
	if _, err := n.catchUp(); err != nil && !refused(err) {
		return nil, err, true
	}
	n.apply.Lock()
	w.mu.Lock()
	if !w.quorum(n.id) || n.done != len(w.log) {
		w.mu.Unlock()
		n.apply.Unlock()
		return nil, nil, false
	}
	w.log = append(w.log, c)
	doubt := w.unknownOutcomes > 0
	if doubt {
		w.unknownOutcomes--
	}
	w.mu.Unlock()
	v, err = n.state.Propose(context.Background(), c)
	n.done++
	n.apply.Unlock()
	for _, o := range w.nodes {
		if o != n {
			_, _ = o.catchUp() // only the proposer's result matters
		}
	}
	if doubt {
		return nil, state.ErrUnknownOutcome, true
	}
	return v, err, true
}

func refused(err error) bool { var r *state.Refusal; return errors.As(err, &r) }

// Read and Index implement state.Reader.
func (n *node) Read(ctx context.Context, f func(state.Querier) error) error {
	return n.state.Read(ctx, f)
}

func (n *node) Index() uint64 { return n.state.Index() }

func (n *node) consistent(context.Context) error {
	n.sim.mu.Lock()
	ok := n.sim.quorum(n.id)
	n.sim.mu.Unlock()
	if !ok {
		return state.ErrUnavailable
	}
	_, _ = n.catchUp()
	return nil
}

// Several, Alive, Nodes, Open and Handle implement Peers.
func (n *node) Several() bool { return true }

// Carries implements Peers.
func (n *node) Carries() bool { return true }

func (n *node) Alive(id string) bool {
	n.sim.mu.Lock()
	defer n.sim.mu.Unlock()
	return n.sim.connected(n.id, id)
}

func (n *node) Nodes() []string {
	var all []string
	for _, o := range n.sim.nodes {
		if o != n {
			all = append(all, o.id)
		}
	}
	return all
}

func (n *node) Open(_ context.Context, id, service string) (net.Conn, error) {
	if !n.Alive(id) {
		return nil, errors.New("unreachable")
	}
	ours, theirs := net.Pipe()
	n.sim.mu.Lock()
	handler := n.sim.node(id).handlers[service]
	n.sim.mu.Unlock()
	go handler(n.id, theirs)
	return ours, nil
}

func (n *node) Handle(service string, f func(string, net.Conn)) { n.handlers[service] = f }

// Hold and Release implement broadcast.Shadows.
func (n *node) Hold(id media.LiveID) {
	n.sim.mu.Lock()
	defer n.sim.mu.Unlock()
	n.held[id] = true
}

func (n *node) Release(id media.LiveID) {
	n.sim.mu.Lock()
	defer n.sim.mu.Unlock()
	delete(n.held, id)
}

func (w *simulation) node(id string) *node {
	return w.nodes[slices.IndexFunc(w.nodes, func(n *node) bool { return n.id == id })]
}

// fakeCutter cuts a segment every two units, and sends its chunks to the nodes that hold the
// stream.
type fakeCutter struct {
	n     *node
	live  media.LiveID
	epoch media.Epoch
	at    media.Position
	out   broadcast.Output
	seq   uint64

	init      *media.Init
	followers map[*node]*follower
}

func (s *fakeCutter) Begin(media.Begin) error {
	s.init = &media.Init{
		Live: s.live, Epoch: s.epoch, Segment: s.at.Segment, Discontinuity: s.at.Discontinuity, PartTarget: time.Second,
		Data: map[media.RenditionID][]byte{media.Main: nil},
	}
	s.followers = map[*node]*follower{}
	s.n.checkEpoch(s.epoch)
	s.at.Discontinuity = true
	return s.out.Begin(s.init)
}

func (s *fakeCutter) Unit(u media.Unit) error {
	c := &media.Chunk{
		Live: s.live, Epoch: s.epoch, Seq: s.seq, Track: 1, Segment: s.at.Segment, Part: uint32(s.seq % 2),
		EndsPart: true, EndsSegment: s.seq%2 == 1, Duration: 90000, Timescale: 90000, Data: u.Payload,
	}
	s.seq++
	if err := s.out.Append(c); err != nil {
		return err
	}
	if c.EndsSegment {
		s.at.Segment++
	}
	s.n.cut(c.Segment)
	s.n.checkListed()
	s.relay(c)
	return nil
}

func (s *fakeCutter) Close() error { return nil }

// follower feeds a node that holds the stream, starting at a segment boundary.
type follower struct {
	stream *hub.Stream
	seq    uint64
	open   bool
}

// relay sends a chunk to the nodes that hold the stream.
func (s *fakeCutter) relay(c *media.Chunk) {
	w := s.n.sim
	w.mu.Lock()
	var to []*node
	for _, o := range w.nodes {
		switch {
		case o == s.n:
		case o.held[s.live] && w.connected(o.id, s.n.id):
			to = append(to, o)
		case s.followers[o] != nil:
			s.followers[o].open = false
		}
	}
	w.mu.Unlock()
	var receivers []string
	for _, o := range to {
		if s.feed(o, *c) {
			receivers = append(receivers, o.id)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	s.n.receivers, s.n.shadowBehind = receivers, false
}

// feed reports whether o received c. A node that has just reconnected waits for the next segment.
func (s *fakeCutter) feed(o *node, c media.Chunk) bool {
	st := o.hub.Open(s.live, media.Position{Segment: c.Segment})
	f := s.followers[o]
	if f == nil || f.stream != st {
		f = &follower{stream: st}
		s.followers[o] = f
	}
	if !f.open {
		if c.Part != 0 {
			return false
		}
		i := *s.init
		i.Segment = c.Segment
		if st.Begin(&i) != nil {
			return false // it has listed higher numbers, or a higher epoch
		}
		f.open = true
	}
	c.Seq = f.seq
	if st.Append(&c) != nil {
		f.open = false
		return false
	}
	f.seq++
	o.checkListed()
	return true
}

// checkListed checks that a node's listed sequence numbers never decrease.
func (n *node) checkListed() {
	w := n.sim
	w.mu.Lock()
	defer w.mu.Unlock()
	s, ok := n.hub.Stream(w.live.LiveID())
	if !ok || s.Window(media.Main) == nil {
		return
	}
	number := s.Window(media.Main).Last().Number
	// A node drops a stream that nobody has used for two minutes, and forgets its numbers.
	dropped := s != n.lastStream && time.Since(n.lastListed) >= 2*time.Minute
	if number < w.top[n.id] && !dropped {
		w.t.Errorf("node %s lists %d after %d", n.id, number, w.top[n.id])
	}
	n.lastStream, n.lastListed = s, time.Now()
	w.top[n.id] = number
}

// reached is the highest number that a node's process has listed.
func (w *simulation) reached(id string) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.top[id]
}

// loseOutcomes makes the outcomes of the next n proposals unknown.
func (w *simulation) loseOutcomes(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unknownOutcomes = n
}

func (n *node) holding(id media.LiveID) bool {
	n.sim.mu.Lock()
	defer n.sim.mu.Unlock()
	return n.held[id]
}

// cut checks that a node's segment numbers never decrease. After a restart, the node may repeat
// numbers that only unreachable nodes received.
func (n *node) cut(number uint64) {
	w := n.sim
	w.mu.Lock()
	defer w.mu.Unlock()
	// A claim continues from the shadow's position unless a reachable node knows a later one.
	unknown := n.shadowBehind && !slices.ContainsFunc(n.receivers, func(id string) bool { return w.connected(id, n.id) })
	if number < w.lastCut[n.id] && !unknown {
		w.t.Errorf("node %s cuts %d after %d", n.id, number, w.lastCut[n.id])
	}
	w.lastCut[n.id] = number
}

// checkEpoch checks that only one claim uses an epoch.
func (n *node) checkEpoch(e media.Epoch) {
	w := n.sim
	w.mu.Lock()
	defer w.mu.Unlock()
	if owner, ok := w.epochs[e]; ok {
		w.t.Errorf("epoch %v is cut by %s, and by %s before", e, n.id, owner)
	}
	if e.P > 0 && e.Node != n.id {
		w.t.Errorf("node %s cuts in epoch %v", n.id, e)
	}
	w.epochs[e], w.last = n.id, n.id
}

// fakeRecorder tracks requested recordings.
type fakeRecorder struct {
	n        *node
	mu       sync.Mutex
	running  int
	finished int
	active   map[string]int // active recordings by broadcast
}

func (r *fakeRecorder) Record(_ context.Context, _ *hub.Stream, _ *broadcast.Live, session string, _ uint64) (broadcast.Recording, error) {
	r.n.sim.markRecorded(session)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running++
	r.active[session]++
	return &fakeRecording{r: r, session: session}, nil
}

func (r *fakeRecorder) Recover(context.Context, string) (*broadcast.Recorded, error) {
	return &broadcast.Recorded{Duration: time.Minute, Bytes: 1, Video: true}, nil
}

// errStillRecording is Join's error for an active recording.
var errStillRecording = errors.New("it is being written")

func (r *fakeRecorder) Join(_ context.Context, from, into string) error {
	r.mu.Lock()
	busy := r.active[from]+r.active[into] > 0
	r.mu.Unlock()
	if busy {
		return errStillRecording
	}
	r.n.sim.mu.Lock()
	defer r.n.sim.mu.Unlock()
	if r.n.sim.down[r.n.id] {
		return errStillRecording
	}
	r.n.sim.parts[from] = into
	return nil
}

// markRecorded notes that a broadcast has recorded media.
func (w *simulation) markRecorded(session string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.recorded[session] = true
}

// activeCount returns the number of active recordings.
func (r *fakeRecorder) activeCount() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.running
}

type fakeRecording struct {
	r       *fakeRecorder
	session string
	once    sync.Once
}

func (r *fakeRecording) Finish(context.Context) (*broadcast.Recorded, error) {
	r.once.Do(func() {
		r.r.mu.Lock()
		defer r.r.mu.Unlock()
		r.r.running--
		r.r.finished++
		r.r.active[r.session]--
	})
	return &broadcast.Recorded{Duration: time.Minute, Bytes: 1, Video: true}, nil
}

func (r *fakeRecording) FinishBefore(ctx context.Context, _ uint64) (*broadcast.Recorded, error) {
	return r.Finish(ctx)
}

func (*fakeRecording) LimitEpoch(uint64) {}

func (*fakeRecording) Progress() broadcast.Progress { return broadcast.Progress{} }

// fakeEncoder sends one unit a second until it is stopped or disconnected.
type fakeEncoder struct {
	node *node
	s    *broadcast.Feed
	gone chan struct{} // closed when the session is over
	cut  chan broadcast.DisconnectReason
	dts  int64 // of the next frame in the current run
}

// publish starts an encoder on a node.
func (w *simulation) publish(id string) (*fakeEncoder, error) {
	n := w.node(id)
	ctx, cancel := context.WithTimeout(w.t.Context(), 8*time.Second)
	defer cancel()
	s, err := n.lives.Connect(ctx, broadcast.Request{Key: w.live.Live.Key, Protocol: "rtmp"})
	if err != nil {
		return nil, err
	}
	c := &fakeEncoder{node: n, s: s, gone: make(chan struct{}), cut: make(chan broadcast.DisconnectReason, 1)}
	go c.run()
	return c, nil
}

// sendKeyframe begins a run if the feed requests one, as a normalizer does, and sends the next frame.
func (c *fakeEncoder) sendKeyframe() error {
	split, err := c.s.Split(true)
	if err == nil && (split || c.dts == 0) {
		c.dts = 0
		err = c.s.Begin(media.Begin{Tracks: []media.Track{{ID: 1, Timescale: 90000, Codec: fakeVideoCodec{}}}})
	}
	if err != nil {
		return err
	}
	u := media.Unit{Track: 1, DTS: c.dts, PTS: c.dts, Key: true, Payload: []byte("x")}
	c.dts += 90000
	return c.s.Unit(u)
}

func (c *fakeEncoder) run() {
	defer close(c.gone)
	t := time.NewTicker(time.Second)
	defer t.Stop()
	for {
		if err := c.sendKeyframe(); err != nil {
			c.s.Close(broadcast.Lost)
			return
		}
		select {
		case <-t.C:
		case <-c.s.Done():
			c.s.Close(broadcast.Lost)
			return
		case d := <-c.cut:
			c.s.Close(d)
			return
		}
	}
}

func (c *fakeEncoder) disconnect(d broadcast.DisconnectReason) {
	select {
	case c.cut <- d:
	case <-c.gone:
	}
	<-c.gone
}

func (c *fakeEncoder) connected() bool {
	select {
	case <-c.gone:
		return false
	default:
		return true
	}
}

// page0 is the first page of a list.
var page0 = catalog.Page{Count: 100}

func catalogOf(n *node) *catalog.Catalog { return catalog.New(n, n) }

// fakeVideoCodec is a codec that only identifies itself.
type fakeVideoCodec struct{ media.Codec }

func (fakeVideoCodec) Kind() media.Kind        { return media.Video }
func (fakeVideoCodec) Name() string            { return "H.264" }
func (fakeVideoCodec) RFC6381() string         { return "avc1.64001f" }
func (fakeVideoCodec) Config() []byte          { return nil }
func (fakeVideoCodec) FrameTicks(uint32) int64 { return 90000 }

// noFiles implements register.Recordings. The media simulation in internal/app uses real files.
type noFiles struct{}

func (noFiles) Wake() {}
