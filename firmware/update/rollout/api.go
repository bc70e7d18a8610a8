package rollout

import (
	"context"
	"errors"
	"io"
	"strings"

	"shoal/cluster/state"
	"shoal/firmware/helper"
	"shoal/firmware/update"
	"shoal/internal/api/appliance"
)

// API adapts a Service to appliance.Updater.
type API struct{ Service *Service }

// Upload stores a bundle on a node.
func (u API) Upload(ctx context.Context, node string, size int64, body io.Reader) (appliance.UpdateBundle, error) {
	b, err := u.Service.Upload(ctx, node, size, body)
	return appliance.UpdateBundle(b), updateRefusal(err)
}

// Download makes a node fetch the bundle at its configured URL.
func (u API) Download(ctx context.Context, node string) error {
	return updateRefusal(u.Service.Download(ctx, node))
}

// Discard removes a node's bundle.
func (u API) Discard(ctx context.Context, node string) error {
	return updateRefusal(u.Service.Discard(ctx, node))
}

// Start starts a rollout.
func (u API) Start(ctx context.Context, sha256 string, force, reinstall bool) error {
	return updateRefusal(u.Service.Start(ctx, Request{SHA256: sha256, Force: force, Reinstall: reinstall}))
}

// Force lets the running rollout continue even while a stream is live.
func (u API) Force(ctx context.Context) error { return updateRefusal(u.Service.Force(ctx)) }

// Cancel cancels the rollout.
func (u API) Cancel(ctx context.Context) error { return updateRefusal(u.Service.Cancel(ctx)) }

// Overview returns every node's update status.
func (u API) Overview(ctx context.Context) (appliance.Updates, error) {
	o, err := u.Service.Overview(ctx)
	out := appliance.Updates{Self: o.Self, Streaming: o.Streaming, MaxSize: update.MaxBundleSize}
	for _, n := range o.Nodes {
		out.Nodes = append(out.Nodes, updateNode(n))
	}
	if p := o.Plan; p != nil {
		out.Rollout = &appliance.UpdateRollout{
			ID: p.ID, Version: p.Bundle.Version, Board: p.Bundle.Board, State: p.State, Force: p.Force, Started: p.Started,
		}
		for _, s := range p.Steps {
			out.Rollout.Steps = append(out.Rollout.Steps, appliance.UpdateStep{
				Node:  s.Node,
				Name:  s.Name,
				State: s.State,
				Error: updateError(s.Error),
			})
		}
	}
	return out, err
}

func updateNode(n Node) appliance.UpdateNode {
	s := n.System
	out := appliance.UpdateNode{
		ID: n.ID, Name: n.Name, Status: n.Status, Board: s.Board, Version: s.Version, Slot: s.Slot, Trial: s.Trial,
		URL: n.URL, Waiting: n.Waiting, Bundle: (*appliance.UpdateBundle)(s.Bundle),
	}
	if t := n.Transfer; t != nil {
		out.Transfer = &appliance.UpdateTransfer{
			Source:   t.Source,
			Active:   t.Active,
			Received: t.Received,
			Size:     t.Size,
			Error:    updateError(t.Error),
		}
	}
	if a := s.Last; a != nil {
		out.Last = &appliance.UpdateAttempt{
			Version: a.Version, Previous: a.Previous, State: string(a.State), Percent: a.Percent, Time: a.Time, Error: updateError(a.Error),
		}
	}
	return out
}

// updateError converts a helper error for the API. The helper's generic errors all get the code
// update_helper_failed, because their own codes have other meanings in the REST API.
func updateError(e *helper.Error) *appliance.UpdateError {
	switch {
	case e == nil:
		return nil
	case strings.HasPrefix(e.Code, "update_"):
		return &appliance.UpdateError{Code: e.Code, Message: e.Message}
	}
	return &appliance.UpdateError{Code: "update_helper_failed", Message: "The update failed: " + e.Message}
}

// updateRefusal converts a *helper.Error to the *state.Refusal that the API shows to the admin.
func updateRefusal(err error) error {
	if e, ok := errors.AsType[*helper.Error](err); ok {
		known := updateError(e)
		return &state.Refusal{Code: known.Code, Text: known.Message}
	}
	return err
}
