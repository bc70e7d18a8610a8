// Package startup prepares the replicated state when a node starts. It completes a forced promotion,
// creates the initial data, and serves a waiting page while other nodes repair the database.
package startup

import (
	"context"
	"fmt"
	"log/slog"
	"net"

	"github.com/google/uuid"

	"shoal/cluster"
	"shoal/cluster/agent"
	"shoal/federation/rest"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/sharing"
	"shoal/internal/config"
)

// State prepares the replicated state. All fields are required, except OnRootCreated.
type State struct {
	Config  *config.Config // receives the UUIDs of the configured streams
	Agent   *agent.Agent
	Catalog *catalog.Catalog
	Queue   *offline.Queue
	Auth    *auth.Auth
	Sharing *sharing.Store
	Log     *slog.Logger
	// OnRootCreated receives HTTPAddr and the password that was generated for root.
	OnRootCreated func(http net.Addr, password string)
	HTTPAddr      net.Addr
}

// Prepare waits for the replicated state and creates the initial data. Without quorum it reports that
// work is pending, and the caller must call Finish once the node runs.
func (s *State) Prepare(ctx context.Context) (pending bool, err error) {
	ctx = cluster.WithoutDiskTimeout(ctx)
	pending, err = s.Agent.AwaitState(ctx, s.prepareState)
	if !pending {
		return false, err
	}
	// Without quorum, the configured streams still need their UUIDs. Retry, because a node that was
	// stopped while it received its first copy of the state may still lack the namespace from which
	// the UUIDs are derived.
	return true, agent.RetryCommit(ctx, s.assignStreamIDs)
}

// Finish commits the configured streams on a node that started without quorum. It first waits
// for quorum.
func (s *State) Finish(ctx context.Context) {
	err := s.Agent.Node().Ready(ctx)
	if err == nil {
		err = agent.RetryCommit(ctx, s.commitConfig)
	}
	if err != nil && ctx.Err() == nil { // only log it: stopping the node would end its streams
		s.Log.Error("failed to apply the configured streams", "error", err)
	}
}

// prepareState completes a forced promotion, if there was one, and creates the initial data.
func (s *State) prepareState(ctx context.Context) error {
	if s.Agent.Promoted() {
		if err := s.endPromotedSessions(ctx); err != nil {
			return fmt.Errorf("end broadcasts after promotion: %w", err)
		}
	}
	err := s.removeLostVoter(ctx)
	if err != nil {
		return err
	}
	return s.createDefaults(ctx)
}

// createDefaults creates the root user and the configured streams, and sets the default mode of P2P
// sharing.
func (s *State) createDefaults(ctx context.Context) error {
	password, err := s.Auth.EnsureRoot(ctx, string(s.Config.RootPassword))
	// Report a generated password before checking the error, because it cannot be retrieved later.
	if password != "" && s.OnRootCreated != nil {
		s.OnRootCreated(s.HTTPAddr, password)
	}
	if err != nil {
		return err
	}
	err = s.Sharing.SetDefault(ctx)
	if err != nil { // the node must start even on a full disk, or beside an older release
		s.Log.Warn("failed to set the default sharing mode", "error", err)
	}
	if err := s.assignStreamIDs(ctx); err != nil {
		return err
	}
	return s.commitConfig(ctx)
}

// commitConfig commits the configured streams. In a cluster it also creates the secrets that a
// login and the studio need, because their first use may come without quorum.
func (s *State) commitConfig(ctx context.Context) error {
	if err := s.Provision(ctx); err != nil {
		return err
	}
	if !s.Agent.Several() {
		return nil
	}
	if _, err := rest.OAuthClient(ctx, s.Catalog); err != nil {
		return fmt.Errorf("create OAuth client: %w", err)
	}
	return s.Auth.CreateSecrets(ctx)
}

// assignStreamIDs assigns UUIDs to the configured streams.
func (s *State) assignStreamIDs(ctx context.Context) error {
	namespace, err := s.Catalog.Secret(ctx, "lives.namespace", uuid.NewString)
	if err != nil {
		return fmt.Errorf("assign UUIDs to configured streams: %w", err)
	}
	s.Config.AssignStreamIDs(uuid.MustParse(namespace))
	return nil
}

// Provision commits the node's configured streams, and converts the streams that were configured on
// removed nodes into ordinary streams.
func (s *State) Provision(ctx context.Context) error {
	node := s.Agent.Node()
	lives := make([]catalog.Declared, len(s.Config.Lives))
	for i, l := range s.Config.Lives {
		lives[i] = catalog.Declared{
			UUID: string(l.ID()), Name: l.Name, Title: l.Title, Key: string(l.Key), Permanent: true, SaveReplay: l.Replay,
		}
	}
	var nodes []string
	for _, server := range node.Servers() {
		nodes = append(nodes, server.ID)
	}
	err := s.Catalog.UndeclareOrphans(ctx, nodes)
	if err == nil {
		err = s.Catalog.Provision(ctx, node.Status().ID, lives)
	}
	if err != nil {
		return fmt.Errorf("set up configured streams: %w", err)
	}
	return nil
}
