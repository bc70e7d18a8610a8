package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster"
	"shoal/cluster/autopilot"
	"shoal/cluster/discover"
	"shoal/cluster/join"
	"shoal/cluster/members"
	"shoal/cluster/session"
	"shoal/cluster/state"
	"shoal/cluster/transport"
	"shoal/internal/config"
	"shoal/internal/network/listen"
	"shoal/internal/network/passon"
	"shoal/internal/storage/copies"
	"shoal/relay/peer"
	"shoal/tracker/socket"
)

const (
	// commandMin is the oldest version of the set of commands with which this program can do all that it must.
	commandMin = 1
	// renewal is the service for certificates, between nodes.
	renewal = "renew"
	// attend is how often a node looks whether the members have changed, or what it says of itself.
	attend = time.Second
	// A node says what it is as often as introduce, and again after reintroduce where that did not work: the cluster waits for
	// it after an upgrade.
	introduce   = time.Minute
	reintroduce = 5 * time.Second
)

// fleet is this node among the others: its socket, its credentials, and who the others are.
type fleet struct {
	cfg     *config.Config
	log     *slog.Logger
	id      string
	udp     *net.UDPConn
	creds   *join.Store
	network *transport.Transport
	layer   *transport.Layer

	node    *cluster.Node
	members *members.Members
	server  atomic.Pointer[join.Server]
	pilot   *autopilot.Pilot
	self    func() members.Node
	seen    atomic.Pointer[[]members.Node]
	left    atomic.Uint64 // the generation in which this node was left behind

	late   map[string]*atomic.Pointer[handler] // services that are there when the node is made
	cancel context.CancelFunc
	ended  chan error
}

// handler serves a stream.
type handler func(node string, c net.Conn)

// newFleet opens the node's socket to the others, or gives nil if it is to be alone.
func newFleet(ctx context.Context, cfg *config.Config, h *http3, log *slog.Logger, reg prometheus.Registerer) (_ *fleet, err error) {
	if cfg.Cluster.Listen == "" {
		return nil, nil
	}
	f := &fleet{cfg: cfg, log: log, ended: make(chan error, 1)}
	id, generation, err := cluster.Identity(cfg.Data)
	if err != nil {
		return nil, err
	}
	f.id = id
	if f.creds, err = join.Open(filepath.Join(cfg.Data, "cluster")); err != nil {
		return nil, err
	}
	if f.udp, err = listen.ListenUDP(ctx, "other nodes", cfg.Cluster.Listen); err != nil {
		return nil, err
	}
	o := transport.Options{
		ID: id, Conn: f.udp, Credentials: f.creds, Log: log, Metrics: reg,
		Generation: func() uint64 {
			if f.node != nil {
				return f.node.Generation()
			}
			return generation
		},
		Behind: f.behind,
		Join: func(c transport.JoinConn) {
			if s := f.server.Load(); s != nil {
				s.Serve(c)
			}
		},
	}
	h.offer(&o)
	f.network, err = transport.New(o)
	if err != nil {
		return nil, errors.Join(err, f.udp.Close())
	}
	f.layer = f.network.RaftLayer()
	f.late = map[string]*atomic.Pointer[handler]{}
	for _, name := range []string{session.Service, peer.Service, copies.Service, passon.Service, deskService, socket.Service} {
		p := new(atomic.Pointer[handler])
		f.late[name] = p
		f.network.Handle(name, func(node string, c net.Conn) {
			if h := p.Load(); h != nil {
				(*h)(node, c)
				return
			}
			_ = c.Close()
		})
	}
	f.network.Handle(renewal, func(node string, c net.Conn) {
		if s := f.server.Load(); s != nil {
			s.ServeRenewal(node, c)
			return
		}
		_ = c.Close()
	})
	return f, nil
}

// behind says, once for each generation, that the cluster has gone on without this node.
func (f *fleet) behind(generation uint64) {
	if f.left.Swap(generation) == generation {
		return
	}
	f.log.Error("a standby was promoted while this node was away, so that it is left behind: empty its data folder and let it join again", "generation", generation)
}

// RaftLayer implements cluster.Link.
func (f *fleet) RaftLayer() raft.StreamLayer { return f.layer }

// Sever implements cluster.Link.
func (f *fleet) Sever() { f.layer.Sever() }

// Restore implements cluster.Link.
func (f *fleet) Restore() { f.layer.Restore() }

// Open implements cluster.Link.
func (f *fleet) Open(ctx context.Context, node, service string) (net.Conn, error) {
	return f.network.Open(ctx, node, service)
}

// Handle implements cluster.Link.
func (f *fleet) Handle(service string, h func(string, net.Conn)) {
	if p := f.late[service]; p != nil {
		p.Store((*handler)(&h))
		return
	}
	f.network.Handle(service, h)
}

// Several implements session.Peers.
func (f *fleet) Several() bool { return len(f.node.Servers()) > 1 }

// joined says whether the node was let into a cluster, so that what it knows is the others'.
func (f *fleet) joined() bool {
	have, ok := f.creds.Have()
	return ok && have.Joined
}

// Alive implements session.Peers.
func (f *fleet) Alive(node string) bool { return node == f.id || f.network.Alive(node) }

// Nodes implements session.Peers.
func (f *fleet) Nodes() (all []string) {
	for _, n := range f.known() {
		if n.ID != f.id && n.Role == members.Media && !n.Draining {
			all = append(all, n.ID)
		}
	}
	return all
}

// knows says whether a node is a member, by the state and not by what was a moment ago.
func (f *fleet) knows(ctx context.Context, id string) bool {
	all, err := f.members.Nodes(ctx)
	return err != nil || slices.ContainsFunc(all, func(n members.Node) bool { return n.ID == id })
}

// me is this node as the others know it.
func (f *fleet) me() (members.Node, bool) {
	for _, n := range f.known() {
		if n.ID == f.id {
			return n, true
		}
	}
	return members.Node{}, false
}

// Carries implements session.Peers.
func (f *fleet) Carries() bool {
	me, known := f.me()
	return !known || me.Role == members.Media
}

// closed says whether encoders are to go to other nodes: this one is to be emptied, or is a witness.
func (f *fleet) closed() bool {
	me, _ := f.me()
	return me.Draining || !f.Carries()
}

// living are the nodes that are in reach and carry media.
func (f *fleet) living() (all []peer.Node) {
	for _, n := range f.known() {
		if n.Role == members.Media && f.Alive(n.ID) {
			all = append(all, peer.Node{ID: n.ID, Site: n.Site})
		}
	}
	return all
}

// lacks says whether a node that carries media is away.
func (f *fleet) lacks() bool {
	for _, n := range f.known() {
		if n.Role == members.Media && !f.Alive(n.ID) {
			return true
		}
	}
	return false
}

// reach says on which interfaces the node is found; false for one that only this machine reaches.
func (f *fleet) reach() (names []string, ok bool) {
	return discover.Reach(f.udp.LocalAddr().(*net.UDPAddr).IP)
}

// nearby is what nodes on the same network are told that look around.
func (f *fleet) nearby() discover.Node {
	have, _ := f.creds.Have()
	return discover.Node{ID: f.id, Cluster: have.Cluster, Port: f.udp.LocalAddr().(*net.UDPAddr).Port}
}

// known are the members as they were a moment ago.
func (f *fleet) known() []members.Node {
	if p := f.seen.Load(); p != nil {
		return *p
	}
	return nil
}

// clusterConfig is the state's, with this node's way to the others.
func (f *fleet) clusterConfig(cfg *config.Config) cluster.Config {
	c := cluster.Config{Data: cfg.Data, Timing: cluster.Timing(cfg.Cluster.Timing), Promote: cfg.Promote}
	if f != nil {
		have, _ := f.creds.Have()
		c.Link, c.Joined = f, have.Joined
	}
	return c
}

// start begins to talk to the others, when all services are there.
func (f *fleet) start(n *cluster.Node, self func() members.Node) {
	f.node, f.self = n, self
	f.members = members.New(n, n)
	f.server.Store(join.NewServer(f.members, f.creds, n.Generation, f.log))
	f.pilot = autopilot.New(pilotSeat{f}, autopilot.Patience, f.log)
	ctx, cancel := context.WithCancel(context.Background())
	f.cancel = cancel
	f.meet(ctx)
	go func() { f.ended <- f.network.Run(ctx) }()
}

// stop ends the talk.
func (f *fleet) stop() error {
	var err error
	if f.cancel != nil {
		f.cancel()
		err = <-f.ended
		f.cancel = nil
	}
	if cerr := f.udp.Close(); cerr != nil && !errors.Is(cerr, net.ErrClosed) {
		err = errors.Join(err, cerr)
	}
	return err
}

// meet tells the transport who the others are: the members, or, before this node has the state, those that it was told of when
// it joined.
func (f *fleet) meet(ctx context.Context) {
	have, _ := f.creds.Have()
	all, err := f.members.Nodes(ctx)
	if err != nil && f.node.Index() > 0 { // a state without tables is one that has not come yet
		f.log.Warn("the members cannot be read", "error", err)
		return
	}
	f.seen.Store(&all)
	var peers []transport.Peer
	for _, n := range all {
		if n.ID != f.id {
			peers = append(peers, transport.Peer{ID: n.ID, Addresses: n.Addresses})
		}
	}
	if len(all) == 0 {
		for _, p := range have.Peers {
			peers = append(peers, transport.Peer{ID: p.ID, Addresses: p.Addresses})
		}
	}
	f.network.SetPeers(peers)
}

// run follows the members, says what this node is, and keeps its certificate fresh.
func (f *fleet) run(ctx context.Context) error {
	t := time.NewTicker(attend)
	defer t.Stop()
	var seen uint64
	var told time.Time
	for {
		if now := f.node.Index(); now != seen {
			seen = now
			f.meet(ctx)
		}
		if _, ok := f.creds.Have(); ok && time.Since(told) > introduce && f.node.Quorum() {
			told = time.Now()
			if err := f.members.Update(ctx, f.self()); err != nil && ctx.Err() == nil {
				told = told.Add(reintroduce - introduce)
				f.log.Warn("this node could not say what it is; it tries again", "error", err)
			}
			f.dismiss(ctx)
		}
		if f.creds.Due() {
			if err := f.renew(ctx); err != nil && ctx.Err() == nil {
				f.log.Warn("this node's certificate could not be renewed; it tries again", "error", err)
			}
		}
		select {
		case <-t.C:
		case <-f.node.Changed():
		case <-ctx.Done():
			return nil
		}
	}
}

// dismiss takes nodes out that were let in long ago and never came: what let them in may have been lost on its way.
func (f *fleet) dismiss(ctx context.Context) {
	if !f.node.Leads() {
		return
	}
	gone, err := f.members.RemoveAbsent(ctx, f.creds.Now())
	if err != nil && ctx.Err() == nil {
		f.log.Warn("nodes that never came could not be taken out; it is tried again", "error", err)
	}
	if len(gone) > 0 {
		f.log.Info("nodes that were let in a day ago and never came are taken out", "nodes", gone)
	}
}

// renew asks another node for a certificate, or signs its own where none is in reach.
func (f *fleet) renew(ctx context.Context) error {
	for _, p := range f.network.Status() {
		if !p.Alive {
			continue
		}
		c, err := f.network.Open(ctx, p.ID, renewal)
		if err != nil {
			continue
		}
		err = f.creds.Renew(ctx, c)
		_ = c.Close()
		return err
	}
	return f.server.Load().RenewSelf(ctx, f.id)
}

// addresses are where others reach this node.
func (f *fleet) addresses() []string {
	if len(f.cfg.Cluster.Advertise) > 0 {
		return f.cfg.Cluster.Advertise
	}
	return reachable(f.udp.LocalAddr().(*net.UDPAddr).IP, f.udp.LocalAddr().(*net.UDPAddr).Port)
}

// reachable gives the addresses of a socket: its own, or, if it listens on every one, the machine's.
func reachable(ip net.IP, port int) (all []string) {
	if ip != nil && !ip.IsUnspecified() {
		return []string{net.JoinHostPort(ip.String(), strconv.Itoa(port))}
	}
	for _, h := range listen.Hosts() {
		all = append(all, net.JoinHostPort(h, strconv.Itoa(port)))
	}
	return all[:min(len(all), 8)]
}

// name is what people call the node.
func (f *fleet) name() string {
	if f.cfg.Cluster.Name != "" {
		return f.cfg.Cluster.Name
	}
	if h, err := os.Hostname(); err == nil && len(h) > 0 && len(h) < 64 {
		return h
	}
	return f.id[:8]
}

// pilotSeat is where the autopilot sits.
type pilotSeat struct{ *fleet }

// Leads implements autopilot.Cluster.
func (p pilotSeat) Leads() bool { return p.node.Leads() }

// Changed implements autopilot.Cluster.
func (p pilotSeat) Changed() <-chan struct{} { return p.node.Changed() }

// Self implements autopilot.Cluster.
func (p pilotSeat) Self() string { return p.id }

// Servers implements autopilot.Cluster.
func (p pilotSeat) Servers() (all []autopilot.Server) {
	for _, s := range p.node.Servers() {
		all = append(all, autopilot.Server(s))
	}
	return all
}

// Do implements autopilot.Cluster.
func (p pilotSeat) Do(ctx context.Context, s autopilot.Step) error {
	switch s.Act {
	case autopilot.Add:
		return p.node.AddNonvoter(ctx, s.Node)
	case autopilot.Promote:
		return p.node.Promote(ctx, s.Node)
	case autopilot.Demote:
		return p.node.Demote(ctx, s.Node)
	case autopilot.Remove:
		return p.node.Remove(ctx, s.Node)
	case autopilot.Transfer:
		return p.node.TransferLeadership(ctx, s.Node)
	}
	return fmt.Errorf("the step %q is not known", s.Act)
}

// Members implements autopilot.Cluster.
func (p pilotSeat) Members(ctx context.Context) ([]autopilot.Member, error) {
	nodes, err := p.members.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	links := p.links()
	all := make([]autopilot.Member, 0, len(nodes))
	for _, n := range nodes {
		m := autopilot.Member{ID: n.ID, Name: n.Name, Witness: n.Role == members.Witness, Draining: n.Draining}
		if l := links[n.ID]; l.Alive {
			m.Healthy = max(time.Since(l.Since), 1)
		}
		if n.ID == p.id {
			m.Healthy = time.Hour
		}
		all = append(all, m)
	}
	return all, nil
}

// links are the transport's, by node.
func (f *fleet) links() map[string]transport.PeerStatus {
	all := map[string]transport.PeerStatus{}
	for _, s := range f.network.Status() {
		all[s.ID] = s
	}
	return all
}

// Applied implements autopilot.Cluster.
func (p pilotSeat) Applied() uint64 { return p.node.Index() }

// Check implements autopilot.Cluster.
func (p pilotSeat) Check(ctx context.Context) error { return p.node.Compare(ctx) }

// Raise implements autopilot.Cluster: what is in force goes up to what the programs of all members know, as they have said
// themselves.
func (p pilotSeat) Raise(ctx context.Context) error {
	nodes, err := p.members.Nodes(ctx)
	if err != nil {
		return err
	}
	others := make([]state.Versions, 0, len(nodes))
	for _, n := range nodes {
		if n.ID != p.id {
			others = append(others, n.Can())
		}
	}
	return p.node.Raise(ctx, others...)
}

// knows adds, to what a node says of itself, how far this program can go.
func knows(n members.Node) members.Node {
	can := commands().Versions()
	n.Version, n.Wire = version, [2]int{transport.WireMin, transport.WireMax}
	n.Command, n.Schemas = [2]int{commandMin, can.Commands}, can.Schemas
	return n
}
