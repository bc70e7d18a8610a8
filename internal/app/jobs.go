package app

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"shoal/cluster/agent"
	"shoal/federation/rest"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
)

// setUpJobs creates the supervisor on which protocols register their per-stream jobs.
func (n *Node) setUpJobs(context.Context) error {
	n.jobs = jobs.New(n.settings, jobCluster{n.agent, n.lives}, n.log)
	n.agent.Handle(jobs.Service, n.jobs.Serve)
	return nil
}

// mountSetting adds a feature's routes to the REST API.
func (n *Node) mountSetting(s rest.AnySetting) { n.apiSettings = append(n.apiSettings, s) }

// advertise shows a protocol's addresses in the studio. listener is the name that was passed to
// listenTCP or listenUDP, or "" for a protocol that runs over HTTP.
func (n *Node) advertise(protocol, listener string, fields ...rest.Field) {
	e := rest.Endpoint{Protocol: protocol, Fields: fields}
	if a, ok := n.addrs[listener].(interface{ AddrPort() netip.AddrPort }); ok {
		e.Listener = a.AddrPort()
	} else if listener != "" {
		return
	}
	// A protocol's source and output are attached separately, and share one entry.
	if i := slices.IndexFunc(n.endpoints, func(o rest.Endpoint) bool { return o.Protocol == protocol }); i >= 0 {
		e.Listener = cmp.Or(e.Listener, n.endpoints[i].Listener)
		e.Fields = slices.Concat(fields, n.endpoints[i].Fields)
		n.endpoints[i] = e
		return
	}
	n.endpoints = append(n.endpoints, e)
}

// jobCluster implements jobs.Cluster.
type jobCluster struct {
	*agent.Agent
	lives *broadcast.Lives
}

func (c jobCluster) Self() string { return c.ID() }
func (c jobCluster) Leads() bool  { return c.Node().Leads() }
func (c jobCluster) Quorum() bool { return c.Node().Quorum() }

func (c jobCluster) IngestNode(id media.LiveID) string {
	if c.lives.Local(id) { // also in place of a failed node
		return c.Self()
	}
	if s, ok := c.lives.Get(id); ok && s.State.IsOpen() {
		return cmp.Or(s.Node, c.Self())
	}
	return ""
}

func (c jobCluster) NodeName(id string) string {
	if m, _ := c.MediaNode(id); c.Several() {
		return m.Name
	}
	return ""
}
