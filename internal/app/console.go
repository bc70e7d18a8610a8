package app

import (
	"context"
	"errors"
	"time"

	"shoal/cluster/ca"
	"shoal/cluster/state"
	"shoal/federation/rest"
	"shoal/internal/network/control"
)

// console implements control.Node, the operations of the CLI.
type console struct{ *Node }

// Status implements control.Node.
func (c console) Status(ctx context.Context, hash bool) (control.Status, error) {
	s, err := c.agent.Status(ctx, hash)
	s.FloatingIP = c.floatingIPForCLI(ctx)
	return s, err
}

// Token implements control.Node.
func (c console) Token(ctx context.Context, q control.TokenRequest) (control.Token, error) {
	return c.agent.Token(ctx, q)
}

// Join implements control.Node.
func (c console) Join(ctx context.Context, j control.Join) error {
	untouched, err := c.catalog.Untouched(ctx)
	if err != nil && !j.Discard {
		return err
	}
	if err := c.agent.Join(ctx, j, !untouched || c.store.Usage() > 0); err != nil {
		return err
	}
	c.requestRestart()
	return nil
}

// Promote implements control.Node.
func (c console) Promote(ctx context.Context, id string) error { return c.agent.Promote(ctx, id) }

// PromoteAlone implements control.Node.
func (c console) PromoteAlone(context.Context) error {
	if err := c.agent.PromoteAlone(); err != nil {
		return err
	}
	c.requestRestart()
	return nil
}

// Remove implements control.Node.
func (c console) Remove(ctx context.Context, id string) error {
	remaining, err := c.agent.Remove(ctx, id)
	if err != nil {
		return err
	}
	return errors.Join(c.copies.Forget(ctx, id), c.catalog.Release(ctx, remaining))
}

// Drain implements control.Node.
func (c console) Drain(ctx context.Context, id string, on bool) error {
	if err := c.agent.SetDraining(ctx, id, on); err != nil || !on {
		return err
	}
	return c.controller.Drain(ctx, id)
}

// Password implements control.Node.
func (c console) Password(ctx context.Context, p control.Password) (control.Password, error) {
	made, err := c.auth.Reset(ctx, p.User, p.Password)
	return control.Password{User: p.User, Password: made}, err
}

// office implements rest.Cluster, which offers the CLI's cluster operations to admins.
type office struct{ console }

// Tokens implements rest.Cluster.
func (o office) Tokens(ctx context.Context) ([]rest.JoinToken, error) {
	all, err := o.agent.Tokens(ctx)
	if err != nil {
		return nil, err
	}
	out := make([]rest.JoinToken, len(all))
	for i, t := range all {
		out[i] = rest.JoinToken{ID: t.ID, Role: string(t.Role), Expires: t.Expires, Uses: t.Uses}
	}
	return out, nil
}

// CreateToken implements rest.Cluster.
func (o office) CreateToken(ctx context.Context, role string, ttl time.Duration, uses int) (rest.JoinToken, error) {
	t, err := o.Token(ctx, control.TokenRequest{Role: role, TTL: ttl, Uses: uses})
	if err != nil {
		return rest.JoinToken{}, err
	}
	k, err := ca.ParseToken(t.Token)
	return rest.JoinToken{ID: k.ID, Role: role, Expires: t.Expires, Uses: max(uses, 1), Text: t.Token}, err
}

// RevokeToken implements rest.Cluster.
func (o office) RevokeToken(ctx context.Context, id string) error {
	return o.agent.RevokeToken(ctx, id)
}

// refusal converts a console error to a state.Refusal, so that the user sees its text.
func (o office) refusal(err error) error {
	var known *state.Refusal
	if err == nil || errors.As(err, &known) || errors.Is(err, state.ErrUnavailable) || errors.Is(err, state.ErrUnknownOutcome) {
		return err
	}
	return &state.Refusal{Code: "cluster", Text: err.Error()}
}

// Promote implements rest.Cluster.
func (o office) Promote(ctx context.Context, id string) error {
	return o.refusal(o.console.Promote(ctx, id))
}

// Drain implements rest.Cluster. It does not wait for the node to empty, because the page shows the
// progress.
func (o office) Drain(ctx context.Context, id string, on bool) error {
	return o.agent.SetDraining(ctx, id, on)
}

// Remove implements rest.Cluster.
func (o office) Remove(ctx context.Context, id string) error {
	return o.refusal(o.console.Remove(ctx, id))
}
