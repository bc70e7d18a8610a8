package app

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"

	"shoal/cluster/state"
	"shoal/cluster/transport"
	"shoal/firmware/update/rollout"
	"shoal/internal/sys/obs"
)

// holdVersions returns the function that postpones migrations on an appliance, or nil elsewhere.
func (n *Node) holdVersions() func() bool {
	if n.helper == nil {
		return nil
	}
	n.updateTrial = rollout.NewTrial(n.helper, n.log, n.metrics)
	return n.updateTrial.Held
}

// setUpUpdates builds the update service. A cluster node that is not an appliance has one too, to
// report that and to serve the admin page for the other nodes.
func (n *Node) setUpUpdates(context.Context) error {
	if n.helper == nil && n.agent.Standalone() {
		return nil
	}
	n.updates = rollout.New(rollout.Options{
		Self: n.agent.ID(), Helper: n.helper, URL: n.cfg.Appliance.UpdateURL, State: n.cluster,
		Members: n.rolloutMembers, Alive: n.agent.Alive,
		Open: func(ctx context.Context, node string) (net.Conn, error) {
			return n.agent.Open(ctx, node, rollout.PeerService)
		},
		ErrNoService: transport.ErrService,
		Streaming:    func() bool { return len(n.lives.Running()) > 0 },
		Log:          n.log, Metrics: n.metrics,
	})
	n.agent.Handle(rollout.PeerService, n.updates.Handle)
	return nil
}

func (n *Node) addUpdateActors(g *group) {
	if n.updates != nil {
		g.add(untilCanceled("updates", n.updates.Run))
	}
	if n.updateTrial != nil {
		g.add(untilCanceled("update trial", func(ctx context.Context) error {
			n.updateTrial.Run(ctx, n.probeReadiness, n.migrateAlone)
			<-ctx.Done()
			return nil
		}))
	}
}

func (n *Node) rolloutMembers(ctx context.Context) ([]rollout.Member, error) {
	members, err := n.agent.Members(ctx)
	if len(members) == 0 {
		return []rollout.Member{{ID: n.agent.ID(), Name: n.agent.Name()}}, err
	}
	all := make([]rollout.Member, len(members))
	for i, m := range members {
		all[i] = rollout.Member{ID: m.ID, Name: m.Name}
	}
	return all, nil
}

// migrateAlone runs the migrations that a single node skipped at its start. In a cluster the leader
// runs them once every node has announced its versions.
func (n *Node) migrateAlone(ctx context.Context) error {
	if n.agent.Several() {
		return nil
	}
	err := n.cluster.Raise(ctx)
	if _, refused := errors.AsType[*state.Refusal](err); refused {
		return nil // a member is still joining, and the leader tries again
	}
	return err
}

// probeReadiness requests /readyz through the node's own listener, so that a version that cannot
// serve HTTP does not count as healthy.
func (n *Node) probeReadiness(ctx context.Context) error {
	addr := *n.Addr("http").(*net.TCPAddr)
	if addr.IP.IsUnspecified() {
		addr.IP = net.IPv4(127, 0, 0, 1)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/readyz", nil)
	if err != nil {
		return err
	}
	req.URL.Host = addr.String()
	res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return fmt.Errorf("request /readyz: %w", err)
	}
	defer res.Body.Close()
	if res.StatusCode == http.StatusOK {
		return nil
	}
	var report obs.Report
	_ = json.NewDecoder(res.Body).Decode(&report) // the status is enough without it
	for _, name := range slices.Sorted(maps.Keys(report.Components)) {
		if c := report.Components[name]; !c.OK {
			return fmt.Errorf("%s: %s", name, c.Reason)
		}
	}
	return fmt.Errorf("/readyz returned status %d", res.StatusCode)
}
