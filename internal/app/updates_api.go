package app

import (
	"context"
	"errors"
	"io"
	"strings"

	"shoal/cluster/state"
	"shoal/federation/rest/shape"
	"shoal/firmware/helper"
	"shoal/firmware/update"
	"shoal/firmware/update/rollout"
)

// updatesAPI implements rest.Updates.
type updatesAPI struct{ s *rollout.Service }

func (u updatesAPI) Upload(ctx context.Context, node string, size int64, body io.Reader) (shape.UpdateBundle, error) {
	b, err := u.s.Upload(ctx, node, size, body)
	return shape.UpdateBundle(b), updateRefusal(err)
}

func (u updatesAPI) Download(ctx context.Context, node string) error {
	return updateRefusal(u.s.Download(ctx, node))
}

func (u updatesAPI) Discard(ctx context.Context, node string) error {
	return updateRefusal(u.s.Discard(ctx, node))
}

func (u updatesAPI) Start(ctx context.Context, sha256 string, force, reinstall bool) error {
	return updateRefusal(u.s.Start(ctx, rollout.Request{SHA256: sha256, Force: force, Reinstall: reinstall}))
}

func (u updatesAPI) Force(ctx context.Context) error  { return updateRefusal(u.s.Force(ctx)) }
func (u updatesAPI) Cancel(ctx context.Context) error { return updateRefusal(u.s.Cancel(ctx)) }

func (u updatesAPI) Overview(ctx context.Context) (shape.Updates, error) {
	o, err := u.s.Overview(ctx)
	out := shape.Updates{Self: o.Self, Streaming: o.Streaming, MaxSize: update.MaxBundleSize}
	for _, n := range o.Nodes {
		out.Nodes = append(out.Nodes, updateNode(n))
	}
	if p := o.Plan; p != nil {
		out.Rollout = &shape.UpdateRollout{
			ID: p.ID, Version: p.Bundle.Version, Board: p.Bundle.Board, State: p.State, Force: p.Force, Started: p.Started,
		}
		for _, s := range p.Steps {
			out.Rollout.Steps = append(out.Rollout.Steps, shape.UpdateStep{Node: s.Node, Name: s.Name, State: s.State, Error: updateError(s.Error)})
		}
	}
	return out, err
}

func updateNode(n rollout.Node) shape.UpdateNode {
	s := n.System
	out := shape.UpdateNode{
		ID: n.ID, Name: n.Name, Status: n.Status, Board: s.Board, Version: s.Version, Slot: s.Slot, Trial: s.Trial,
		URL: n.URL, Waiting: n.Waiting, Bundle: (*shape.UpdateBundle)(s.Bundle),
	}
	if t := n.Transfer; t != nil {
		out.Transfer = &shape.UpdateTransfer{Source: t.Source, Active: t.Active, Received: t.Received, Size: t.Size, Error: updateError(t.Error)}
	}
	if a := s.Last; a != nil {
		out.Last = &shape.UpdateAttempt{
			Version: a.Version, Previous: a.Previous, State: string(a.State), Percent: a.Percent, Time: a.Time, Error: updateError(a.Error),
		}
	}
	return out
}

// updateError gives the helper's generic errors one code, because their own codes have other
// meanings in the REST API.
func updateError(e *helper.Error) *shape.UpdateError {
	switch {
	case e == nil:
		return nil
	case strings.HasPrefix(e.Code, "update_"):
		return &shape.UpdateError{Code: e.Code, Message: e.Message}
	}
	return &shape.UpdateError{Code: "update_helper_failed", Message: "The update failed: " + e.Message}
}

func updateRefusal(err error) error {
	if e, ok := errors.AsType[*helper.Error](err); ok {
		known := updateError(e)
		return &state.Refusal{Code: known.Code, Text: known.Message}
	}
	return err
}
