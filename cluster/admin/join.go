package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"shoal/cluster/agent"
	"shoal/cluster/ca"
	"shoal/cluster/join"
	"shoal/cluster/state"
	"shoal/internal/api"
	clusterapi "shoal/internal/api/cluster"
	"shoal/internal/network/control"
)

// Join implements control.Node.
func (s *Service) Join(ctx context.Context, req control.JoinRequest) error {
	hasData, err := s.hasData(ctx)
	// An unreadable catalog does not prevent a join that discards the catalog anyway.
	if err != nil && !req.Discard {
		return err
	}
	if err := s.checkDiscard(hasData && req.Discard); err != nil {
		return err
	}
	if err := s.Agent.Join(ctx, req, hasData); err != nil {
		return err
	}
	s.Restart()
	return nil
}

// Pair returns a pairing code with which a member of another cluster can add this node (see
// agent.Agent.AwaitPairing). It implements control.Node.
func (s *Service) Pair(ctx context.Context, discard bool) (control.Pairing, error) {
	// A join moves this node's data aside. Without discard, checkJoin therefore refuses if the node
	// has data or its catalog is unreadable. With discard, only the recordings disk is checked.
	checkJoin := func(ctx context.Context) error {
		hasData, err := s.hasData(ctx)
		switch {
		case discard:
			return s.checkDiscard(hasData)
		case err == nil && hasData:
			return agent.ErrHasData
		}
		return err
	}
	return s.AwaitPairing(ctx, checkJoin, s.Restart)
}

// checkDiscard returns an error if a join would discard this node's catalog while the recordings
// disk is unavailable. The join could not move the recordings aside, and the new cluster would
// import them as videos when the disk returns. If discards is false, there is nothing to check.
func (s *Service) checkDiscard(discards bool) error {
	if !discards {
		return nil
	}
	if err := s.Store.Err(); err != nil {
		return fmt.Errorf("cannot set this node's recordings aside: %w", err)
	}
	return nil
}

// hasData reports whether this node has videos or users of its own. Joining another cluster would
// move that data aside. Recordings without a video do not count, because the cluster recovers them.
func (s *Service) hasData(ctx context.Context) (bool, error) {
	isPristine, err := s.Catalog.IsPristine(ctx)
	return !isPristine, err
}

type (
	joinRequest struct {
		Token   string  `json:"token" rule:"required,max=200"`
		Address *string `json:"address" rule:"max=300" doc:"A member's host and optional UDP port. Without it, the node searches the local network."`
	}
	addRequest struct {
		Code    string  `json:"code" rule:"required,max=40" doc:"The pairing code that the new node shows."`
		Address *string `json:"address" rule:"max=300" doc:"The new node's host and optional UDP port. Without it, this node searches the local network."`
		Role    string  `json:"role" rule:"required" enum:"media,witness"`
	}
	pairingReply struct {
		Code      string    `json:"code"`
		Expires   time.Time `json:"expires"`
		Addresses []string  `json:"addresses" doc:"This node's addresses for cluster traffic."`
	}
	nearbyInstance struct {
		Name string `json:"name"`
		URL  string `json:"url"`
	}
	nearbyReply struct {
		Instances []nearbyInstance `json:"instances" doc:"Unverified announcements."`
	}
	joinStatus struct {
		Joined bool `json:"joined"`
	}
)

// JoinRoutes describes the routes that join this node to a cluster, add another node to this
// node's cluster, choose or replace its voter, and show what only one node stores.
type JoinRoutes struct{ *Service }

// OwnOperations returns the routes with which this node joins a cluster.
func (r JoinRoutes) OwnOperations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID:       "getJoinStatus",
			Method:   "GET",
			Path:     "/cluster/join",
			SkipAuth: true,
			Cache:    "no-store",
			Summary:  "Check whether this node has joined a cluster, which ends its own sessions.",
		}, r.getJoin),
		api.Handle(api.Operation{
			ID:      "joinCluster",
			Method:  "POST",
			Path:    "/cluster/join",
			Access:  api.Admin,
			Summary: "Join this node to the cluster that issued a token, and restart it.",
		}, r.postJoin),
		api.Handle(api.Operation{
			ID:      "listNearbyInstances",
			Method:  "GET",
			Path:    "/cluster/nearby",
			Access:  api.Admin,
			Summary: "Find other instances on the local network.",
		}, r.getNearby),
		api.Handle(api.Operation{
			ID:      "startPairing",
			Method:  "POST",
			Path:    "/cluster/pairing",
			Access:  api.Admin,
			Summary: "Get a pairing code with which a cluster can add this node.",
		}, r.postPairing),
	}
}

// Operations implements api.Routes.
func (r JoinRoutes) Operations() []api.Operation {
	return append(r.OwnOperations(),
		api.Handle(api.Operation{
			ID:      "addNode",
			Method:  "POST",
			Path:    "/nodes",
			Access:  api.Admin,
			Summary: "Add the node that shows a pairing code.",
		}, r.postNode),
		api.Handle(api.Operation{
			ID:      "listOnlyCopies",
			Method:  "GET",
			Path:    "/nodes/{id}/only-copies",
			Subject: clusterapi.NodeSubject,
			Access:  api.Admin,
			Summary: "Count the videos that would be lost without a node.",
		}, r.getOnlyCopies),
		api.Handle(api.Operation{
			ID:      "getVoter",
			Method:  "GET",
			Path:    "/cluster/voter",
			Access:  api.Admin,
			Summary: "Get the node that was chosen as the only voter.",
		}, r.getVoter),
		api.Handle(api.Operation{
			ID:      "chooseVoter",
			Method:  "PUT",
			Path:    "/cluster/voter",
			Access:  api.Admin,
			Summary: "Make one node the only voter, so that it accepts changes while the others are off.",
		}, r.putVoter),
		api.Handle(api.Operation{
			ID:     "takeOver",
			Method: "POST",
			Path:   "/cluster/takeover",
			Access: api.Admin,
			Summary: "Restart this node as the only voter, and remove the voter that is lost for good. " +
				"Stream keys and sessions stay valid.",
		}, r.postTakeover),
	)
}

// getJoin reports whether this node has joined a cluster. It needs no authentication, because
// joining ends the node's login sessions.
func (r JoinRoutes) getJoin(*api.Call, *api.None, *api.None) (joinStatus, error) {
	// A node that the other members reject, for example after its removal, has to join again.
	return joinStatus{r.Joined() && !r.Rejected()}, nil
}

func (r JoinRoutes) postJoin(c *api.Call, _ *api.None, body *joinRequest) (api.None, error) {
	if _, err := ca.ParseToken(body.Token); err != nil {
		return api.None{}, api.Invalid("token", "must be a whole join token, starting with SHOAL1-")
	}
	req := control.JoinRequest{Token: body.Token}
	address, err := parseAddress(body.Address)
	if err != nil {
		return api.None{}, err
	}
	if address != "" {
		req.Addresses = []string{address}
	}
	return api.None{}, joinError(r.Join(c.Context(), req))
}

func (r JoinRoutes) getNearby(c *api.Call, _, _ *api.None) (nearbyReply, error) {
	reply := nearbyReply{Instances: []nearbyInstance{}}
	for _, n := range r.NearbyInstances(c.Context()) {
		reply.Instances = append(reply.Instances, nearbyInstance(n))
	}
	return reply, nil
}

func (r JoinRoutes) postPairing(c *api.Call, _, _ *api.None) (pairingReply, error) {
	const discardData = false
	p, err := r.Pair(c.Context(), discardData)
	return pairingReply{p.Code, p.Expires, api.EmptyIfNil(p.Addresses)}, joinError(err)
}

func (r JoinRoutes) postNode(c *api.Call, _ *api.None, body *addRequest) (api.None, error) {
	if _, err := join.ParseCode(body.Code); err != nil {
		return api.None{}, api.Invalid("code", "must be the 16 letters and digits that the new node shows")
	}
	address, err := parseAddress(body.Address)
	if err != nil {
		return api.None{}, err
	}
	return api.None{}, joinError(r.Add(c.Context(), control.AddRequest{Code: body.Code, Address: address, Role: body.Role}))
}

// parseAddress validates an optional node address and adds the default port. It returns "" if no
// address was given.
func parseAddress(text *string) (string, error) {
	if text == nil || *text == "" {
		return "", nil
	}
	address, err := agent.NormalizeAddress(*text)
	if err != nil {
		return "", api.Invalid("address", "must be a host name or IP address, with an optional UDP port")
	}
	return address, nil
}

// joinError adds an API error code to err, so that the web UI can translate it.
func joinError(err error) error {
	switch {
	case errors.Is(err, agent.ErrStandalone):
		return api.CodeErrorf(http.StatusConflict, "cluster_disabled",
			"Clustering is disabled on this node. Set cluster.listen in its configuration and restart it.")
	case errors.Is(err, join.ErrOtherCluster):
		return &state.Refusal{Code: "other_cluster", Text: err.Error()}
	}
	return asRefusal(agent.Refusal(err))
}
