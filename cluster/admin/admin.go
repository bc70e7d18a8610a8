// Package admin implements the administrative operations on a node and its cluster. The command
// line and the admin pages use it to join, promote, drain, remove and revoke nodes, to reset
// passwords and to make backups.
package admin

import (
	"cmp"
	"context"
	"errors"
	"time"

	"shoal/cluster/agent"
	"shoal/cluster/ca"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/grants"
	"shoal/internal/live/broadcast/remote"
	"shoal/internal/network/control"
	"shoal/internal/network/nodes"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/replica"
)

// Service performs the operations that the command line requests over the control socket. It
// implements control.Node. All fields are required.
type Service struct {
	*agent.Agent
	Data       string // the data directory
	Version    string
	Catalog    *catalog.Catalog
	Auth       *auth.Auth
	Store      *blob.Store
	Replicas   *replica.Manager
	Broadcasts *remote.Controller
	Board      *nodes.Board // the table of node statuses
	// FloatingIP returns the state of the floating IP, or nil if the cluster has none.
	FloatingIP func(context.Context) *control.FloatingIP
	// Restart restarts the node, which completes a join or a forced promotion.
	Restart func()
	Revoker *Revoker
	Grants  *grants.Registry
	// ReplaceLinks and RevokeRelays are unused fields: nothing calls these functions.
	//
	// Deprecated: Grants revokes links and relays.
	ReplaceLinks, RevokeRelays func(context.Context) error
	// Music returns the recordings that a backup includes by default, which are the uploaded audio.
	// The keys are their session IDs, which name their directories. The field may be nil.
	Music func(context.Context) (map[string]bool, error)
	// Settings returns the value for backup.Source.Settings. It may be nil.
	Settings func() string
	// ReplaceACMEKeys starts replacing the ACME account keys. It may be nil.
	ReplaceACMEKeys func(context.Context) error
}

// Status implements control.Node.
func (s *Service) Status(ctx context.Context, withHash bool) (control.Status, error) {
	status, err := s.Agent.Status(ctx, withHash)
	// The agent returns a partial status together with an error, so complete the status either way.
	status.FloatingIP = s.FloatingIP(ctx)
	// If the node has no other problem, report an unfinished revocation of stolen nodes as one.
	status.Error = cmp.Or(status.Error, s.Revoker.Progress())
	return status, err
}

// Revoke removes stolen nodes and replaces the secrets that they held. It implements control.Node.
func (s *Service) Revoke(ctx context.Context, req control.RevokeRequest) (control.RevokeResult, error) {
	return s.Revoker.Revoke(ctx, req)
}

// PromoteAlone forces this node to become the only voter (see agent.Agent.PromoteAlone). It
// implements control.Node.
func (s *Service) PromoteAlone(context.Context) error {
	if err := s.Agent.PromoteAlone(); err != nil {
		return err
	}
	s.Restart()
	return nil
}

// Remove removes a node from the cluster, unless that node stores the only copy of a recording. It
// implements control.Node.
func (s *Service) Remove(ctx context.Context, id string) error {
	return s.remove(ctx, id, func(ctx context.Context) error { return s.checkOnlyCopies(ctx, id) })
}

// ForceRemove removes a node from the cluster even if recordings are lost with it. It implements
// control.Node.
func (s *Service) ForceRemove(ctx context.Context, id string) error {
	return s.remove(ctx, id, func(context.Context) error { return nil })
}

func (s *Service) remove(ctx context.Context, id string, check func(context.Context) error) error {
	remaining, err := s.Agent.Remove(ctx, id, check)
	if err != nil {
		return err
	}
	return s.Forget(ctx, id, remaining)
}

// Forget cleans up after a node has been removed. It releases the node's recordings. Streams that
// were defined in the node's configuration file become ordinary streams. The remaining parameter
// lists the nodes that are still members.
func (s *Service) Forget(ctx context.Context, id string, remaining []string) error {
	return errors.Join(s.Replicas.Forget(ctx, id), s.Catalog.UndeclareOrphans(ctx, remaining))
}

// Drain sets whether a node refuses new streams. If it turns draining on, it then waits for the
// node to empty. It implements control.Node.
func (s *Service) Drain(ctx context.Context, id string, draining bool) error {
	if err := s.Agent.SetDraining(ctx, id, draining); err != nil {
		return err
	}
	if !draining {
		return nil
	}
	return s.Broadcasts.Drain(ctx, id)
}

// Password resets a user's password. It implements control.Node.
func (s *Service) Password(ctx context.Context, p control.Password) (control.Password, error) {
	generated, err := s.Auth.ResetPassword(ctx, p.User, p.Password)
	return control.Password{User: p.User, Password: generated}, err
}

// API provides the cluster operations to the admin pages. It implements the Manager interface of
// package internal/api/cluster.
type API struct{ *Service }

// Tokens implements Manager.
func (a API) Tokens(ctx context.Context) ([]nodes.JoinToken, error) {
	tokens, err := a.Agent.Tokens(ctx)
	if err != nil {
		return nil, err
	}
	out := make([]nodes.JoinToken, len(tokens))
	for i, t := range tokens {
		out[i] = nodes.JoinToken{ID: t.ID, Role: string(t.Role), Expires: t.Expires, Uses: t.Uses}
	}
	return out, nil
}

// CreateToken implements Manager.
func (a API) CreateToken(ctx context.Context, role string, ttl time.Duration, uses int) (nodes.JoinToken, error) {
	created, err := a.Token(ctx, control.TokenRequest{Role: role, TTL: ttl, Uses: uses})
	if err != nil {
		return nodes.JoinToken{}, err
	}
	parsed, err := ca.ParseToken(created.Token)
	grantedUses := max(uses, 1) // a request for 0 uses creates a token for one use
	return nodes.JoinToken{ID: parsed.ID, Role: role, Expires: created.Expires, Uses: grantedUses, Text: created.Token}, err
}

// asRefusal converts an error to a state.Refusal, so that the user sees its text. It leaves a
// temporary error, such as a missing quorum, as it is, so that callers can still recognize it.
func asRefusal(err error) error {
	var refusal *state.Refusal
	if err == nil || errors.As(err, &refusal) || state.IsTemporary(err) {
		return err
	}
	return &state.Refusal{Code: "cluster", Text: err.Error()}
}

// Promote implements Manager.
func (a API) Promote(ctx context.Context, id string) error {
	return asRefusal(a.Service.Promote(ctx, id))
}

// Drain implements Manager. It does not wait for the node to empty, because the page shows the
// progress.
func (a API) Drain(ctx context.Context, id string, draining bool) error {
	return a.Agent.SetDraining(ctx, id, draining)
}

// Remove implements Manager.
func (a API) Remove(ctx context.Context, id string) error {
	return asRefusal(a.Service.Remove(ctx, id))
}

// ForceRemove implements ForceRemover.
func (a API) ForceRemove(ctx context.Context, id string) error {
	return asRefusal(a.Service.ForceRemove(ctx, id))
}
