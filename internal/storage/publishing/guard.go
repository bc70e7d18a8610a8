package publishing

import (
	"context"
	"errors"
	"sync/atomic"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

// errObsolete stops a step that the current state no longer calls for. It is not a failure.
var errObsolete = &remote.Error{Reason: reasonObsolete}

// stepGuard is the remote.Guard of a step that sends media or texts, or widens an audience. Such a step
// may take hours, so it is checked against the current state each time it sends something.
type stepGuard struct {
	store     *Store
	isWanted  func(context.Context) (bool, error)
	checkedAt atomic.Uint64 // the state's index when isWanted last agreed
}

// Authorize implements remote.Guard.
func (g *stepGuard) Authorize(ctx context.Context) error {
	index := g.store.reader.Index() // read first, so that the queries see at least this state
	if index == g.checkedAt.Load() {
		return nil
	}
	isWanted, err := g.isWanted(ctx)
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return &remote.Error{Reason: reasonInternal, Detail: err.Error()}
	}
	if !isWanted {
		return errObsolete
	}
	g.checkedAt.Store(index)
	return nil
}

// guardCopy returns a context whose requests fail once an item's step is obsolete.
func (q *Queue) guardCopy(ctx context.Context, it *item, s step) context.Context {
	to, uuid, planned := it.to, it.uuid, it.source
	isWanted := func(ctx context.Context) (bool, error) {
		if s.publishes() && q.awaitsReview(ctx, to) {
			return false, nil
		}
		now, err := q.Store.item(ctx, to.ID, uuid)
		if err != nil {
			return false, err
		}
		// The step must still be the next one, and the video must be unchanged. An upload may
		// continue after an edit of the title or description, because later steps send those texts.
		return now.nextStep() == s && (s == stepUpload || now.source == planned), nil
	}
	return remote.WithGuard(ctx, &stepGuard{store: q.Store, isWanted: isWanted})
}

// guardLive returns a context for preparing a remoteLive, the live stream on PeerTube that receives
// a local one. Its requests fail once the remoteLive is no longer wanted, or needs other details
// than those of the given stream.
func (q *Queue) guardLive(ctx context.Context, t task, stream *catalog.Video) context.Context {
	isWanted := func(ctx context.Context) (bool, error) {
		if q.awaitsReview(ctx, t.to) {
			return false, nil
		}
		d, err := q.Store.destination(ctx, t.to.ID)
		if err != nil {
			return false, err
		}
		l := t.liveIn(d)
		if l == nil { // the account has been disconnected and connected again
			return false, nil
		}
		now, err := q.streamOf(ctx, *l)
		return now != nil && liveDetails(d, now) == liveDetails(t.to, stream), err
	}
	return remote.WithGuard(ctx, &stepGuard{store: q.Store, isWanted: isWanted})
}
