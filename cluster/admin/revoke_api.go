package admin

import (
	"os"
	"path/filepath"

	"shoal/internal/api"
	"shoal/internal/network/control"
)

type (
	revokeRequest struct {
		Nodes          []string `json:"nodes" rule:"max=64" doc:"IDs of the stolen nodes. Without any, only the secrets are replaced."`
		Force          *bool    `json:"force" doc:"Also remove the nodes that cannot get new credentials now."`
		KeepStreamKeys *bool    `json:"keepStreamKeys"`
	}
	revocationState struct {
		Pending   bool     `json:"pending" doc:"Whether the node is still working on it, possibly after a restart."`
		Problem   string   `json:"problem,omitempty" doc:"Why the last attempt failed, in English. The node keeps trying."`
		Removed   []string `json:"removed" doc:"Names of the removed nodes."`
		Kept      []string `json:"kept" doc:"Names of the nodes that get new credentials."`
		Checklist []string `json:"checklist" doc:"What the administrator must change elsewhere, such as passwords or restream."`
	}
	revocationReply struct {
		Revocation *revocationState `json:"revocation" doc:"Null if there is none, or if it was dismissed."`
	}
)

// Operations implements api.Routes.
func (r *Revoker) Operations() []api.Operation {
	const path = "/cluster/revocation"
	return []api.Operation{
		api.Handle(api.Operation{
			ID:      "getRevocation",
			Method:  "GET",
			Path:    path,
			Access:  api.Admin,
			Summary: "Get the last revocation that was started on this node.",
		}, r.get),
		api.Handle(api.Operation{
			ID:      "revokeNodes",
			Method:  "POST",
			Path:    path,
			Access:  api.Admin,
			Summary: "Remove stolen nodes and replace the cluster's secrets. This ends all sessions.",
		}, r.post),
		api.Handle(api.Operation{
			ID:      "dismissRevocation",
			Method:  "DELETE",
			Path:    path,
			Access:  api.Admin,
			Summary: "Dismiss the checklist of a revocation, if that is complete.",
		}, r.dismiss),
	}
}

// reply converts result to an API reply. If the revocation is still pending, the reply includes the
// error of the last attempt. The caller must hold r.mu.
func (r *Revoker) reply(result control.RevokeResult) revocationReply {
	out := &revocationState{Pending: result.Pending, Removed: result.Removed, Kept: result.Kept}
	if result.Pending {
		out.Problem = r.lastError
	}
	for _, item := range result.Checklist {
		out.Checklist = append(out.Checklist, item.Name)
	}
	return revocationReply{out}
}

func (r *Revoker) get(*api.Call, *api.None, *api.None) (revocationReply, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil {
		return revocationReply{}, nil
	}
	return r.reply(r.last.Result), nil
}

func (r *Revoker) post(c *api.Call, _ *api.None, body *revokeRequest) (revocationReply, error) {
	isSet := func(flag *bool) bool { return flag != nil && *flag }
	request := control.RevokeRequest{Nodes: body.Nodes, Force: isSet(body.Force), KeepStreamKeys: isSet(body.KeepStreamKeys)}
	result, err := r.Revoke(c.Context(), request)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.reply(result), asRefusal(err)
}

// dismiss deletes the record of a finished revocation. It ignores a pending revocation.
func (r *Revoker) dismiss(*api.Call, *api.None, *api.None) (api.None, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil || r.last.Result.Pending {
		return api.None{}, nil
	}
	r.last = nil
	return api.None{}, os.Remove(filepath.Join(r.Data, revocationFile))
}
