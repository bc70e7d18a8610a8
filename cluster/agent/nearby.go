package agent

import (
	"context"
	"net"
	"slices"
	"strconv"

	"shoal/cluster/discover"
)

// NearbyInstance is an instance that has announced itself on the local network. Announcements are
// not authenticated.
type NearbyInstance struct {
	Name string
	URL  string // HTTP URL of one of the instance's nodes
}

// AnnounceSite makes the node announce its instance to new nodes on the local network. The site
// function is called for each mDNS response.
func (a *Agent) AnnounceSite(site func() discover.Site) { a.site.Store(&site) }

// NearbyInstances lists the other instances on the local networks.
func (a *Agent) NearbyInstances(ctx context.Context) (all []NearbyInstance) {
	seen := map[string]bool{}
	for _, f := range a.findNearby(ctx) {
		// List each instance once. Its key is the cluster's ID, or the ID of a node without a cluster.
		instance := f.Cluster
		if instance == "" {
			instance = f.Node
		}
		announcesInstance := f.Site.HTTPPort != 0
		if !announcesInstance || seen[instance] {
			continue
		}
		seen[instance] = true
		host, _, _ := net.SplitHostPort(f.Address)
		all = append(all, NearbyInstance{f.Site.Name, "http://" + net.JoinHostPort(host, strconv.Itoa(f.Site.HTTPPort))})
	}
	return all
}

// findNearby returns the nodes on the local networks that are not in this node's cluster.
func (a *Agent) findNearby(ctx context.Context) []discover.Result {
	if a.Standalone() {
		return nil
	}
	interfaces, ok := discover.Reach(a.Addr().IP)
	if !ok {
		return nil
	}
	found, _ := discover.Find(ctx, interfaces...) // fails while there is no network
	subnets, _ := net.InterfaceAddrs()
	// Any host can answer a query, so also drop addresses outside this machine's own subnets.
	return slices.DeleteFunc(found, func(f discover.Result) bool {
		return f.Node == a.id || a.IsMember(f.Node) || !onLink(f.Address, subnets)
	})
}
