package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"shoal/internal/storage/recording"
	"shoal/internal/sys/retry"
)

const (
	// verifyStep is how many bytes of a recording are verified each time that a viewer requests it.
	// Players send a request every few seconds, so the verification stays ahead of the viewer. It
	// stops when the last viewer leaves.
	verifyStep = 16 << 20
	// verifyRestFactor is how many times longer the verifier rests than it has worked.
	verifyRestFactor = 9
	// minVerifyInterval is the minimum time between two steps for one recording.
	minVerifyInterval = 2 * time.Second
	// reverifyRate limits how often unchanged files are verified again, in bytes per second. An hour
	// of 6 Mbit/s video is verified at most every three hours.
	reverifyRate = 256 << 10
	// maxVerifyRequests bounds the queue. If a recording does not fit, the viewer's next request
	// queues it again.
	maxVerifyRequests = 64
	// maxVerified is the number of intact recordings whose progress is remembered.
	maxVerified = 1024
)

// verification is what is known about the files of one local recording.
type verification struct {
	stamp    uint64    // checksum of the files' names, sizes and modification times
	position int       // the segment at which to continue, counted over all runs
	dueAt    time.Time // when unchanged files are due again
	damage   error     // nil if nothing is wrong so far
}

// verifier holds the results of verifying the recordings that were played. Only the places of
// damage survive a restart; see saveDamage.
type verifier struct {
	wake chan struct{}

	mu        sync.Mutex
	requested map[string]bool
	intact    map[string]verification
	damaged   map[string]verification
}

func newVerifier() *verifier {
	return &verifier{
		wake:      make(chan struct{}, 1),
		requested: map[string]bool{},
		intact:    map[string]verification{},
		damaged:   map[string]verification{},
	}
}

// request queues one step of verification. It does not block.
func (v *verifier) request(session string) {
	v.mu.Lock()
	if len(v.requested) < maxVerifyRequests {
		v.requested[session] = true
	}
	v.mu.Unlock()
	retry.Wake(v.wake)
}

func (v *verifier) takeRequests() map[string]bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	taken := v.requested
	v.requested = map[string]bool{}
	return taken
}

func (v *verifier) result(session string) verification {
	v.mu.Lock()
	defer v.mu.Unlock()
	if result, ok := v.damaged[session]; ok {
		return result
	}
	return v.intact[session]
}

func (v *verifier) setResult(session string, result verification) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if result.damage != nil {
		v.damaged[session] = result
		return
	}
	delete(v.damaged, session)
	if len(v.intact) >= maxVerified {
		clear(v.intact)
	}
	v.intact[session] = result
}

func (v *verifier) allDamaged() map[string]verification {
	v.mu.Lock()
	defer v.mu.Unlock()
	return maps.Clone(v.damaged)
}

// Played tells the Manager that a viewer has requested a recording. The disk is awake anyway, so the
// local files are verified in the background. Played does not block.
func (m *Manager) Played(session string) { m.verifier.request(session) }

// runVerifier verifies the requested recordings until ctx ends. It has no timer while nobody watches.
func (m *Manager) runVerifier(ctx context.Context) {
	m.recheckDamage()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.verifier.wake:
		}
		for session := range m.verifier.takeRequests() {
			start := time.Now()
			m.verify(ctx, session)
			if retry.Sleep(ctx, min(verifyRestFactor*time.Since(start), pollInterval)) != nil {
				return
			}
		}
		if retry.Sleep(ctx, minVerifyInterval) != nil {
			return
		}
	}
}

// verify takes one step of verifying a local recording, and wakes Run if the verdict changes.
func (m *Manager) verify(ctx context.Context, session string) {
	dir, err := m.store.Recording(session)
	if err != nil {
		return
	}
	if m.isGrowing(session) || m.store.Err() != nil {
		return
	}
	previous := m.verifier.result(session)
	result := m.nextVerification(ctx, session, dir, previous)
	if ctx.Err() != nil {
		return
	}
	if result.damage != nil && recording.Stamp(dir) != result.stamp {
		m.verifier.request(session) // the files were changed meanwhile, perhaps by a merge
		return
	}
	m.verifier.setResult(session, result)
	isDamaged, wasDamaged := result.damage != nil, previous.damage != nil
	if isDamaged == wasDamaged {
		return
	}
	if isDamaged {
		m.log.Error("recording is damaged", "session", session, "error", result.damage)
	}
	m.saveDamage()
	retry.Wake(m.wake)
}

// nextVerification checks a recording's files and the next verifyStep bytes of its media. It
// starts over if intact files have changed, and checks nothing while they are not due.
func (m *Manager) nextVerification(ctx context.Context, session, dir string, previous verification) verification {
	result := previous
	result.stamp = recording.Stamp(dir)
	cataloged, err := m.catalog.Recording(ctx, session)
	if err != nil {
		return verification{} // it belongs to no video
	}
	if result.stamp == 0 {
		return verification{} // there are no local files; the survey reports a lost recording
	}
	if previous.damage == nil && result.stamp != previous.stamp {
		result = verification{stamp: result.stamp}
	}
	if previous.damage == nil && m.now().Before(result.dueAt) {
		return result
	}
	runs, err := recording.CheckFiles(dir)
	if err != nil {
		return verification{stamp: result.stamp, damage: err}
	}
	summary := recording.SummaryOf(runs)
	// A recording that is shorter than the catalog says is damaged, unless it is still being
	// copied.
	if m.fallsShort(ctx, &cataloged, summary) && !m.isStillCopying(ctx, session, summary) {
		err := fmt.Errorf("only %s of %s are stored", summary.Duration.Round(time.Second), cataloged.Duration.Round(time.Second))
		return verification{stamp: result.stamp, damage: err}
	}
	result.position, result.damage = recording.Verify(dir, runs, result.position, verifyStep)
	// Position 0 means that the end was reached, so the next round can wait.
	if result.damage == nil && result.position == 0 {
		result.dueAt = m.now().Add(time.Duration(summary.Bytes/reverifyRate) * time.Second)
	}
	return result
}

// isStillCopying reports whether a local recording may be short only because the rest is still to
// be copied. That is so if a node is offline or may have more segments, unless the local files have
// become smaller than this node has registered.
func (m *Manager) isStillCopying(ctx context.Context, session string, local recording.Summary) bool {
	if local.Bytes+sizeTolerance < replicaOn(m.cachedReplicas(session), m.self).Bytes {
		return false // it once had more
	}
	_, err := m.allPeers(ctx)
	return errors.Is(err, ErrIncomplete) || m.Truncated(session)
}
