package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/internal/storage/recording"
)

// maxHealDelay is the longest wait between two attempts to repair a recording. It is long, so that
// repeated attempts at damage that cannot be repaired do not keep the hard disks spinning.
const maxHealDelay = 6 * time.Hour

// healDamaged repairs the damaged local recordings from other replicas. If a recording's files
// have changed or were deleted since the damage was found, it requests a new verification instead.
func (m *Manager) healDamaged(ctx context.Context) {
	// Build the map of backoffs anew, so that recordings that are no longer damaged drop out.
	retries := map[string]retryState{}
	for session, found := range m.verifier.allDamaged() {
		backoff := m.healRetries[session]
		retries[session] = backoff
		dir, err := m.store.Recording(session)
		if err != nil {
			continue
		}
		if recording.Stamp(dir) != found.stamp { // the files' names, sizes or times have changed
			m.verifier.request(session)
			continue
		}
		donors := m.donors(session)
		if len(donors) == 0 || m.now().Before(backoff.retryAt) {
			continue
		}
		// Wrong bytes are overwritten in place. Any other damage, such as a short file, needs a
		// new fetch.
		if errors.Is(found.damage, recording.ErrCorrupt) {
			err = m.patch(ctx, session, dir, found.position, donors)
		} else {
			err = m.refetch(ctx, session)
		}
		if errors.Is(err, errTimeSliceUsed) {
			continue
		}
		if err != nil && ctx.Err() == nil {
			m.log.Warn("failed to repair recording from another replica; retrying", "session", session, "error", err)
		}
		backoff.delay = min(max(2*backoff.delay, minBackoff), maxHealDelay)
		backoff.retryAt = m.now().Add(backoff.delay)
		retries[session] = backoff
	}
	m.healRetries = retries
}

// donors returns the reachable holders (nodes or the bucket) from which a recording can be repaired.
// They have a complete replica of at least the local one's size.
func (m *Manager) donors(session string) (holders []string) {
	replicas := m.cachedReplicas(session)
	ownBytes := replicaOn(replicas, m.self).Bytes
	for _, r := range replicas {
		if r.Node != m.self && r.Complete && r.Bytes+sizeTolerance >= ownBytes && m.isReachable(r.Node) {
			holders = append(holders, r.Node)
		}
	}
	return holders
}

func (m *Manager) isReachable(holder string) bool {
	if holder == ArchiveNodeID {
		return m.archive != nil
	}
	return holder == m.self || m.network.Alive(holder)
}

// refetch registers the local replica as incomplete. Viewers are then served from another replica,
// and the next pass fetches what is missing.
func (m *Manager) refetch(ctx context.Context, session string) error {
	if _, err := m.Lifecycle.Repair(session); err != nil {
		return err
	}
	if err := m.store.MarkFinished(session); err != nil {
		return err
	}
	return m.markChanged(ctx, session)
}

// patch replaces the corrupt segments from the given position on. It tries the donors in order
// until one succeeds, and then verifies the recording again.
func (m *Manager) patch(ctx context.Context, session, dir string, position int, donors []string) (err error) {
	defer m.verify(ctx, session)
	for _, donor := range donors {
		err = m.patchFrom(ctx, session, dir, position, donor)
		if err == nil || errors.Is(err, errTimeSliceUsed) {
			return err
		}
	}
	return err
}

// patchFrom verifies the local media from the given segment position on, and overwrites each
// corrupt segment with the holder's. It returns errTimeSliceUsed if that takes longer than
// fetchTimeSlice.
func (m *Manager) patchFrom(ctx context.Context, session, dir string, position int, holder string) error {
	local, err := recording.CheckFiles(dir)
	if err != nil {
		return err
	}
	src, err := m.openHolderSource(ctx, holder)
	if err != nil {
		return err
	}
	defer src.close()
	remote, err := src.listings(session, local)
	if err != nil {
		return err
	}
	donor := &donorSource{ctx: ctx, source: src, limiter: m.limiter, session: session, runs: remote}
	for deadline := m.now().Add(fetchTimeSlice); m.now().Before(deadline); {
		position, err = recording.Verify(dir, local, position, verifyStep)
		if !errors.Is(err, recording.ErrCorrupt) {
			return err // nil if this step has found no further corrupt segment
		}
		if err := recording.Patch(dir, local, position, donor); err != nil {
			return fmt.Errorf("copy from %s: %w", holder, err)
		}
	}
	return errTimeSliceUsed
}

// donorSource implements recording.Donor for the duration of one repair.
type donorSource struct {
	ctx     context.Context
	source  source
	limiter *rateLimiter
	session string
	runs    []recording.Listing
}

func (d *donorSource) Runs() []recording.Listing { return d.runs }

func (d *donorSource) Read(run string, offset, size int64) (data []byte, err error) {
	for received := int64(0); received < size && err == nil; received += maxRead {
		err = d.source.media(d.session, run, offset+received, min(size-received, maxRead), func(b []byte) error {
			data = append(data, b...)
			return d.limiter.wait(d.ctx, len(b))
		})
	}
	return data, err
}
