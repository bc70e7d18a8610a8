package replica

import (
	"context"
	"os"
	"slices"
	"time"

	"shoal/internal/catalog"
)

// registrationGrace is how long another node may take to register its replica of a new recording.
const registrationGrace = time.Minute

// MediaMissing reports whether a video has recordings, but none of them is on this node's disk, on
// a reachable node or in the bucket. The result is never stored, so it changes as soon as the media
// return. MediaMissing reads no index and sends no request, so it can be called for a whole list.
func (m *Manager) MediaMissing(v *catalog.Video) bool {
	return !v.IsLive && len(v.Recordings) > 0 && !slices.ContainsFunc(v.Recordings, func(r catalog.Recording) bool {
		return m.isAvailable(r.Session) || m.awaitsRegistration(v, r.Session)
	})
}

// MediaMissing calls Manager.MediaMissing.
func (m *MediaInfo) MediaMissing(v *catalog.Video) bool { return m.manager.MediaMissing(v) }

// hasFiles reports whether this node's disk has files of a recording.
func (m *Manager) hasFiles(session string) bool {
	dir, err := m.store.Recording(session)
	if err != nil {
		return false
	}
	files, _ := os.ReadDir(dir) // empty if the disk has failed
	return len(files) > 0
}

func (m *Manager) isAvailable(session string) bool {
	if m.hasFiles(session) {
		return true
	}
	inBucket := func(r Replica) bool { return r.Node == ArchiveNodeID && r.Complete }
	isArchived := m.archive != nil && slices.ContainsFunc(m.cachedReplicas(session), inBucket)
	return isArchived || len(m.Holders([]string{session})) > 0
}

// awaitsRegistration reports whether a recording is so new that a reachable node may have a replica
// that it has not registered yet.
func (m *Manager) awaitsRegistration(v *catalog.Video, session string) bool {
	isRecent := func(t time.Time) bool { return m.now().Sub(t).Abs() < registrationGrace }
	if !isRecent(v.Updated) || len(m.cachedReplicas(session)) > 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	if s, err := m.catalog.Session(ctx, session); err == nil && !isRecent(s.End) {
		return false // an old replay that was just edited
	}
	online, _, _ := m.mediaPeers(ctx) // empty after an error
	return len(online) > 0
}
