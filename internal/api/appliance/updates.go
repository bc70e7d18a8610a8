package appliance

import (
	"context"
	"errors"
	"io"
	"net/http"

	"shoal/cluster/state"
	"shoal/internal/api"
)

const (
	updatesPath = "/appliance/updates"
	// BundlePath is the route whose request body is an update bundle.
	BundlePath = "/api/v1/shoal" + updatesPath + "/bundle"
)

// Updater installs updates on appliances. A bundle is a signed system image, and a rollout installs
// a bundle on one node after another. An empty node ID means this node. A method reports the cause
// of a failure with a *state.Refusal.
type Updater interface {
	// Overview returns the update status of every node.
	Overview(context.Context) (Updates, error)
	// Upload stores and verifies a bundle on a node.
	Upload(ctx context.Context, node string, size int64, body io.Reader) (UpdateBundle, error)
	// Download makes a node fetch the bundle at its configured URL.
	Download(ctx context.Context, node string) error
	// Discard stops a node's bundle transfer, or removes its stored bundle.
	Discard(ctx context.Context, node string) error
	// Start starts a rollout. NewRollout describes the arguments.
	Start(ctx context.Context, sha256 string, force, reinstall bool) error
	// Force continues the running rollout even while a stream is live.
	Force(context.Context) error
	// Cancel cancels the running rollout.
	Cancel(context.Context) error
}

type updateQuery struct {
	Node string `json:"node" rule:"line,max=100" doc:"Node ID. The default is the responding node."`
}

// UpdateRoutes describes the routes under /api/v1/shoal/appliance/updates.
type UpdateRoutes struct {
	Node    func() string // returns this node's ID
	Updates Updater       // nil on a standalone node that is not an appliance
}

// Operations implements api.Routes.
func (r UpdateRoutes) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID:      "getUpdates",
			Method:  "GET",
			Path:    updatesPath,
			Access:  api.Admin,
			Summary: "Get every node's image version and the progress of updates.",
		}, r.getUpdates),
		{
			ID:        "uploadBundle",
			Method:    "PUT",
			Path:      updatesPath + "/bundle",
			Access:    api.Admin,
			Status:    http.StatusOK,
			Query:     api.TypeOf[updateQuery](),
			Body:      api.TypeOf[api.FileBody](),
			BodyTypes: []string{api.TypeBinary},
			Reply:     api.TypeOf[UpdateBundle](),
			ReplyType: api.TypeJSON,
			Summary:   "Store and verify an update bundle on a node. Content-Length is required.",
			Run:       r.putBundle,
		},
		api.Handle(api.Operation{
			ID:      "discardBundle",
			Method:  "DELETE",
			Path:    updatesPath + "/bundle",
			Access:  api.Admin,
			Summary: "Stop a node's bundle transfer, or remove its stored bundle.",
		}, func(c *api.Call, q *updateQuery, _ *api.None) (api.None, error) {
			return r.withUpdates(func(u Updater) error { return u.Discard(c.Context(), q.Node) })
		}),
		api.Handle(api.Operation{
			ID:      "downloadBundle",
			Method:  "POST",
			Path:    updatesPath + "/download",
			Access:  api.Admin,
			Status:  http.StatusAccepted,
			Summary: "Make a node download the bundle at its configured URL.",
		}, func(c *api.Call, q *updateQuery, _ *api.None) (api.None, error) {
			return r.withUpdates(func(u Updater) error { return u.Download(c.Context(), q.Node) })
		}),
		api.Handle(api.Operation{
			ID:      "startRollout",
			Method:  "POST",
			Path:    updatesPath + "/rollout",
			Access:  api.Admin,
			Status:  http.StatusAccepted,
			Summary: "Install a stored bundle on every node that it fits, one node at a time.",
		}, func(c *api.Call, _ *api.None, b *NewRollout) (api.None, error) {
			return r.withUpdates(func(u Updater) error {
				return u.Start(c.Context(), b.SHA256, b.Force != nil && *b.Force, b.Reinstall != nil && *b.Reinstall)
			})
		}),
		api.Handle(api.Operation{
			ID:      "forceRollout",
			Method:  "POST",
			Path:    updatesPath + "/rollout/force",
			Access:  api.Admin,
			Summary: "Continue the running rollout even while a stream is live.",
		}, func(c *api.Call, _ *api.None, _ *api.None) (api.None, error) {
			return r.withUpdates(func(u Updater) error { return u.Force(c.Context()) })
		}),
		api.Handle(api.Operation{
			ID:      "cancelRollout",
			Method:  "DELETE",
			Path:    updatesPath + "/rollout",
			Access:  api.Admin,
			Summary: "Cancel the running rollout. A node that has rebooted finishes its trial.",
		}, func(c *api.Call, _ *api.None, _ *api.None) (api.None, error) {
			return r.withUpdates(func(u Updater) error { return u.Cancel(c.Context()) })
		}),
	}
}

func (r UpdateRoutes) getUpdates(c *api.Call, _ *api.None, _ *api.None) (Updates, error) {
	if r.Updates == nil {
		return Updates{Self: r.Node(), Nodes: []UpdateNode{}}, nil
	}
	return r.Updates.Overview(c.Context())
}

func (r UpdateRoutes) putBundle(c *api.Call) error {
	var q updateQuery
	if err := c.ReadQuery(&q); err != nil {
		return err
	}
	var bundle UpdateBundle
	if _, err := r.withUpdates(func(u Updater) (err error) {
		if c.Request.ContentLength < 0 {
			return api.Errorf(http.StatusLengthRequired, "Set the Content-Length header.")
		}
		// Ignore the request's cancellation, because verification can outlast the request's read
		// deadline. If the client disconnects, reading the body still fails.
		bundle, err = u.Upload(context.WithoutCancel(c.Context()), q.Node, c.Request.ContentLength, c.Request.Body)
		return err
	}); err != nil {
		return err
	}
	return c.Finish(bundle)
}

// updateStatuses maps refusal codes to HTTP statuses. A code that is not listed results in 409.
var updateStatuses = map[string]int{
	"update_not_bundle":    http.StatusUnprocessableEntity,
	"update_truncated":     http.StatusUnprocessableEntity,
	"update_bad_signature": http.StatusUnprocessableEntity,
	"update_wrong_board":   http.StatusUnprocessableEntity,
	"update_too_large":     http.StatusRequestEntityTooLarge,
	"update_no_space":      http.StatusInsufficientStorage,
	"update_helper_failed": http.StatusServiceUnavailable,
}

// withUpdates calls the given function with this node's Updater, and converts a refusal to an API
// error. It returns a 409 error if the node has no Updater.
func (r UpdateRoutes) withUpdates(action func(Updater) error) (api.None, error) {
	if r.Updates == nil {
		return api.None{}, api.CodeErrorf(http.StatusConflict, "update_not_appliance",
			"This node does not run the appliance image. Update it the way you installed it.")
	}
	err := action(r.Updates)
	if refusal, ok := errors.AsType[*state.Refusal](err); ok {
		status, ok := updateStatuses[refusal.Code]
		if !ok {
			status = http.StatusConflict
		}
		err = api.CodeErrorf(status, refusal.Code, refusal.Text)
	}
	return api.None{}, err
}
