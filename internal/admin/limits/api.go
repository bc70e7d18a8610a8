package limits

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/live/capacity"
	"shoal/internal/media"
)

var (
	errUnreachable = api.CodeErrorf(http.StatusServiceUnavailable, "limit_unreachable",
		"The server with this limit is unreachable. Open the studio on that server.")
	errConfigured = api.CodeErrorf(http.StatusConflict, "limit_configured",
		"This limit is set in the server's configuration. Change limits.uplink_bit_rate there, and restart the server.")
	errOffAir = api.CodeErrorf(http.StatusConflict, "limit_off_air",
		"Right now this limit can be lifted only for a running broadcast. Try again once you are live.")
)

type limitsReply struct {
	BitRate int64        `json:"bitRate" doc:"The average of the stream or its rehearsal, in bit/s; 0 if there is none."`
	Nodes   []NodeLimits `json:"nodes" doc:"This node, and then the other reachable ones."`
}

type liftBody struct {
	Node string        `json:"node" rule:"max=100" doc:"The default is this node."`
	Kind capacity.Kind `json:"kind" rule:"required" enum:"hall,uplink,entered,measured"`
}

type waitingBody struct {
	SessionID string `json:"sessionId" rule:"required,min=1,max=64" doc:"A random name that is the same in each report."`
}

// Operations implements api.Routes.
func (s *Service) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID: "listAudienceLimits", Method: "GET", Path: "/studio/{id}/limits", Subject: api.LiveSubject, Access: api.Owner,
			Summary: "List the limits on a stream's audience, with the places left and the people refused.",
		}, s.list),
		api.Handle(api.Operation{
			ID: "liftAudienceLimit", Method: "POST", Path: "/studio/{id}/limits/lift", Subject: api.LiveSubject, Access: api.Admin,
			Summary: "Remove a limit. The measured line, and any setting that needs a missing quorum, return after the broadcast.",
		}, s.lift),
		api.Handle(api.Operation{
			ID: "reportWaitingViewer", Method: "POST", Path: "/lives/{id}/waiting", Subject: api.VideoSubject, CORS: true,
			Summary: "Report that a page shows its viewer that this node is full.",
		}, s.countWaiting),
	}
}

func (s *Service) list(c *api.Call, _, _ *api.None) (limitsReply, error) {
	request := peerRequest{Stream: c.Video.LiveID()}
	// Before the broadcast, use the bit rate of the stream's rehearsal.
	if !s.isOnAir(request.Stream) {
		request.Stream = catalog.RehearsalID(request.Stream)
	}
	request.BitRate = s.bitRate(request.Stream)
	return limitsReply{BitRate: request.BitRate, Nodes: s.askAll(c.Context(), request)}, nil
}

func (s *Service) isOnAir(id media.LiveID) bool {
	status, ok := s.Lives.Get(id)
	return ok && status.State.IsOpen()
}

// bitRate returns the bit rate of a stream on any node, or 0 if it is not running.
func (s *Service) bitRate(id media.LiveID) int64 {
	status, ok := s.Lives.Get(id)
	if !ok || !status.State.IsOpen() {
		return 0
	}
	return cmp.Or(s.localBitRate(id), int64(status.Info.Rates[media.Main].Average))
}

// lift removes one limit on a node's audience. The uplink budget and the line speed that the owner
// has entered are instance-wide settings, which lift deletes if there is quorum. The hall's limit
// (on the venue's local network) is stored by the node, which deletes it. In all other cases, the
// node suspends the limit until the broadcast ends.
func (s *Service) lift(c *api.Call, _ *api.None, body *liftBody) (api.None, error) {
	node := cmp.Or(body.Node, s.Agent.ID())
	if node != s.Agent.ID() && !slices.Contains(s.Agent.OnlinePeers(), node) {
		return api.None{}, errUnreachable
	}
	request := peerRequest{Stream: c.Video.LiveID(), Lift: body.Kind}
	if body.Kind == capacity.UplinkLimit || body.Kind == capacity.EnteredLine {
		// A node without quorum cannot change the setting, but must still let its guests in. So
		// in that case, go on to suspend the limit instead.
		err := s.removeUplink(c, node, body.Kind)
		if err == nil {
			return api.None{}, nil
		}
		lacksQuorum := errors.Is(err, state.ErrUnavailable) || errors.Is(err, state.ErrUnknownOutcome)
		if !lacksQuorum {
			return api.None{}, err
		}
	}
	// Every limit but the hall's is only suspended from here on, which needs a running broadcast.
	if body.Kind != capacity.HallLimit && !s.isOnAir(request.Stream) {
		return api.None{}, errOffAir
	}
	_, err := s.ask(c.Context(), node, request)
	return api.None{}, err
}

// removeUplink removes the instance's uplink setting, unless that would not lift the node's limit.
func (s *Service) removeUplink(c *api.Call, node string, kind capacity.Kind) error {
	// An empty request only reads the node's limits.
	limits, err := s.ask(c.Context(), node, peerRequest{})
	switch {
	case err != nil:
		return err
	case limits.UplinkConfigured:
		return errConfigured
	case !s.Cluster.Quorum():
		return state.ErrUnavailable
	}
	return capacity.RemoveUplink(c.Context(), c.Server.SiteConfig, kind)
}

// countWaiting counts a viewer whose page shows that this node is full. It ignores reports about
// the videos of remote instances.
func (s *Service) countWaiting(c *api.Call, _ *api.None, body *waitingBody) (api.None, error) {
	isLocalVideo := c.Video.Remote == nil
	if isLocalVideo {
		s.Limiter.CountWaiting(s.Viewers.Viewer(c.Request, &c.Video), body.SessionID)
	}
	return api.None{}, nil
}
