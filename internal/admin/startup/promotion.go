package startup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"shoal/cluster/state"
	"shoal/internal/admin/recovery"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/storage/replica"
)

// A "forced promotion" makes this node the cluster's only voter after the previous one was lost;
// see agent.Agent.PromoteAlone. The node continues with its own copy of the state, which may lack
// the lost voter's last changes.

// RecordPromotion notes that the state may lack the lost voter's last changes, if this start completes
// a forced promotion. It must be called before Prepare.
func (s *State) RecordPromotion() error {
	if !s.Agent.Promoted() {
		return nil
	}
	node := s.Agent.Node()
	// The promotion has begun a new generation, so the state's last position is in the previous
	// one.
	last := recovery.Position{Generation: node.Generation() - 1, Index: node.Index(), Promoted: true}
	if err := recovery.MarkBehind(s.Config.Data, last); err != nil {
		return fmt.Errorf("record the promotion: %w", err)
	}
	return nil
}

// removeLostVoter removes the voter that this node has taken over from, if there is one, and its
// copies of recordings. The streams in its configuration file are released later, by Provision.
func (s *State) removeLostVoter(ctx context.Context) error {
	id, err := s.Agent.RemoveLostVoter(ctx)
	if id == "" {
		return err // nil if there is no voter to remove
	}
	return replica.Forget(ctx, s.Agent.Node(), id)
}

// endPromotedSessions ends the sessions that were open when this node was promoted.
func (s *State) endPromotedSessions(ctx context.Context) error {
	if err := KeepUnsavedSessions(ctx, s.Catalog); err != nil {
		return err
	}
	sessions, err := s.Catalog.OpenSessions(ctx)
	if err != nil {
		return err
	}
	var open []string
	for _, session := range sessions {
		open = append(open, session.UUID)
	}
	return broadcast.CommitPendingEnds(filepath.Join(s.Config.Data, "cluster"), open, func(finished []string) error {
		return s.Catalog.EndPromotedSessions(ctx, s.Agent.Node().Now(), finished)
	})
}

// KeepUnsavedSessions must be called before the open sessions of a restored or promoted state are
// ended. Ending a session that saves no replay, such as that of a "Do not record" talk, erases its
// recording. But this state may be out of date, and the recording may also contain later talks that
// should be kept. WithholdReplay therefore keeps such a recording as a private replay.
func KeepUnsavedSessions(ctx context.Context, c *catalog.Catalog) error {
	open, err := c.OpenSessions(ctx)
	for _, s := range open {
		if err == nil && !s.SaveReplay {
			err = c.WithholdReplay(ctx, s.UUID)
		}
	}
	if errors.Is(err, state.ErrNotYet) {
		return nil // the state is from a release that had no talks, so there is nothing to keep
	}
	return err
}
