// Package limits shows the studio the limits on the audience of every reachable node, and lifts them.
// It also recognizes the crew, whom no limit refuses. Package capacity enforces the limits.
package limits

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"shoal/cluster"
	"shoal/cluster/agent"
	"shoal/internal/admin/hallcheck"
	"shoal/internal/catalog"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/capacity"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/internal/network/rpc"
)

// PeerService is the name of the node-to-node service that Service.ServePeer implements.
const PeerService = "limits"

var peerService = rpc.Service{Name: PeerService, Timeout: 2 * time.Second, MaxSize: 16 << 10}

// Viewers describes the sender of a request as a newcomer to a video. admission.Videos implements it.
type Viewers interface {
	Viewer(*http.Request, *catalog.Video) capacity.Viewer
}

// Service serves the studio's routes and the other nodes. All fields are required.
type Service struct {
	Limiter          *capacity.Limiter
	Hall             *hallcheck.BudgetFile
	UplinkConfigured bool // the node's configuration overrides the instance's setting
	Hub              *live.Hub
	Lives            *broadcast.Lives
	Viewers          Viewers

	Agent    *agent.Agent
	Statuses *nodes.Board
	Cluster  *cluster.Node
}

// NodeLimits describes the limits of one node.
type NodeLimits struct {
	Node             string           `json:"node"`
	Name             string           `json:"name" doc:"Empty outside a cluster."`
	Unknown          bool             `json:"unknown,omitempty" doc:"The node did not answer, or runs an older release."`
	Limits           []capacity.Limit `json:"limits"`
	UplinkConfigured bool             `json:"uplinkConfigured" doc:"The uplink budget is from the node's configuration."`
	NeedsBudget      bool             `json:"needsBudget" doc:"A proxy hides the node's line, and there is no budget."`
}

// peerRequest asks a node for its limits, and to lift one first if Lift is set.
type peerRequest struct {
	Stream  media.LiveID
	BitRate int64 // of the stream, for a node that does not receive it
	Lift    capacity.Kind
}

type peerReply struct {
	Limits NodeLimits
	Error  string
}

// ServePeer answers one request of another node.
func (s *Service) ServePeer(_ string, stream net.Conn) {
	rpc.Serve(peerService, stream, func(request peerRequest) any {
		limits, err := s.answer(request)
		if err != nil {
			return peerReply{Error: err.Error()}
		}
		return peerReply{Limits: limits}
	})
}

// answer lifts the limit that the request names, if any, and returns this node's limits. The hall's
// limit (on the venue's local network) is deleted. Any other is suspended for the stream's
// broadcast, except that an uplink budget from the node's configuration cannot be lifted.
func (s *Service) answer(request peerRequest) (NodeLimits, error) {
	switch request.Lift {
	case "": // nothing to lift
	case capacity.HallLimit:
		if err := s.Hall.Remove(); err != nil {
			return NodeLimits{}, fmt.Errorf("remove the hall's limit: %w", err)
		}
	case capacity.UplinkLimit:
		if s.UplinkConfigured {
			return NodeLimits{}, errConfigured
		}
		fallthrough
	default:
		s.Limiter.Lift(request.Lift, request.Stream)
	}
	bitRate := s.localBitRate(request.Stream)
	if bitRate == 0 {
		bitRate = request.BitRate
	}
	return NodeLimits{
		Limits:           s.Limiter.Limits(bitRate),
		UplinkConfigured: s.UplinkConfigured,
		NeedsBudget:      s.Limiter.NeedsBudget(),
	}, nil
}

// localBitRate returns the bit rate at which this node admits a stream's viewers, or 0 if the
// stream is not running in this node's memory.
func (s *Service) localBitRate(id media.LiveID) int64 {
	stream, ok := s.Hub.Stream(id)
	if !ok || stream.Info().Ended {
		return 0
	}
	return stream.Usage().MainBitRate
}

// ask sends a request to a node, which may be this one.
func (s *Service) ask(ctx context.Context, node string, request peerRequest) (NodeLimits, error) {
	if node == s.Agent.ID() {
		return s.answer(request)
	}
	var reply peerReply
	if err := peerService.Call(ctx, s.Agent.Open, node, request, &reply); err != nil {
		return NodeLimits{}, errUnreachable
	}
	if reply.Error != "" {
		return NodeLimits{}, fmt.Errorf("node %s: %s", node, reply.Error)
	}
	return reply.Limits, nil
}

// askAll returns the limits of all reachable nodes, with this node first.
func (s *Service) askAll(ctx context.Context, request peerRequest) []NodeLimits {
	nodes := append([]string{s.Agent.ID()}, s.Agent.OnlinePeers()...)
	all := make([]NodeLimits, len(nodes))
	var calls sync.WaitGroup
	for i, node := range nodes {
		calls.Go(func() {
			limits, err := s.ask(ctx, node, request)
			if err != nil {
				limits = NodeLimits{Unknown: true, Limits: []capacity.Limit{}}
			}
			limits.Node = node
			limits.Name = s.nameOf(node)
			all[i] = limits
		})
	}
	calls.Wait()
	return all
}

// nameOf returns a node's name, or "" if the cluster has no other nodes.
func (s *Service) nameOf(node string) string {
	if !s.Agent.Several() {
		return ""
	}
	return s.Statuses.NameOf(node)
}
