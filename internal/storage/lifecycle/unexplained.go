package lifecycle

import (
	"context"
	"crypto/sha256"
	"time"

	"github.com/google/uuid"
)

// tombstoneDelay is how long after a deletion its tombstone may follow. A tombstone is the record
// that tells all nodes to delete the files, and shows that the deletion was intended.
const tombstoneDelay = time.Minute

// isUnexplained reports whether a discarded session has media that nobody may have meant to
// delete. Earlier releases also marked a session as deleted when only its stream was deleted.
func (m *Manager) isUnexplained(ctx context.Context, session string) (bool, error) {
	unexplained, err := m.opts.IsUnexplained(ctx, session)
	if err != nil {
		return false, err
	}
	if !unexplained {
		return false, nil
	}
	replaced, err := m.isReplaced(ctx, session)
	if err != nil {
		return false, err
	}
	if replaced {
		return false, nil
	}
	runs, err := m.Listings(session)
	return len(runs) > 0 && !isRewindOnly(runs), err
}

// settleDiscarded erases a discarded recording. If the deletion is still unexplained after
// tombstoneDelay, it keeps the media instead, and moves it to rescuedSession. The catalog does not
// know that session, so the next sweep recovers it as a private video.
func (p *pass) settleDiscarded(ctx context.Context, session string, end uint64) error {
	unexplained, err := p.isUnexplained(ctx, session)
	if err != nil {
		return err
	}
	if !unexplained {
		delete(p.sweep.unexplainedSince, session)
		return p.eraseDiscarded(ctx, session, end)
	}
	if err := p.ready(); err != nil {
		return err
	}
	// Wait for tombstoneDelay, because the tombstone that explains the deletion may still arrive.
	since, seenBefore := p.sweep.unexplainedSince[session]
	if !seenBefore {
		p.sweep.unexplainedSince[session] = p.opts.Now()
	}
	if !seenBefore || p.opts.Now().Sub(since) < tombstoneDelay {
		return errLater
	}
	if err := p.Merge(ctx, session, rescuedSession(session)); err != nil {
		return err
	}
	return errLater // the next sweep creates the video
}

// rescuedSession returns the session to which the media of an unexplained deletion moves. The UUID
// is the same on every node, so that replicas become one video.
func rescuedSession(session string) string {
	const version = 4 // recordings are named only by version 4 UUIDs
	return uuid.NewHash(sha256.New(), uuid.NameSpaceURL, []byte("shoal:rescued:"+session), version).String()
}
