// Package selections imports remote playlists ("selection" is an older name for a playlist). It
// fetches a playlist only if its account has videos in the catalog, and keeps only the entries
// whose videos are in the catalog too.
//
// Run fetches one playlist at a time, some time after its activity arrives, because the origin
// sends an activity for every video that is added. Syncer.Find, which looks up a playlist at a
// user's request, also imports its videos. A playlist is accepted only from the host in its ID.
package selections

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
	"shoal/internal/network/fetch"
)

const (
	// fetchDelay is the delay between a playlist's activity and its fetch. refetchInterval is the
	// minimum interval between fetches of one playlist.
	fetchDelay, refetchInterval = 10 * time.Second, 5 * time.Minute
	// maxWaiting limits the length of the fetch queue, and maxWaitingPerHost limits the entries per
	// host. A playlist that does not fit is dropped until its next activity.
	maxWaiting, maxWaitingPerHost = 500, 50
	// Limits per playlist. PeerTube lists ten elements per page, and each takes a request.
	maxPages, maxVideos = 20, 200
	// fetchTimeout is the timeout for fetching one playlist.
	fetchTimeout = 2 * time.Minute
)

var errDeleted = fmt.Errorf("%w: the playlist was deleted or hidden during the import", activitypub.ErrRefused)

// Fetcher retrieves objects from remote instances. actors.Actors implements it.
type Fetcher interface {
	Object(ctx context.Context, id string) (activitypub.Object, error)
}

// Videos looks up stored videos. catalog.Catalog implements it.
type Videos interface {
	Video(ctx context.Context, ref string) (catalog.Video, error)
	// VideoElsewhere returns the stored remote video with the given URL.
	VideoElsewhere(ctx context.Context, url string) (catalog.Video, error)
	// VideoOfElsewhere returns one stored video of a remote account or channel.
	VideoOfElsewhere(ctx context.Context, actor string) (catalog.Video, error)
}

// PlaylistStore is the store for remote playlists. playlists.Playlists implements it.
type PlaylistStore interface {
	// PutElsewhere creates or replaces a remote playlist.
	PutElsewhere(ctx context.Context, list playlists.Playlist, videos []playlists.Element) error
	// DropElsewhere deletes the remote playlist with the given URL.
	DropElsewhere(ctx context.Context, url string) error
}

// Options configures a Syncer.
type Options struct {
	At     activitypub.Addresses // this instance's URLs
	Rules  activitypub.Rules     // validates fetched objects
	World  Fetcher               // fetches remote objects
	Videos Videos
	Shelf  PlaylistStore // stores remote playlists
	Log    *slog.Logger

	// Only Find and Backfill use the following fields. Stored returns a stored playlist, and Admits
	// reports whether content from a host and from the given accounts is allowed.
	Importer Importer
	Stored   func(ctx context.Context, uuid string) (playlists.Playlist, error)
	Admits   func(ctx context.Context, host string, accounts ...string) (bool, error)
}

// Syncer imports remote playlists. It is safe for concurrent use. Queued playlists are fetched
// only while Run is running.
type Syncer struct {
	o       Options
	limiter *rate.Limiter

	mu        sync.Mutex
	waiting   map[string]*fetchTask // by playlist ID
	nextFetch map[string]time.Time  // by playlist ID: the earliest time to fetch it again
	importing map[*fetchTask]bool   // imports in progress; true if the playlist was since deleted
	queued    chan struct{}         // signaled when a playlist is queued
}

// fetchTask is a playlist to fetch. The account field is the ActivityPub ID of the playlist's
// owner.
type fetchTask struct {
	account  string
	playlist *activitypub.Playlist
	due      time.Time

	limit        int  // how many elements to fetch
	importVideos bool // fetch the videos that are not stored yet
}

// New returns a Syncer.
func New(o Options) *Syncer {
	return &Syncer{
		o:         o,
		limiter:   rate.NewLimiter(requestsPerSecond, requestBurst),
		waiting:   map[string]*fetchTask{},
		nextFetch: map[string]time.Time{},
		importing: map[*fetchTask]bool{},
		queued:    make(chan struct{}, 1),
	}
}

// Told handles an incoming Create or Update of a playlist by queuing the playlist for fetching. The
// actor argument is the account that sent the activity. The caller must have validated the playlist
// with Rules.
func (s *Syncer) Told(ctx context.Context, actor string, p *activitypub.Playlist) error {
	if !activitypub.SameHost(actor, p.ID) {
		return nil
	}
	if !p.IsPublic() {
		return s.Gone(ctx, actor, p.ID) // no longer public, so remove it
	}
	// The account must have a stored video.
	if _, err := s.o.Videos.VideoOfElsewhere(ctx, actor); err != nil {
		return catalog.IgnoreNotFound(err)
	}
	s.enqueue(&fetchTask{account: actor, playlist: p, limit: maxVideos}, fetchDelay)
	return nil
}

// enqueue schedules a playlist for Run, unless the queue is full.
func (s *Syncer) enqueue(t *fetchTask, delay time.Duration) {
	playlist := t.playlist
	s.mu.Lock()
	defer s.mu.Unlock()
	now, host, queuedForHost := time.Now(), activitypub.HostOf(playlist.ID), 0
	for id := range s.waiting {
		if activitypub.HostOf(id) == host {
			queuedForHost++
		}
	}
	if s.waiting[playlist.ID] == nil && (len(s.waiting) >= maxWaiting || queuedForHost >= maxWaitingPerHost) {
		return
	}
	t.due = now.Add(delay)
	if earliest := s.nextFetch[playlist.ID]; earliest.After(t.due) {
		t.due = earliest
	}
	s.waiting[playlist.ID] = t
	select {
	case s.queued <- struct{}{}:
	default:
	}
}

// Gone removes a playlist that its host has deleted. It does nothing if id identifies another kind
// of object.
func (s *Syncer) Gone(ctx context.Context, actor, id string) error {
	if !activitypub.SameHost(actor, id) {
		return nil
	}
	s.mu.Lock()
	delete(s.waiting, id)
	for t := range s.importing {
		if t.playlist.ID == id {
			s.importing[t] = true // tells the running import that the playlist was deleted
		}
	}
	s.mu.Unlock()
	return s.o.Shelf.DropElsewhere(ctx, id)
}

// Run fetches queued playlists until ctx ends.
func (s *Syncer) Run(ctx context.Context) error {
	for {
		next, wait := s.next(time.Now())
		if next != nil {
			if err := s.importPlaylist(ctx, next); err != nil && ctx.Err() == nil {
				s.o.Log.Debug("failed to fetch remote playlist", "playlist", next.playlist.ID, "error", err)
			}
			continue
		}
		timer := time.NewTimer(wait)
		select {
		case <-ctx.Done():
		case <-s.queued:
		case <-timer.C:
		}
		timer.Stop()
		if ctx.Err() != nil {
			return nil
		}
	}
}

// next dequeues the playlist that is due. If there is none, it returns how long to wait.
func (s *Syncer) next(now time.Time) (first *fetchTask, wait time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, until := range s.nextFetch {
		if !until.After(now) {
			delete(s.nextFetch, id)
		}
	}
	for _, t := range s.waiting {
		if first == nil || t.due.Before(first.due) {
			first = t
		}
	}
	if first == nil {
		return nil, time.Hour // any long wait will do, because enqueue wakes Run
	}
	if remaining := first.due.Sub(now); remaining > 0 {
		return nil, remaining
	}
	delete(s.waiting, first.playlist.ID)
	s.nextFetch[first.playlist.ID] = now.Add(refetchInterval)
	return first, 0
}

// importPlaylist fetches a playlist's elements and stores the playlist.
func (s *Syncer) importPlaylist(ctx context.Context, t *fetchTask) error {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	s.mu.Lock()
	s.importing[t] = false // Gone sets this to true if the playlist is deleted meanwhile
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.importing, t)
	}()
	remote := t.playlist
	// The catalog stores remote accounts and channels only with their videos, so look them up
	// through a video.
	accountVideo, err := s.o.Videos.VideoOfElsewhere(ctx, t.account)
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	if accountVideo.Channel.Account.URL != t.account { // the ID names a channel, not an account
		return nil
	}
	list := playlists.Playlist{
		URL:         remote.ID,
		UUID:        remote.UUID,
		Account:     accountVideo.Channel.Account.ID,
		Name:        remote.Name,
		Description: remote.Content,
		Created:     remote.Published.Time,
		Updated:     remote.Updated.Time,
	}
	// Find the playlist's channel, which must belong to the same account. The sender chooses the
	// list of attributions, so only the first few are looked up.
	const maxAttributions = 3
	for _, a := range remote.AttributedTo[:min(len(remote.AttributedTo), maxAttributions)] {
		channelVideo, err := s.o.Videos.VideoOfElsewhere(ctx, a.ID)
		if err == nil && channelVideo.Channel.URL == a.ID && channelVideo.Channel.Account.URL == t.account {
			list.Channel = channelVideo.Channel.ID
		}
	}
	videos, err := s.fetchElements(ctx, t)
	if err != nil {
		return err
	}
	s.mu.Lock()
	_, requeued := s.waiting[remote.ID] // a newer version was queued meanwhile
	s.mu.Unlock()
	// Skip the write, because the newer version will be stored. A user's lookup (importVideos) is
	// stored anyway, because the user is waiting for it.
	if requeued && !t.importVideos {
		return nil
	}
	if s.wasDeleted(t) {
		return errDeleted
	}
	err = s.o.Shelf.PutElsewhere(ctx, list, videos)
	if s.wasDeleted(t) { // Gone may have dropped the playlist before the write committed
		return errors.Join(errDeleted, s.o.Shelf.DropElsewhere(ctx, remote.ID))
	}
	return err
}

func (s *Syncer) wasDeleted(t *fetchTask) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.importing[t]
}

// fetchElements fetches a playlist's elements and returns those whose video is stored.
func (s *Syncer) fetchElements(ctx context.Context, t *fetchTask) (all []playlists.Element, err error) {
	ids, err := s.fetchItemIDs(ctx, t.playlist.ID, t.playlist.First, t.limit)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		e, err := s.fetchElement(ctx, id, t)
		if err != nil {
			return nil, err
		}
		if e != nil {
			all = append(all, *e)
		}
	}
	return all, nil
}

// fetchElement fetches a playlist entry. It returns nil if the entry is invalid or its video is not
// stored.
func (s *Syncer) fetchElement(ctx context.Context, id string, t *fetchTask) (*playlists.Element, error) {
	if !activitypub.SameHost(id, t.playlist.ID) {
		return nil, nil
	}
	o, err := s.fetchObject(ctx, id)
	if fetch.IsGone(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("fetch playlist element: %w", err)
	}
	e, ok := o.(*activitypub.Element)
	if !ok || s.o.Rules.Element(e) != nil { // not an element, or an invalid one
		return nil, nil
	}
	v, err := s.findVideo(ctx, e.URL)
	// For a user's lookup, import a video that is not stored yet, and then look for it again.
	if errors.Is(err, catalog.ErrNotFound) && t.importVideos && s.importVideo(ctx, e.URL) {
		v, err = s.findVideo(ctx, e.URL)
	}
	if err != nil {
		return nil, catalog.IgnoreNotFound(err)
	}
	return &playlists.Element{Video: v.ID, Start: wholeSeconds(e.Start), Stop: wholeSeconds(e.Stop)}, nil
}

// findVideo returns the public local video or stored remote video with the given ActivityPub ID.
func (s *Syncer) findVideo(ctx context.Context, id string) (catalog.Video, error) {
	// Place parses a URL of this instance into a resource's kind, its name and the path below it.
	p, isLocal := s.o.At.Place(id)
	if !isLocal {
		return s.o.Videos.VideoElsewhere(ctx, id)
	}
	if p.Kind != activitypub.VideoPlace || len(p.Below) > 0 {
		return catalog.Video{}, catalog.ErrNotFound
	}
	v, err := s.o.Videos.Video(ctx, p.Name)
	if err == nil && !v.Privacy.IsFederated() {
		err = catalog.ErrNotFound
	}
	return v, err
}

// maxDurationSeconds is an upper bound on any video's duration, in seconds.
const maxDurationSeconds = 1e8

// wholeSeconds truncates an optional offset to whole seconds. It returns nil if the offset is
// missing or out of range.
func wholeSeconds(f *float64) *int64 {
	if f == nil || !(*f >= 0 && *f < maxDurationSeconds) { // this form also rejects NaN
		return nil
	}
	n := int64(*f)
	return &n
}
