package intake

import (
	"context"
	"fmt"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/sys/retry"
)

const (
	// crawlerCount is the number of outboxes crawled concurrently.
	crawlerCount = 2
	// A crawl imports only the newest videos. PeerTube lists ten per page.
	maxPages, maxVideos = 200, 1000
	crawlTimeout        = 30 * time.Minute
	// A crawl ends after maxFailures consecutive failures, because the host is then down or blocks
	// this instance.
	maxFailures = 10
)

// runCrawler crawls queued outboxes one at a time until ctx ends.
func (i *Intake) runCrawler(ctx context.Context) {
	for ctx.Err() == nil {
		actor, wait := i.crawls.next(i.o.Now())
		if actor != nil {
			i.crawlOutbox(ctx, actor)
			i.crawls.done(actor)
			continue
		}
		var due <-chan time.Time
		if wait > 0 {
			due = time.After(wait)
		}
		select {
		case <-ctx.Done():
		case <-i.crawls.added:
		case <-due:
		}
	}
}

// crawlOutbox crawls one actor's outbox and logs the result.
// It then passes the accounts of the crawled videos to Options.Crawled, even if the crawl failed
// partway.
func (i *Intake) crawlOutbox(ctx context.Context, actor *activitypub.Actor) {
	seen := map[string]bool{} // IDs of the crawled pages and videos
	videoCount, err := i.importOutbox(ctx, actor, seen)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		i.o.Log.Warn("failed to fetch all videos of followed instance", "actor", actor.ID, "videos", videoCount, "error", err)
	default:
		i.o.Log.Info("fetched videos of followed instance", "actor", actor.ID, "videos", videoCount)
	}
	if i.o.Crawled != nil {
		i.reportAccounts(ctx, seen)
	}
}

// reportAccounts waits until the crawled videos are stored, and then calls Options.Crawled for
// their accounts. IDs that do not belong to a stored video are ignored.
func (i *Intake) reportAccounts(ctx context.Context, ids map[string]bool) {
	ctx, cancel := context.WithTimeout(ctx, crawlTimeout)
	defer cancel()
	accounts := map[string]bool{}
	for id := range ids {
		if err := i.awaitWritten(ctx, id); err != nil {
			return
		}
		if v, err := i.o.Shelf.VideoElsewhere(ctx, id); err == nil {
			accounts[v.Channel.Account.URL] = true
		}
	}
	for id := range accounts {
		account, err := i.o.World.Get(ctx, id, allowCached)
		if err == nil {
			err = i.o.Crawled(ctx, account)
		}
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			i.o.Log.Debug("failed to backfill remote account", "account", id, "error", err)
		}
	}
}

// awaitWritten waits until a video has left the write buffer. It fails only if ctx ends.
func (i *Intake) awaitWritten(ctx context.Context, id string) error {
	for {
		if _, queued := i.buffer.latest(id); !queued {
			return nil
		}
		if err := retry.Sleep(ctx, writeInterval/4); err != nil {
			return err
		}
	}
}

const (
	// Followed actors are crawled after initialCrawlDelay, and then every crawlInterval.
	initialCrawlDelay = 2 * time.Minute
	crawlInterval     = 24 * time.Hour
)

// scheduleCrawls periodically queues all followed actors for crawling, to pick up missed
// activities.
func (i *Intake) scheduleCrawls(ctx context.Context) {
	if i.o.Rounds == nil {
		return
	}
	for wait := initialCrawlDelay; retry.Sleep(ctx, wait) == nil; wait = crawlInterval {
		ids, err := i.o.Rounds(ctx) // the followed actors
		if err != nil {
			i.o.Log.Warn("failed to list followed actors", "error", err)
		}
		for _, id := range ids {
			actor, err := i.o.World.Get(ctx, id, allowCached)
			if err == nil {
				err = i.Followed(ctx, actor) // queue a crawl
			}
			if err != nil && ctx.Err() == nil {
				i.o.Log.Debug("failed to crawl followed instance", "actor", id, "error", err)
			}
		}
	}
}

// importOutbox imports the videos in an actor's outbox, page by page, and returns their number. It
// records the IDs of the pages and videos in the seen set.
func (i *Intake) importOutbox(ctx context.Context, actor *activitypub.Actor, seen map[string]bool) (videoCount int, err error) {
	ctx, cancel := context.WithTimeout(ctx, crawlTimeout)
	defer cancel()
	host := activitypub.HostOf(actor.ID)
	isAllowed, err := i.admits(ctx, host)
	if err != nil {
		return 0, err
	}
	if !isAllowed {
		return 0, nil
	}
	failures := 0
	nextPage := actor.Outbox
	for range maxPages {
		if nextPage == "" || seen[nextPage] || !activitypub.SameHost(actor.ID, nextPage) {
			return videoCount, nil
		}
		// Check before each page, because the actor may be unfollowed during the crawl.
		ok, err := i.o.Follows.Follows(ctx, host, actor.ID)
		if err != nil {
			return videoCount, err
		}
		if !ok {
			return videoCount, nil
		}
		seen[nextPage] = true
		page, err := i.fetchOutboxPage(ctx, nextPage)
		if err != nil {
			return videoCount, err
		}
		nextPage = pageAfter(page)
		for _, item := range page.Items {
			id := videoIDOf(item)
			if seen[id] || activitypub.HostOf(id) != host {
				continue
			}
			seen[id] = true
			if videoCount >= maxVideos {
				return videoCount, nil
			}
			if i.crawlMaySkip(ctx, id) {
				videoCount++
				continue
			}
			const keepUnfollowed = false // do not keep a video whose owner is not followed
			err := i.importVideo(ctx, id, keepUnfollowed)
			if err == nil {
				videoCount, failures = videoCount+1, 0
				continue
			}
			if ctx.Err() != nil {
				return videoCount, err
			}
			failures++
			if failures == maxFailures {
				return videoCount, err
			}
		}
	}
	return videoCount, nil
}

// fetchOutboxPage fetches an outbox or one of its pages.
func (i *Intake) fetchOutboxPage(ctx context.Context, url string) (*activitypub.Collection, error) {
	o, err := i.o.World.Object(ctx, url)
	if err != nil {
		return nil, fmt.Errorf("fetch collection page: %w", err)
	}
	page, ok := o.(*activitypub.Collection)
	if !ok {
		return nil, fmt.Errorf("%w: got type %.40s, expected a collection", ErrRefused, o.ObjectType())
	}
	return page, nil
}

// pageAfter returns the URL of the page to fetch next, or "" after the last page.
func pageAfter(page *activitypub.Collection) string {
	// An outbox without items only links to its first page.
	if len(page.Items) == 0 && page.Next == "" {
		return page.First
	}
	return page.Next
}

// crawlMaySkip reports whether a video is already stored and need not be fetched, because it is
// refreshed whenever someone views it. There are two exceptions. A live stream is fetched again
// because it may have ended. A video that was stored only because a user looked it up
// (Remote.Found) is fetched again to clear that flag, now that its owner is followed.
func (i *Intake) crawlMaySkip(ctx context.Context, id string) bool {
	v, err := i.o.Shelf.VideoElsewhere(ctx, id)
	return err == nil && !v.IsLive && !v.Remote.Found
}

// videoIDOf returns the ID of the object that an outbox item announces or creates. It returns "" if
// that object is known not to be a video.
func videoIDOf(item activitypub.Item) string {
	a, ok := item.Object.(*activitypub.Activity)
	if !ok {
		return ""
	}
	switch a.Type {
	case activitypub.TypeAnnounce:
		return a.Object.ID()
	case activitypub.TypeCreate:
		// If the activity only links to its object, the type is unknown.
		if embedded := a.Object.Object; embedded == nil || embedded.ObjectType() == activitypub.TypeVideo {
			return a.Object.ID()
		}
	}
	return ""
}
