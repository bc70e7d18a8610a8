package replica

import (
	"context"
	"os"
	"slices"
	"time"
)

// Stored is how much of a recording a node has.
type Stored struct {
	Duration time.Duration `json:"duration"` // of the main rendition, with its overlap (see reaches)
	Bytes    int64         `json:"bytes"`    // including unfinished transfers
}

// Stored returns how much of a recording is on this node.
func (m *Manager) Stored(session string) (s Stored) {
	if rec, err := m.store.Open(session); err == nil {
		summary := rec.Summary()
		s = Stored{Duration: summary.Duration + summary.Overlap, Bytes: summary.Bytes}
	}
	if dir, err := m.store.StagingDir(session); err == nil {
		files, _ := os.ReadDir(dir) // there usually is no such directory
		for _, f := range files {
			if info, err := f.Info(); err == nil {
				s.Bytes += info.Size()
			}
		}
	}
	return s
}

// Transfer describes a recording that a node should get.
type Transfer struct {
	// Registered is set if the node has registered a complete replica. That proves little, because
	// it may have been unable to compare its replica with a longer one.
	Registered bool
	// SeemsDone is set if that replica also has the recording's size.
	SeemsDone bool
	whole     Stored // the size and duration of the whole recording
}

// sizeTolerance is how many bytes two complete replicas may differ in size. A replica that was
// completed from other nodes is stored in more files, each of which has its own header.
const sizeTolerance = 16 << 10

// TransferTo describes the transfer of a recording to the given node, which is a public server. It
// returns false if the server does not need the recording, because it belongs to no video, or is
// in the bucket and has enough replicas. The argument uncommitted is true if the broadcast has
// ended, but the catalog does not know that yet.
func (m *Manager) TransferTo(ctx context.Context, session, node string, uncommitted bool) (t Transfer, ok bool) {
	cataloged, err := m.catalog.Recording(ctx, session)
	if err != nil && !uncommitted {
		return t, false
	}
	t.whole = Stored{Duration: cataloged.Duration, Bytes: cataloged.Bytes}
	if rec, err := m.store.Open(session); err == nil {
		if local := rec.Summary(); local.Duration > t.whole.Duration {
			t.whole = Stored{Duration: local.Duration, Bytes: local.Bytes}
		}
	}
	otherCopies, isInBucket := 0, false // counting only complete replicas
	for _, r := range m.cachedReplicas(session) {
		switch {
		case !r.Complete:
		case r.Node == node:
			t.Registered, t.SeemsDone = true, r.Bytes+sizeTolerance >= t.whole.Bytes
		default:
			otherCopies++
			isInBucket = isInBucket || r.Node == ArchiveNodeID
		}
	}
	hasEnoughCopies := isInBucket && otherCopies >= m.cfg.Copies
	return t, t.whole.Bytes > 0 && (t.Registered || !hasEnoughCopies)
}

// Bytes returns the size of the whole recording.
func (t Transfer) Bytes() int64 { return t.whole.Bytes }

// Percent returns the progress, given what the node has. It is 100 only when nothing is missing.
func (t Transfer) Percent(s Stored) int {
	if t.Registered && s.Duration+durationTolerance >= t.whole.Duration {
		return 100
	}
	return int(min(99, 100*s.Bytes/t.whole.Bytes))
}

// Unconfirmed lists the finished local recordings of which a node has not registered a replica as
// large as this node's. It reads no index.
func (m *Manager) Unconfirmed(node string) []string {
	sessions, _ := m.store.Sessions() // nothing can be sent from a failed disk
	return slices.DeleteFunc(sessions, func(session string) bool {
		// The planInput serves only to look up replicas by node.
		in := planInput{replicas: m.cachedReplicas(session)}
		here, there := in.replicaOn(m.self), in.replicaOn(node)
		return here != nil && there != nil && there.Complete && there.Bytes >= here.Bytes
	})
}

// IsRegistered reports whether a node has registered a replica of a recording.
func (m *Manager) IsRegistered(session, node string) bool {
	return slices.ContainsFunc(m.cachedReplicas(session), func(r Replica) bool { return r.Node == node })
}

// HasWhole reports whether a node has registered a complete replica of a recording of the given size.
func (m *Manager) HasWhole(session, node string, bytes int64) bool {
	return slices.ContainsFunc(m.cachedReplicas(session), func(r Replica) bool {
		return r.Node == node && r.Complete && r.Bytes+sizeTolerance >= bytes
	})
}

// IsShort reports whether this node has some of a recording, but less than another node has
// recorded. Unlike Truncated, it sends no request.
func (m *Manager) IsShort(ctx context.Context, session string) bool {
	single, err := m.isSingleNode(ctx)
	if err != nil {
		return false
	}
	if single {
		return false
	}
	cataloged, err := m.catalog.Recording(ctx, session)
	local := m.Stored(session)
	return err == nil && local.Bytes > 0 && local.Duration+durationTolerance < cataloged.Duration
}
