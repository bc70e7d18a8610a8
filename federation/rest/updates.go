package rest

import (
	"context"
	"errors"
	"io"
	"net/http"

	"shoal/cluster/state"
	"shoal/federation/rest/shape"
)

const (
	updatesPath = "/appliance/updates"
	bundlePath  = "/api/v1/shoal" + updatesPath + "/bundle"
	typeBinary  = "application/octet-stream"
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

// fileBody is a request body that the handler streams.
type fileBody struct{}

type updateQuery struct {
	Node string `json:"node" rule:"line,max=100" doc:"Node ID. The default is the responding node."`
}

func (a *API) updateCalls() []operation {
	return []operation{
		answered(operation{id: "getUpdates", method: "GET", path: updatesPath, access: admin, summary: "Get every node's image version and the progress of updates."}, a.getUpdates),
		{
			id: "uploadBundle", method: "PUT", path: updatesPath + "/bundle", access: admin, status: http.StatusOK,
			query: typeOf[updateQuery](), body: typeOf[fileBody](), bodyTypes: []string{typeBinary}, reply: typeOf[shape.UpdateBundle](), replyType: typeJSON,
			summary: "Store and verify an update bundle on a node. Content-Length is required.",
			run:     a.putBundle,
		},
		answered(operation{id: "discardBundle", method: "DELETE", path: updatesPath + "/bundle", access: admin, summary: "Stop a node's bundle transfer, or remove its stored bundle."},
			func(c *call, q *updateQuery, _ *none) (none, error) {
				return a.withUpdates(func(u Updates) error { return u.Discard(c.ctx(), q.Node) })
			}),
		answered(operation{id: "downloadBundle", method: "POST", path: updatesPath + "/download", access: admin, status: http.StatusAccepted, summary: "Make a node download the bundle at its configured URL."},
			func(c *call, q *updateQuery, _ *none) (none, error) {
				return a.withUpdates(func(u Updates) error { return u.Download(c.ctx(), q.Node) })
			}),
		answered(operation{id: "startRollout", method: "POST", path: updatesPath + "/rollout", access: admin, status: http.StatusAccepted, summary: "Install a stored bundle on every node that it fits, one node at a time."},
			func(c *call, _ *none, b *shape.NewRollout) (none, error) {
				return a.withUpdates(func(u Updates) error { return u.Start(c.ctx(), b.SHA256, is(b.Force), is(b.Reinstall)) })
			}),
		answered(operation{id: "forceRollout", method: "POST", path: updatesPath + "/rollout/force", access: admin, summary: "Continue the running rollout even while a stream is live."},
			func(c *call, _ *none, _ *none) (none, error) {
				return a.withUpdates(func(u Updates) error { return u.Force(c.ctx()) })
			}),
		answered(operation{id: "cancelRollout", method: "DELETE", path: updatesPath + "/rollout", access: admin, summary: "Cancel the running rollout. A node that has rebooted finishes its trial."},
			func(c *call, _ *none, _ *none) (none, error) {
				return a.withUpdates(func(u Updates) error { return u.Cancel(c.ctx()) })
			}),
	}
}

func (a *API) getUpdates(c *call, _ *none, _ *none) (shape.Updates, error) {
	if a.Updates == nil {
		return shape.Updates{Self: a.Node.Status().Node, Nodes: []shape.UpdateNode{}}, nil
	}
	return a.Updates.Overview(c.ctx())
}

func (a *API) putBundle(c *call) error {
	var q updateQuery
	if err := c.readQuery(&q); err != nil {
		return err
	}
	var bundle shape.UpdateBundle
	if _, err := a.withUpdates(func(u Updates) (err error) {
		if c.r.ContentLength < 0 {
			return refuse(http.StatusLengthRequired, "Set the Content-Length header.")
		}
		// Verification can outlast the request's read deadline. A disconnect still ends the body.
		bundle, err = u.Upload(context.WithoutCancel(c.ctx()), q.Node, c.r.ContentLength, c.r.Body)
		return err
	}); err != nil {
		return err
	}
	if err := c.note(); err != nil {
		return err
	}
	return c.answer(bundle)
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

func (a *API) withUpdates(do func(Updates) error) (none, error) {
	if a.Updates == nil {
		return none{}, refuseAs(http.StatusConflict, "update_not_appliance", "This node does not run the appliance image. Update it the way you installed it.")
	}
	err := do(a.Updates)
	if refusal, ok := errors.AsType[*state.Refusal](err); ok {
		status, ok := updateStatuses[refusal.Code]
		if !ok {
			status = http.StatusConflict
		}
		err = refuseAs(status, refusal.Code, refusal.Text)
	}
	return none{}, err
}
