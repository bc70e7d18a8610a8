package admin

import "shoal/internal/api"

// A voter is a node that votes in Raft. These handlers let an administrator make one node the only
// voter, and let another node take over if that voter is lost. See JoinRoutes.Operations.
//
// The paths of these routes do not contain the node's ID. The handlers therefore call c.Audit to
// name the node as the target of the audit log entry, with no further text.

type voterChoice struct {
	Node string `json:"node" rule:"line,max=36" doc:"ID of the only voter. Empty if the voters are chosen automatically."`
}

type voterStatus struct {
	Node        string `json:"node" doc:"ID of the only voter. Empty if the voters are chosen automatically."`
	Unreachable string `json:"unreachable" doc:"ID of the only voter, chosen or not, if this node cannot reach it and could take over. Otherwise empty."`
}

type takeoverRequest struct {
	Node string `json:"node" rule:"required,line,max=36" doc:"ID of the only voter, which is lost for good."`
}

func (r JoinRoutes) getVoter(c *api.Call, _, _ *api.None) (voterStatus, error) {
	id, err := r.ChosenVoter(c.Context())
	return voterStatus{Node: id, Unreachable: r.UnreachableVoter()}, err
}

func (r JoinRoutes) putVoter(c *api.Call, _ *api.None, body *voterChoice) (api.None, error) {
	c.Audit(body.Node, "")
	return api.None{}, joinError(r.ChooseVoter(c.Context(), body.Node))
}

func (r JoinRoutes) postTakeover(c *api.Call, _ *api.None, body *takeoverRequest) (api.None, error) {
	c.Audit(body.Node, "")
	err := r.TakeOver(body.Node)
	if err != nil {
		return api.None{}, asRefusal(err)
	}
	// TakeOver has only recorded the request. The node becomes the voter when it starts again.
	r.Restart()
	return api.None{}, nil
}
