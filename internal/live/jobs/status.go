package jobs

import (
	"context"
	"maps"
	"net"
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/internal/network/rpc"
)

// Service names the node-to-node service that reports job status. The request and the reply are one
// JSON value each.
const Service = "jobs"

var service = rpc.Service{Name: Service, Timeout: 2 * time.Second, MaxSize: 64 << 10}

type statusRequest struct {
	Stream media.LiveID `json:"stream"`
	Name   string       `json:"name"`
}

// Status returns the status of the jobs that one of a stream's settings turns on, on whichever node
// they run. The name identifies the setting. A setting has several jobs if it is split into parts
// (see Spec.Split), such as one for each restream destination.
func (s *Supervisor) Status(ctx context.Context, stream media.LiveID, name string) []Status {
	p := s.plan(stream, name)
	if len(p.parts) == 0 {
		return nil
	}
	// An outbound job sends the stream out of the cluster, and may run on either of two nodes.
	if p.placement == outbound {
		return s.markUnconfirmed(ctx, p, s.outboundStatus(ctx, p))
	}
	return s.markUnconfirmed(ctx, p, s.statusOn(ctx, p, s.nodeOf(p)))
}

// statusOn returns the status of a plan's jobs on one node, sorted by part.
func (s *Supervisor) statusOn(ctx context.Context, p plan, node string) []Status {
	stream, name := p.Stream, p.Name
	defaultState := Starting // for the jobs that the node does not report
	var reported map[string]Status
	switch {
	case node == "" && p.placement == onIngestNode:
		defaultState = Waiting
	case node == "": // not assigned to a node yet
	case node == s.cluster.Self():
		reported = s.localStatus(stream, name)
		// Without quorum, this node stops the jobs that the majority may have reassigned.
		if s.needsQuorum(p) && !s.cluster.Quorum() {
			defaultState = Offline
		}
	default:
		var err error
		if reported, err = s.remoteStatus(ctx, node, statusRequest{stream, name}); err != nil {
			defaultState = Offline
		}
	}
	var all []Status
	for _, part := range slices.Sorted(maps.Keys(p.parts)) {
		status, ok := reported[part]
		if !ok {
			status = Status{Part: part, State: defaultState}
		}
		status.Node = s.cluster.NodeName(node)
		all = append(all, status)
	}
	return all
}

func (s *Supervisor) plan(stream media.LiveID, name string) plan {
	s.mu.Lock()
	defer s.mu.Unlock()
	return findPlan(s.plans, stream, name)
}

// findPlan returns the plan of a stream's setting, or the zero value.
func findPlan(plans []plan, stream media.LiveID, name string) plan {
	if i := slices.IndexFunc(plans, func(p plan) bool { return p.Stream == stream && p.Name == name }); i >= 0 {
		return plans[i]
	}
	return plan{}
}

// localStatus returns the status of a setting's jobs on this node, by part. It also notes the
// request, because a dormant job runs only while someone asks for its status.
func (s *Supervisor) localStatus(stream media.LiveID, name string) map[string]Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noteWatched(jobID{stream: stream, name: name})
	all := map[string]Status{}
	for id, j := range s.jobs {
		if id.stream == stream && id.name == name {
			all[id.part] = j.Status()
		}
	}
	return all
}

func (s *Supervisor) remoteStatus(ctx context.Context, node string, r statusRequest) (all map[string]Status, err error) {
	err = service.Call(ctx, s.cluster.Open, node, r, &all)
	return all, err
}

// Serve answers one status request from another node.
func (s *Supervisor) Serve(_ string, c net.Conn) {
	rpc.Serve(service, c, func(r statusRequest) any { return s.localStatus(r.Stream, r.Name) })
}
