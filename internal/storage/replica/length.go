package replica

import (
	"context"
	"fmt"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
)

// durationTolerance is how much the durations of complete replicas may differ, because each node
// measures the ends of its own files.
const durationTolerance = 500 * time.Millisecond

// reaches reports whether a replica is as long as the catalog says. Releases up to 0.7.0 have
// cataloged durations that include a replica's overlap.
func reaches(s recording.Summary, cataloged time.Duration) bool {
	return s.Duration+s.Overlap+durationTolerance >= cataloged
}

// fallsShort reports whether the local replica is shorter than the catalog says. The catalog may
// count the overlap of another replica, so a reachable one with the same segments proves it whole.
func (m *Manager) fallsShort(ctx context.Context, cataloged *catalog.Recording, local recording.Summary) bool {
	if reaches(local, cataloged.Duration) {
		return false
	}
	if local.Duration == 0 {
		return true
	}
	key := fmt.Sprint(cataloged.Session, cataloged.Duration, local.Bytes)
	if m.knownComplete.Contains(key) {
		return false
	}
	for _, r := range m.cachedReplicas(cataloged.Session) {
		if r.Node != m.self && r.Complete && m.isReachable(r.Node) && m.matchesWholeReplica(ctx, cataloged, r.Node) {
			m.knownComplete.Add(key, struct{}{})
			return false
		}
	}
	return true
}

// matchesWholeReplica reports whether a holder's replica is whole, and this node has all its segments.
func (m *Manager) matchesWholeReplica(ctx context.Context, cataloged *catalog.Recording, holder string) bool {
	local, err := m.listings(cataloged.Session)
	if err != nil {
		return false
	}
	remote, err := m.queryHolder(ctx, cataloged.Session, local, holder)
	if err != nil {
		return false
	}
	return reaches(recording.SummaryOf(remote), cataloged.Duration) && len(recording.PlanMerge(local, remote).Pieces) == 0
}
