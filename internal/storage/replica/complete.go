package replica

import (
	"context"
	"errors"
	"fmt"

	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
)

// ErrIncomplete means that another node may have segments that this node lacks.
var ErrIncomplete = errors.New("other nodes may have more of the recording")

// OpenComplete is like Open, but fails unless the replica is known to be complete. It is meant for
// callers that derive new recordings from the result. It returns ErrIncomplete while another node is
// known to have more segments, or may have (see Truncated). That includes any time when a node is
// offline, because it may have recorded segments without registering them. On a witness (a node that
// stores no media), it returns blob.ErrNotFound.
func (m *Manager) OpenComplete(ctx context.Context, session string) (*recording.Recording, error) {
	if _, err := m.allPeers(ctx); err != nil {
		return nil, err
	}
	return m.openMerged(session)
}

// OpenFullLength is like OpenComplete, but while a node is offline it accepts a replica that is as
// long as the ingest node reported. The offline node may still have more, such as another rendition.
// A caller that deletes the recording must therefore record a catalog.Replacement.
func (m *Manager) OpenFullLength(ctx context.Context, session string) (*recording.Recording, error) {
	_, offlineErr := m.allPeers(ctx)
	if offlineErr != nil && !errors.Is(offlineErr, ErrIncomplete) {
		return nil, offlineErr
	}
	rec, err := m.openMerged(session)
	if err != nil {
		return rec, err
	}
	if offlineErr == nil {
		return rec, nil
	}
	cataloged, err := m.catalog.Recording(ctx, session)
	if err != nil {
		return nil, err
	}
	// A node is offline, so compare the replica's length with the catalog's. That proves nothing
	// for an abandoned broadcast: its ingest node never reported the end, so the cataloged length is
	// only what had reached the other nodes.
	abandoned, err := m.catalog.IsAbandoned(ctx, session)
	if err != nil {
		return nil, err
	}
	if abandoned || m.fallsShort(ctx, &cataloged, rec.Summary()) {
		return nil, offlineErr
	}
	return rec, nil
}

// openMerged opens a finished recording. It returns ErrIncomplete if the recording is still being
// written, or if a reachable node may have segments that are missing here.
func (m *Manager) openMerged(session string) (*recording.Recording, error) {
	if m.store.IsGrowing(session) || m.Truncated(session) {
		return nil, ErrIncomplete
	}
	return m.Open(session)
}

// IsLost reports whether a recording is missing from all other nodes and from the bucket. If no
// replica is registered, it queries all nodes. Like OpenComplete, it returns an error if any node
// is offline.
func (m *Manager) IsLost(ctx context.Context, session string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	registered, err := m.replicasOf(ctx, session)
	if err != nil {
		return false, err
	}
	if len(registered) > 0 {
		return false, nil
	}
	peers, err := m.allPeers(ctx)
	if err != nil {
		return false, err
	}
	for _, result := range m.summaries(ctx, session, peers) {
		if !errors.Is(result.err, errNotFound) {
			return false, result.err // the node has the recording (nil), or the query has failed
		}
	}
	return true, nil
}

// allPeers lists the other nodes that store recordings. It returns ErrIncomplete if one of them is
// offline, and blob.ErrNotFound if this node stores no recordings.
func (m *Manager) allPeers(ctx context.Context) (ids []string, err error) {
	members, err := m.members(ctx)
	for _, member := range members {
		switch {
		case member.ID == m.self && !member.Media:
			return nil, blob.ErrNotFound
		case member.ID == m.self || !member.Media: // not a peer that stores recordings
		case m.network.Alive(member.ID):
			ids = append(ids, member.ID)
		default:
			err = fmt.Errorf("%w: node %s is offline", ErrIncomplete, member.ID)
		}
	}
	return ids, err
}
