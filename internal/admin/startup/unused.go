package startup

import (
	"context"
	"errors"
	"time"

	"shoal/cluster/discover"
)

// IsNew reports whether the node is unused, so that a restore would destroy no data.
func (s *State) IsNew(ctx context.Context) (bool, error) {
	settings, settingsErr := s.Catalog.Settings(ctx)
	pristine, err := s.Catalog.IsPristine(ctx)
	return pristine && !settings.SetUp && !s.Agent.Joined() && !s.Agent.Several(), errors.Join(settingsErr, err)
}

// MayRecover reports whether the node may create videos for the recordings on its disk that have
// none. A new node may not, because restoring a backup or joining a cluster may yet bring their
// videos.
func (s *State) MayRecover(ctx context.Context) (bool, error) {
	if err := s.Agent.Node().Consistent(ctx); err != nil {
		return false, err
	}
	// Changes to videos that were made without quorum are still waiting to be committed.
	if s.Queue.ChangesVideos() {
		return false, nil // a conflict may yet change which sessions the catalog knows
	}
	isNew, err := s.IsNew(ctx)
	// Carries is false for a witness, which only votes and has no recordings.
	return !isNew && (s.Agent.Standalone() || s.Agent.Carries()), err
}

// AnnouncedSite returns the name and port that mDNS announces to nodes that could join. It returns
// the zero value if this node's own first-run setup has not been done.
func (s *State) AnnouncedSite(httpPort uint16) discover.Site {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	settings, err := s.Catalog.Settings(ctx)
	if err != nil {
		return discover.Site{}
	}
	pristine, _ := s.Catalog.IsPristine(ctx)
	// The node is unused: it has no content, has not been set up, and has no other members.
	if pristine && !settings.SetUp && !s.Agent.Several() {
		return discover.Site{}
	}
	return discover.Site{Name: settings.Name, HTTPPort: int(httpPort)}
}
