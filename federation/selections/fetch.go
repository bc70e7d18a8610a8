package selections

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"shoal/federation/activitypub"
	"shoal/internal/network/fetch"
)

// The rate limit for fetches. Each playlist element needs its own request, and PeerTube allows 500
// requests in 10 s.
const (
	requestsPerSecond = 20
	requestBurst      = 100
)

func (s *Syncer) fetchObject(ctx context.Context, id string) (activitypub.Object, error) {
	if err := s.limiter.Wait(ctx); err != nil {
		return nil, err
	}
	return s.o.World.Object(ctx, id)
}

// fetchItemIDs returns up to limit item IDs from a collection, following its pages. It starts at
// the given URL of the collection or of its first page. Pages must be on the same host as the
// owner's URL.
func (s *Syncer) fetchItemIDs(ctx context.Context, ownerURL, pageURL string, limit int) (ids []string, err error) {
	seen := map[string]bool{}
	for !seen[pageURL] && activitypub.SameHost(pageURL, ownerURL) && len(seen) < maxPages && len(ids) < limit {
		seen[pageURL] = true
		o, err := s.fetchObject(ctx, pageURL)
		if err != nil {
			return nil, fmt.Errorf("fetch collection page: %w", err)
		}
		page, ok := o.(*activitypub.Collection)
		if !ok {
			return nil, fmt.Errorf("%w: got type %.40s, expected a collection", activitypub.ErrRefused, o.ObjectType())
		}
		for _, item := range page.Items[:min(len(page.Items), limit-len(ids))] {
			ids = append(ids, item.ID)
		}
		// A page links to the next page, and the collection itself links to its first page.
		pageURL = cmp.Or(page.Next, page.First)
	}
	return ids, nil
}

// fetchPlaylist fetches a public playlist. If the playlist was deleted or hidden, it removes the
// stored copy.
func (s *Syncer) fetchPlaylist(ctx context.Context, id string) (*activitypub.Playlist, error) {
	o, err := s.fetchObject(ctx, id)
	if err != nil && !fetch.IsGone(err) {
		return nil, fmt.Errorf("fetch playlist: %w", err)
	}
	p, ok := o.(*activitypub.Playlist)
	if !ok || !p.IsPublic() {
		refusal := fmt.Errorf("%w: no public playlist at %.200s", activitypub.ErrRefused, id)
		// Gone removes the stored copy only if its actor argument is on the playlist's host. Here
		// the answer came from that host itself, so the playlist's own ID serves as the actor.
		return nil, errors.Join(refusal, s.Gone(ctx, id, id))
	}
	return p, s.o.Rules.Playlist(p, id)
}
