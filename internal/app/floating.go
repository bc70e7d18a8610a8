package app

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/cluster/floating"
	"shoal/ingest/pull"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/network/listen"
)

const (
	floatingSetting        = "floating"
	floatingSampleInterval = 500 * time.Millisecond
	floatingSyncInterval   = 2 * time.Second
)

// storedFloatingIP is the replicated setting.
type storedFloatingIP struct {
	floating.Setting
	// Node is the node whose configuration file sets it, or "" if an administrator did.
	Node string `json:"node,omitempty"`
}

// floatingIP connects a floating.Keeper to the node.
type floatingIP struct {
	*floating.Keeper
	n          *Node
	configured floating.Setting // by this node's configuration
	stored     func(context.Context) (*storedFloatingIP, error)
	acquired   chan struct{} // has a token once the node has taken the address
	// The keeper reads a sample, because renewing the address must not wait for a lock or a disk.
	sample atomic.Pointer[floatingSample]
}

type floatingSample struct {
	activity floating.Activity
	problem  floating.Problem
}

func (n *Node) setUpFloatingIP(ctx context.Context) error {
	if n.agent.Standalone() {
		return nil
	}
	f := &floatingIP{n: n, stored: siteconfig.Cached[storedFloatingIP](n.siteConfig, floatingSetting), acquired: make(chan struct{}, 1)}
	if c := n.cfg.Cluster; c.VirtualIP != "" { // validated with the configuration
		f.configured.Address, _ = listen.ParseFloatingIP(c.VirtualIP)
		f.configured.Name, _ = listen.ParseLocalName(c.VirtualName)
	}
	f.sample.Store(&floatingSample{})
	f.Keeper = floating.New(floating.Options{
		Self: n.agent.ID(), Peers: n.agent.Reachable, PeersChanged: n.agent.Transport().Changed, Open: n.agent.Open, Log: n.log,
		Local: func() (floating.Activity, floating.Problem) {
			s := f.sample.Load()
			return s.activity, s.problem
		},
		Acquired: func() {
			select {
			case f.acquired <- struct{}{}:
			default:
			}
		},
	})
	n.floating = f
	n.agent.Handle(floating.Service, f.Serve)
	f.mountAPI()
	stored, err := f.stored(ctx)
	f.apply(stored)
	return err
}

// apply prefers the replicated setting. The configuration stands in until it is replicated.
func (f *floatingIP) apply(stored *storedFloatingIP) {
	if stored == nil || stored.Node == f.n.agent.ID() {
		f.Set(f.configured)
	} else {
		f.Set(stored.Setting)
	}
}

func (f *floatingIP) run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	repeat := func(interval time.Duration, step func()) {
		for t := time.Tick(interval); ctx.Err() == nil; {
			step()
			select {
			case <-t:
			case <-ctx.Done():
			}
		}
	}
	wg.Go(func() { siteconfig.Watch(ctx, f.n.siteConfig, floatingSetting, f.apply) })
	wg.Go(func() { repeat(floatingSampleInterval, f.measure) })
	wg.Go(func() { repeat(floatingSyncInterval, func() { f.replicateConfig(ctx) }) })
	wg.Go(func() { (&staleEncoders{f: f}).run(ctx) })
	return f.Run(ctx)
}

// replicateConfig makes cluster.virtual_ip apply to all nodes, and withdraws it once the key is
// removed. If several nodes set the key, the first one wins.
func (f *floatingIP) replicateConfig(ctx context.Context) {
	stored, err := f.stored(ctx)
	if err != nil || !f.n.cluster.Quorum() {
		return
	}
	want := storedFloatingIP{f.configured, f.n.agent.ID()}
	switch mine := stored != nil && stored.Node == want.Node; {
	case !want.Address.IsValid() && mine:
		err = f.n.siteConfig.Delete(ctx, floatingSetting)
	case want.Address.IsValid() && (mine && *stored != want || !f.fromConfig(stored)):
		err = f.n.siteConfig.Set(ctx, floatingSetting, want)
	}
	if err != nil { // also while a node has an older version
		f.n.log.Debug("failed to replicate cluster.virtual_ip; retrying", "error", err)
	}
}

// fromConfig reports whether the setting belongs to the configuration of a current member.
func (f *floatingIP) fromConfig(stored *storedFloatingIP) bool {
	return stored != nil && (stored.Node == f.n.agent.ID() || f.n.agent.IsMember(stored.Node))
}

func (f *floatingIP) measure() {
	if !f.Setting().Address.IsValid() {
		return
	}
	n, state := f.n, f.n.cluster.Status()
	s := floatingSample{activity: floating.Activity{
		Healthy: !n.agent.RefusesEncoders() && state.Err == nil && !state.Stalled && !state.DiskFull,
		Viewers: n.audience.Total(time.Now()) > 0,
		Ports:   fmt.Sprint(n.port("http"), n.port("https"), n.port("rtmp")),
	}}
	for _, l := range n.lives.Running() {
		if n.lives.HasSource(l.ID) && l.Protocol != pull.Name && l.Protocol != captureSetting {
			s.activity.Streams++
		}
	}
	switch {
	case state.Removed || n.agent.Rejected():
		s.problem.Code = floating.Removed
	case !n.agent.Carries():
		s.problem.Code = floating.Witness
	case slices.ContainsFunc([]net.Addr{n.Addr("http"), n.Addr("rtmp")}, func(a net.Addr) bool { return !listen.HostOf(a).IsUnspecified() }):
		s.problem.Code = floating.Listener
	}
	f.sample.Store(&s)
}

// heldFloatingIP returns the floating IP if a reachable node holds it, and the zero Addr otherwise.
func (n *Node) heldFloatingIP() netip.Addr {
	if n.floating != nil {
		if s := n.floating.Status(); s.Holder != "" {
			return s.Address
		}
	}
	return netip.Addr{}
}

// floatingAliases returns what the local CA's certificates must cover before a takeover.
func (n *Node) floatingAliases() []string {
	if n.floating != nil {
		if s := n.floating.Setting(); s.Address.IsValid() {
			return []string{s.Address.String(), s.Name}
		}
	}
	return nil
}
