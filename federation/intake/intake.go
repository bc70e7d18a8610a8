package intake

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
	"shoal/internal/network/fetch"
)

// ErrRefused means that a remote video is invalid or not allowed, and was not imported.
var ErrRefused = fmt.Errorf("video not imported: %w", activitypub.ErrRefused)

// Fetcher is the ActivityPub client that fetches objects from remote instances. actors.Actors
// implements it.
type Fetcher interface {
	// Object fetches an object from the host of its ID.
	Object(ctx context.Context, id string) (activitypub.Object, error)
	// Get returns an actor, from the cache if possible.
	Get(ctx context.Context, id string, refresh bool) (*activitypub.Actor, error)
}

// allowCached is the refresh argument of Fetcher.Get that accepts an actor from the cache.
const allowCached = false

// VideoStore is the store of remote videos. catalog.Catalog implements it. In method names,
// Elsewhere means remote.
type VideoStore interface {
	// PutElsewhere creates or updates remote videos, and lists the videos that it skipped.
	PutElsewhere(ctx context.Context, videos []catalog.Video) (skipped []string, err error)
	// DropElsewhere deletes remote videos by ActivityPub ID.
	DropElsewhere(ctx context.Context, urls ...string) (int, error)
	// The Forget methods delete all videos of a host or an actor. The except argument lists
	// accounts and channels whose videos are kept.
	ForgetElsewhere(ctx context.Context, host string, except ...string) (int, error)
	ForgetActorElsewhere(ctx context.Context, url string, except ...string) (int, error)
	// VideoElsewhere returns the remote video with the given ActivityPub ID.
	VideoElsewhere(ctx context.Context, url string) (catalog.Video, error)
	// VideoOfElsewhere returns an arbitrary video of a remote account or channel.
	VideoOfElsewhere(ctx context.Context, actor string) (catalog.Video, error)
}

// Follows reports which remote actors this instance follows.
type Follows interface {
	// Follows reports whether this instance follows the host's instance actor or one of the given
	// actors. Pending follows count. It is called for every video, so it must be cheap.
	Follows(ctx context.Context, host string, actors ...string) (bool, error)
	// Actors returns the IDs of the followed actors on a host, and whether they include its
	// instance actor.
	Actors(ctx context.Context, host string) (ids []string, all bool, err error)
}

// Options configures an Intake.
type Options struct {
	World   Fetcher    // fetches remote objects
	Shelf   VideoStore // stores remote videos
	Follows Follows
	// Comments, if not nil, keeps unfollowed videos on which a local user has commented.
	Comments *comments.Store
	// Rounds returns the IDs of the followed actors to crawl daily, to recover activities missed
	// during downtime. It returns an empty list unless this node is the leader. It may be nil.
	Rounds func(ctx context.Context) ([]string, error)
	// Finger resolves a handle to an actor. If it is nil, channels cannot be looked up by handle.
	Finger func(ctx context.Context, handle string) (*activitypub.Actor, error)
	Rules  activitypub.Rules // Rules.Local also accepts media over plain HTTP
	// Admits, if not nil, reports whether content from a host and the given accounts ("name@host")
	// is allowed.
	Admits func(ctx context.Context, host string, accounts ...string) (bool, error)
	// Crawled is called after a crawl, once for each account that owns a crawled video. It may be
	// nil.
	Crawled func(ctx context.Context, account *activitypub.Actor) error
	Now     func() time.Time
	Log     *slog.Logger
}

// Intake imports remote videos. It is safe for concurrent use. Buffered changes are written only
// while Run is running.
type Intake struct {
	o            Options
	buffer       *writeBuffer
	crawls       *crawlQueue
	refreshQueue chan string // IDs of videos to refresh
	lookupSlots  chan struct{}

	mu          sync.Mutex
	lastRefresh map[string]time.Time // time of the last refresh request, by video ID
}

// refreshQueueSize is the capacity of the refresh queue. Requests are dropped while the queue is
// full. A later view of the video repeats the request.
const refreshQueueSize = 100

// New returns an Intake.
func New(o Options) *Intake {
	return &Intake{
		o:            o,
		buffer:       newWriteBuffer(),
		crawls:       newCrawlQueue(),
		refreshQueue: make(chan string, refreshQueueSize),
		lastRefresh:  map[string]time.Time{},
		lookupSlots:  make(chan struct{}, maxLookups),
	}
}

// Run writes, crawls and refreshes remote videos until ctx ends.
func (i *Intake) Run(ctx context.Context) error {
	var tasks sync.WaitGroup
	tasks.Go(func() { i.runWriter(ctx) })
	for range crawlerCount {
		tasks.Go(func() { i.runCrawler(ctx) })
	}
	tasks.Go(func() { i.runRefresher(ctx) })
	tasks.Go(func() { i.scheduleCrawls(ctx) })
	tasks.Wait()
	return nil
}

// Announced imports a video that a followed instance or channel has shared. Shares of videos on
// other hosts are ignored.
func (i *Intake) Announced(ctx context.Context, actor *activitypub.Actor, video string) error {
	if !activitypub.SameHost(actor.ID, video) {
		return nil
	}
	ok, err := i.o.Follows.Follows(ctx, activitypub.HostOf(actor.ID), actor.ID)
	if err != nil {
		return err
	}
	if !ok {
		return nil
	}
	const keepUnfollowed = false
	return i.importVideo(ctx, video, keepUnfollowed)
}

// admits reports whether content from a host and the given accounts is allowed.
func (i *Intake) admits(ctx context.Context, host string, accounts ...string) (bool, error) {
	if i.o.Admits == nil {
		return true, nil
	}
	return i.o.Admits(ctx, host, accounts...)
}

// importVideo fetches a video and adds it to the write buffer. If the origin has deleted the video,
// importVideo buffers a deletion instead. See acceptVideo for keepUnfollowed.
func (i *Intake) importVideo(ctx context.Context, id string, keepUnfollowed bool) error {
	ok, err := i.admits(ctx, activitypub.HostOf(id))
	if err != nil {
		return err
	}
	if !ok {
		return nil
	}
	o, err := i.o.World.Object(ctx, id)
	if fetch.IsGone(err) {
		return i.buffer.drop(ctx, id)
	}
	if err != nil {
		return fmt.Errorf("fetch video %.200s: %w", id, err)
	}
	switch o := o.(type) {
	case *activitypub.Video:
		return i.acceptVideo(ctx, id, o, keepUnfollowed)
	case *activitypub.Tombstone:
		return i.buffer.drop(ctx, id)
	}
	return fmt.Errorf("%w: %.200s has type %.40s, expected a video", ErrRefused, id, o.ObjectType())
}

// acceptVideo validates a video received from sourceURL and adds it to the write buffer. It buffers
// a deletion instead if the video is not public or is blocked. It also buffers a deletion if the
// video's owner is not followed, unless keepUnfollowed is set or a local user has commented.
func (i *Intake) acceptVideo(ctx context.Context, sourceURL string, object *activitypub.Video, keepUnfollowed bool) error {
	if err := i.o.Rules.Video(object, sourceURL); err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if !object.IsPublic() {
		return i.buffer.drop(ctx, object.ID)
	}
	channel, account, err := i.owners(ctx, object)
	if err != nil {
		return err
	}
	followed, err := i.o.Follows.Follows(ctx, activitypub.HostOf(object.ID), channel.ID, account.ID)
	if err != nil {
		return err
	}
	isWanted := followed
	if !isWanted {
		if isWanted, err = i.hasLocalComment(ctx, object.ID); err != nil {
			return err
		}
	}
	if !isWanted && !keepUnfollowed {
		return i.buffer.drop(ctx, object.ID)
	}
	v, err := i.toCatalogVideo(object, channel, account)
	if err != nil {
		return err
	}
	v.Remote.Found = !isWanted // Found marks a video that is kept only because a user looked it up
	if ok, err := i.admits(ctx, v.Remote.Host, v.Channel.Account.Name, v.Channel.Name); err != nil {
		return err
	} else if !ok {
		return i.buffer.drop(ctx, object.ID)
	}
	return i.buffer.put(ctx, v)
}

// Updated applies a video update sent by its host. An unknown video is imported if its owner is
// followed. A video that a user has looked up is kept even without a follow.
func (i *Intake) Updated(ctx context.Context, signer string, v *activitypub.Video) error {
	if !activitypub.SameHost(signer, v.ID) {
		return fmt.Errorf("%w: %.200s is not on the same host as %.200s", ErrRefused, v.ID, signer)
	}
	existing, err := i.knownVideo(ctx, v.ID)
	if err != nil {
		return err
	}
	if existing == nil {
		ok, err := i.followsSignerOrOwner(ctx, signer, v)
		if err != nil {
			return err
		}
		if !ok {
			return nil
		}
	}
	wasLookedUp := existing != nil && existing.Remote.Found
	return i.acceptVideo(ctx, signer, v, wasLookedUp)
}

// followsSignerOrOwner reports whether the signer or one of the video's owners is followed. The sender
// chooses the list of owners, so only the first few are looked up.
func (i *Intake) followsSignerOrOwner(ctx context.Context, signer string, v *activitypub.Video) (bool, error) {
	const maxActors = 8
	actors := []string{signer}
	for _, a := range v.Owners() {
		if activitypub.SameHost(signer, a.ID) && len(actors) < maxActors {
			actors = append(actors, a.ID)
		}
	}
	return i.o.Follows.Follows(ctx, activitypub.HostOf(signer), actors...)
}

// knownVideo returns a buffered or stored video, or nil if there is none.
func (i *Intake) knownVideo(ctx context.Context, id string) (*catalog.Video, error) {
	if v, isPending := i.buffer.latest(id); isPending {
		return v, nil
	}
	v, err := i.o.Shelf.VideoElsewhere(ctx, id)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, nil
	}
	return &v, err
}

// Renamed updates the profile of a remote account or channel that has stored videos.
func (i *Intake) Renamed(ctx context.Context, actor *activitypub.Actor) error {
	v, err := i.o.Shelf.VideoOfElsewhere(ctx, actor.ID)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	// Profiles are stored along with a video, so one of the actor's videos is written again. Use
	// its buffered version if there is one, so that a pending change is not overwritten.
	if buffered, isPending := i.buffer.latest(v.Remote.URL); isPending {
		if buffered == nil {
			return nil // the video is being deleted; a later import updates the profile
		}
		v = *buffered
	}
	switch account := v.Channel.Account; actor.ID {
	case account.URL:
		v.Channel.Account = accountOf(actor, v.Remote.Host)
	case v.Channel.URL:
		v.Channel = channelOf(actor, v.Remote.Host)
		v.Channel.Account = account
	default:
		return nil // the video has just changed owners
	}
	return i.buffer.put(ctx, v)
}

// Deleted handles a Delete activity. If the signer is the video's account, it removes the video. If
// an actor deleted itself, it removes all of that actor's videos. A Delete from another actor on
// the host only triggers a refresh, because PeerTube transfers videos between owners without
// notice.
func (i *Intake) Deleted(ctx context.Context, signer, id string) error {
	if !activitypub.SameHost(signer, id) {
		return fmt.Errorf("%w: %.200s is not on the same host as %.200s", ErrRefused, id, signer)
	}
	if signer == id {
		_, err := i.o.Shelf.ForgetActorElsewhere(ctx, id)
		return err
	}
	v, err := i.knownVideo(ctx, id)
	if err != nil {
		return err
	}
	if v == nil {
		return nil
	}
	if v.Channel.Account.URL == signer {
		return i.buffer.drop(ctx, id)
	}
	i.queueRefresh(id, refreshInterval)
	return nil
}

// Followed queues a crawl of a newly followed instance or channel and returns immediately. Repeated
// crawls import new videos and are rate-limited (see crawlQueue).
func (i *Intake) Followed(_ context.Context, actor *activitypub.Actor) error {
	if actor.Outbox == "" || !activitypub.SameHost(actor.ID, actor.Outbox) {
		return nil
	}
	return i.crawls.add(actor)
}

// Forgotten removes the videos of a host that was unfollowed or blocked. Unless the host is
// blocked, the videos of its followed channels and accounts are kept, as are those with local comments.
func (i *Intake) Forgotten(ctx context.Context, host string) error {
	keep, keepAll, err := i.actorsToKeep(ctx, host)
	if err != nil {
		return err
	}
	if keepAll {
		return nil
	}
	if err := i.buffer.discard(ctx, func(id string, v *catalog.Video) bool {
		return strings.EqualFold(activitypub.HostOf(id), host) && !belongsTo(v, keep...)
	}); err != nil {
		return err
	}
	const allActors = ""
	done, err := i.dropUncommented(ctx, host, allActors, keep)
	if err != nil {
		return err
	}
	if done {
		return nil // dropUncommented has removed the videos and kept those with local comments
	}
	// No local comments need protecting, so dropUncommented has done nothing.
	_, err = i.o.Shelf.ForgetElsewhere(ctx, host, keep...)
	return err
}

// ForgottenActor removes the videos of an unfollowed account or channel, except for the videos that
// another follow still covers or that have local comments.
func (i *Intake) ForgottenActor(ctx context.Context, id string) error {
	keep, keepAll, err := i.actorsToKeep(ctx, activitypub.HostOf(id))
	if err != nil {
		return err
	}
	if keepAll || slices.Contains(keep, id) {
		return nil
	}
	isForgotten := func(_ string, v *catalog.Video) bool { return belongsTo(v, id) && !belongsTo(v, keep...) }
	if err := i.buffer.discard(ctx, isForgotten); err != nil {
		return err
	}
	done, err := i.dropUncommented(ctx, activitypub.HostOf(id), id, keep)
	if err != nil {
		return err
	}
	if done {
		return nil // dropUncommented has removed the videos and kept those with local comments
	}
	// No local comments need protecting, so dropUncommented has done nothing.
	_, err = i.o.Shelf.ForgetActorElsewhere(ctx, id, keep...)
	return err
}

// actorsToKeep returns the actors on a host whose videos must be kept. keepAll is true if all of
// the host's videos must be kept.
func (i *Intake) actorsToKeep(ctx context.Context, host string) (actors []string, keepAll bool, err error) {
	ok, err := i.admits(ctx, host)
	if err != nil {
		return nil, false, err
	}
	if !ok {
		return nil, false, nil // the host is not allowed, so keep nothing
	}
	return i.o.Follows.Actors(ctx, host)
}

// belongsTo reports whether v belongs to one of the given account or channel IDs. It returns false
// if v is nil, which represents a pending deletion.
func belongsTo(v *catalog.Video, actors ...string) bool {
	return v != nil && (slices.Contains(actors, v.Channel.URL) || slices.Contains(actors, v.Channel.Account.URL))
}

// Look queues a background refresh of a video if it is remote and stale. It must be called whenever
// a video is viewed.
func (i *Intake) Look(v *catalog.Video) {
	if v.Remote == nil {
		return
	}
	maxAge, minInterval := staleAfter, refreshInterval
	if v.IsLive {
		maxAge, minInterval = liveStaleAfter, liveStaleAfter
	}
	if i.o.Now().Sub(v.Remote.Fetched) >= maxAge {
		i.queueRefresh(v.Remote.URL, minInterval)
	}
}

// queueRefresh queues a refresh of a video unless one was requested within minInterval.
func (i *Intake) queueRefresh(url string, minInterval time.Duration) {
	if !i.allowRefresh(url, i.o.Now(), minInterval) {
		return
	}
	select {
	case i.refreshQueue <- url:
	default:
	}
}

const (
	// staleAfter is the age at which a video is refreshed, as in PeerTube
	// (ACTIVITY_PUB.VIDEO_REFRESH_INTERVAL).
	staleAfter = 2 * 24 * time.Hour
	// liveStaleAfter replaces staleAfter for a live stream. It is short because the end of the
	// stream may have been missed.
	liveStaleAfter = 10 * time.Minute
	// refreshInterval is the minimum interval between attempts to refresh a video.
	refreshInterval = time.Hour
	// maxRefreshEntries limits the size of Intake.lastRefresh.
	maxRefreshEntries = 4096
)

// allowRefresh reports whether a video may be refreshed now, and if so records the attempt.
func (i *Intake) allowRefresh(url string, now time.Time, minInterval time.Duration) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if at, ok := i.lastRefresh[url]; ok && now.Sub(at) < minInterval {
		return false
	}
	if len(i.lastRefresh) >= maxRefreshEntries {
		clear(i.lastRefresh)
	}
	i.lastRefresh[url] = now
	return true
}

// runRefresher refetches queued videos until ctx ends.
func (i *Intake) runRefresher(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case id := <-i.refreshQueue:
			// Keep the video even if its owner is not followed, because a user may have looked it
			// up.
			const keepUnfollowed = true
			if err := i.importVideo(ctx, id, keepUnfollowed); err != nil && ctx.Err() == nil {
				i.o.Log.Debug("failed to refresh remote video", "video", id, "error", err)
			}
		}
	}
}
