package agent

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"shoal/cluster/discover"
	"shoal/cluster/members"
	"shoal/cluster/transport"
	"shoal/internal/sys/retry"
)

// rediscoverInterval is the pause between mDNS searches while a member is unreachable.
const rediscoverInterval = 3 * time.Second

// runDiscovery answers mDNS queries, and searches for unreachable members, which may have new
// addresses. It starts together with the transport instead of in Run, because a starting node has
// to find its peers to reach a quorum.
func (a *Agent) runDiscovery(ctx context.Context) {
	// Use only the interfaces on which this node's socket can be reached.
	interfaces, ok := discover.Reach(a.Addr().IP)
	if !ok {
		return
	}
	self := func() discover.Node {
		return discover.Node{ID: a.id, Cluster: a.Credentials().Cluster, Port: a.Addr().Port, Site: a.site.Load()}
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		if err := discover.New(self, interfaces, a.log).Run(ctx); err != nil {
			a.log.Warn("mDNS discovery is off", "error", err)
		}
	})
	for retry.Sleep(ctx, rediscoverInterval) == nil {
		if !slices.ContainsFunc(a.network.Status(), func(p transport.PeerStatus) bool { return !p.Alive }) {
			continue
		}
		found, _ := discover.Find(ctx, interfaces...) // fails while there is no network
		subnets, _ := net.InterfaceAddrs()
		for id, addresses := range addressHints(found, a.Credentials().Cluster, subnets) {
			a.network.Suggest(id, addresses)
		}
	}
}

// addressHints groups a cluster's mDNS answers by node. Any host can answer, so only addresses in
// the machine's own subnets are kept. They are shuffled so that forged addresses cannot always come
// first. The transport verifies the node's certificate.
func addressHints(found []discover.Result, cluster string, subnets []net.Addr) map[string][]string {
	rand.Shuffle(len(found), func(i, j int) { found[i], found[j] = found[j], found[i] })
	byNode := map[string][]string{}
	for _, f := range found {
		if f.Cluster == cluster && onLink(f.Address, subnets) {
			byNode[f.Node] = append(byNode[f.Node], f.Address)
		}
	}
	return byNode
}

// onLink reports whether an address is in one of the subnets. It returns false for loopback
// addresses and for link-local IPv6 addresses, which are the ones with a zone. Members do not
// advertise link-local addresses, so the transport would treat such a connection as coming from a
// non-member and apply stricter limits.
func onLink(address string, subnets []net.Addr) bool {
	addrPort, err := netip.ParseAddrPort(address)
	if err != nil {
		return false
	}
	if addrPort.Addr().IsLoopback() || addrPort.Addr().Zone() != "" {
		return false
	}
	return slices.ContainsFunc(subnets, func(a net.Addr) bool {
		subnet, _ := netip.ParsePrefix(a.String())
		return subnet.Contains(addrPort.Addr())
	})
}

// Reachable returns the IDs of the other nodes that are connected.
func (a *Agent) Reachable() (ids []string) {
	for _, p := range a.network.Status() {
		if p.Alive {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// IsMember reports whether the cluster has a node with this ID.
func (a *Agent) IsMember(id string) bool {
	return slices.ContainsFunc(a.cachedMembers(), func(n members.Node) bool { return n.ID == id })
}

// Rejected reports whether the other nodes reject this node, because it was removed or belongs to
// an older generation.
func (a *Agent) Rejected() bool {
	if a.Standalone() {
		return false
	}
	if a.IsRemoved() || a.newerGeneration.Load() != 0 {
		return true
	}
	// Otherwise the node is rejected if no peer is connected and at least one has refused it.
	return len(a.Reachable()) == 0 && slices.ContainsFunc(a.network.Status(), func(p transport.PeerStatus) bool {
		return errors.Is(p.Err, transport.ErrNotMember) || errors.Is(p.Err, transport.ErrOldGeneration)
	})
}
