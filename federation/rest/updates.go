package rest

import (
	"context"
	"errors"
	"io"
	"net/http"

	"shoal/cluster/state"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
)

const (
	updatesPath = "/appliance/updates"
	bundlePath  = "/api/v1/shoal" + updatesPath + "/bundle"
)

// Updates installs updates on appliances. An empty node ID means this node. A *state.Refusal carries
// the cause of a failure.
type Updates interface {
	Overview(context.Context) (shape.Updates, error)
	Upload(ctx context.Context, node string, size int64, body io.Reader) (shape.UpdateBundle, error)
	Download(ctx context.Context, node string) error
	Discard(ctx context.Context, node string) error
	Start(ctx context.Context, sha256 string, force, reinstall bool) error
	Force(context.Context) error
	Cancel(context.Context) error
}

type updateQuery struct {
	Node string `json:"node" rule:"line,max=100" doc:"Node ID. The default is the responding node."`
}

func (a *API) updateCalls() []api.Operation {
	return []api.Operation{
		handle(api.Operation{ID: "getUpdates", Method: "GET", Path: updatesPath, Access: api.Admin, Summary: "Get every node's image version and the progress of updates."}, a.getUpdates),
		{
			ID: "uploadBundle", Method: "PUT", Path: updatesPath + "/bundle", Access: api.Admin, Status: http.StatusOK,
			Query: api.TypeOf[updateQuery](), Body: api.TypeOf[api.FileBody](), BodyTypes: []string{api.TypeBinary}, Reply: api.TypeOf[shape.UpdateBundle](), ReplyType: api.TypeJSON,
			Summary: "Store and verify an update bundle on a node. Content-Length is required.",
			Run:     run(a.putBundle),
		},
		handle(api.Operation{ID: "discardBundle", Method: "DELETE", Path: updatesPath + "/bundle", Access: api.Admin, Summary: "Stop a node's bundle transfer, or remove its stored bundle."},
			func(c *call, q *updateQuery, _ *None) (None, error) {
				return a.withUpdates(func(u Updates) error { return u.Discard(c.Context(), q.Node) })
			}),
		handle(api.Operation{ID: "downloadBundle", Method: "POST", Path: updatesPath + "/download", Access: api.Admin, Status: http.StatusAccepted, Summary: "Make a node download the bundle at its configured URL."},
			func(c *call, q *updateQuery, _ *None) (None, error) {
				return a.withUpdates(func(u Updates) error { return u.Download(c.Context(), q.Node) })
			}),
		handle(api.Operation{ID: "startRollout", Method: "POST", Path: updatesPath + "/rollout", Access: api.Admin, Status: http.StatusAccepted, Summary: "Install a stored bundle on every node that it fits, one node at a time."},
			func(c *call, _ *None, b *shape.NewRollout) (None, error) {
				return a.withUpdates(func(u Updates) error { return u.Start(c.Context(), b.SHA256, is(b.Force), is(b.Reinstall)) })
			}),
		handle(api.Operation{ID: "forceRollout", Method: "POST", Path: updatesPath + "/rollout/force", Access: api.Admin, Summary: "Continue the running rollout even while a stream is live."},
			func(c *call, _ *None, _ *None) (None, error) {
				return a.withUpdates(func(u Updates) error { return u.Force(c.Context()) })
			}),
		handle(api.Operation{ID: "cancelRollout", Method: "DELETE", Path: updatesPath + "/rollout", Access: api.Admin, Summary: "Cancel the running rollout. A node that has rebooted finishes its trial."},
			func(c *call, _ *None, _ *None) (None, error) {
				return a.withUpdates(func(u Updates) error { return u.Cancel(c.Context()) })
			}),
	}
}

func (a *API) getUpdates(c *call, _ *None, _ *None) (shape.Updates, error) {
	if a.Updates == nil {
		return shape.Updates{Self: a.Node.Status().Node, Nodes: []shape.UpdateNode{}}, nil
	}
	return a.Updates.Overview(c.Context())
}

func (a *API) putBundle(c *call) error {
	var q updateQuery
	if err := c.ReadQuery(&q); err != nil {
		return err
	}
	var bundle shape.UpdateBundle
	if _, err := a.withUpdates(func(u Updates) (err error) {
		if c.Request.ContentLength < 0 {
			return api.Errorf(http.StatusLengthRequired, "Set the Content-Length header.")
		}
		// Verification can outlast the request's read deadline. A disconnect still ends the body.
		bundle, err = u.Upload(context.WithoutCancel(c.Context()), q.Node, c.Request.ContentLength, c.Request.Body)
		return err
	}); err != nil {
		return err
	}
	if err := c.audit(); err != nil {
		return err
	}
	return c.Respond(bundle)
}

// updateStatuses are the statuses of refusals other than 409.
var updateStatuses = map[string]int{
	"update_not_bundle":    http.StatusUnprocessableEntity,
	"update_truncated":     http.StatusUnprocessableEntity,
	"update_bad_signature": http.StatusUnprocessableEntity,
	"update_wrong_board":   http.StatusUnprocessableEntity,
	"update_too_large":     http.StatusRequestEntityTooLarge,
	"update_no_space":      http.StatusInsufficientStorage,
	"update_helper_failed": http.StatusServiceUnavailable,
}

func (a *API) withUpdates(do func(Updates) error) (None, error) {
	if a.Updates == nil {
		return None{}, api.CodeErrorf(http.StatusConflict, "update_not_appliance", "This node does not run the appliance image. Update it the way you installed it.")
	}
	err := do(a.Updates)
	if refusal, ok := errors.AsType[*state.Refusal](err); ok {
		status, ok := updateStatuses[refusal.Code]
		if !ok {
			status = http.StatusConflict
		}
		err = api.CodeErrorf(status, refusal.Code, refusal.Text)
	}
	return None{}, err
}
