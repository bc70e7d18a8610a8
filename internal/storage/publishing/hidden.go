package publishing

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/health"
)

// This file tells an owner of the copies that a trim or an edit of a timeline takes offline.

// joinedAlertAge is how long the copy of a joined video is reported. Keeping it private needs no action.
const joinedAlertAge = 24 * time.Hour

var copyHidden = &health.Reason{
	Code:         "copy_hidden",
	Warning:      true,
	Audience:     health.Owners,
	Page:         "/my/publishing",
	EmailedSince: health.Release080,
	EmailDelay:   time.Minute,
}

// VisibleCopies names the connected accounts and folders at which others can watch a video's copy.
func (s *Store) VisibleCopies(ctx context.Context, video string) (accounts []string, _ error) {
	items, err := state.Get(ctx, s.reader, func(q state.Querier) ([]*item, error) { return readAllItems(ctx, q, video) })
	for _, it := range items {
		isVisible := it.Privacy != catalog.Private
		if it.to.Kind == kindWebDAV {
			isVisible = it.Hidden.ID == ""
		}
		if it.isUploaded() && isVisible && !it.to.Disconnected {
			accounts = append(accounts, it.to.name())
		}
	}
	return accounts, err
}

// isHiddenByEdit reports whether a copy on PeerTube is private although its owner has not restricted
// the video, and has not asked to replace or remove the copy.
func (it *item) isHiddenByEdit() bool {
	if it.to.Kind != kindPeerTube || !it.isUploaded() || it.isReplacing() || it.Discard || it.Excluded {
		return false
	}
	if it.isJoined() {
		return it.Chosen == 0 || remotePrivacy(it.Chosen) != catalog.Private
	}
	return it.hasRemovedPart() && remotePrivacy(it.source.privacy) != catalog.Private
}

// hiddenByEdit lists the copies at the given destinations for which isHiddenByEdit is true.
func (s *Store) hiddenByEdit(ctx context.Context, destinations []*destination) (hidden []*item, _ error) {
	for _, d := range destinations {
		items, err := s.items(ctx, d, "")
		if err != nil {
			return nil, err
		}
		for _, it := range items {
			if it.isHiddenByEdit() {
				hidden = append(hidden, it)
			}
		}
	}
	return hidden, nil
}

// hiddenResults returns an alert for each of the copies.
func (q *Queue) hiddenResults(hidden []*item) (results []health.Result) {
	for _, it := range hidden {
		subject := it.uuid
		if it.isJoined() {
			if it.Privacy == catalog.Private && q.hasPassed(joinedAlertAge, it.WatchedSince) {
				continue
			}
			subject = it.source.joinedInto // an alert reaches the owner through a video that exists
		}
		results = append(results, copyHidden.Broken(subject, "").Named(it.title()).For(it.to.ID, it.to.name()))
	}
	return results
}
