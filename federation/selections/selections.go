// Package selections owns how playlists of other instances come here: what an account that has videos here tells of its own is fetched,
// and kept with those of its videos that are here, too.
//
// Run is a goroutine, the caller's: it fetches one playlist after another, each a while after it was told of, since whoever fills one tells
// of every video. It fetches videos only for Find, never takes what one host says about another, and keeps nothing of who has nothing here.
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
	// settles is how long it is until a playlist that was told of is fetched, and rests until it is fetched once more.
	settles, rests = 10 * time.Second, 5 * time.Minute
	// mostWaiting is how many wait to be fetched, and ofHost how many of one host. Others are left out until they are told of again.
	mostWaiting, ofHost = 500, 50
	// What is taken of one. PeerTube has ten on a page, and each has to be asked for.
	mostPages, mostVideos = 20, 200
	// patience is how long one may take.
	patience = 2 * time.Minute
)

var errDeleted = fmt.Errorf("%w: the playlist was deleted or hidden during the import", activitypub.ErrRefused)

// World is where other instances' objects are had from. actors.Actors is one.
type World interface {
	Object(ctx context.Context, id string) (activitypub.Object, error)
}

// Videos knows which videos are here. catalog.Catalog does.
type Videos interface {
	Video(ctx context.Context, ref string) (catalog.Video, error)
	VideoElsewhere(ctx context.Context, url string) (catalog.Video, error)
	VideoOfElsewhere(ctx context.Context, actor string) (catalog.Video, error)
}

// Shelf keeps playlists. playlists.Playlists does.
type Shelf interface {
	PutElsewhere(ctx context.Context, list playlists.Playlist, videos []playlists.Element) error
	DropElsewhere(ctx context.Context, url string) error
}

// Options are what a Selections needs.
type Options struct {
	At     activitypub.Addresses // this instance's
	Rules  activitypub.Rules
	World  World
	Videos Videos
	Shelf  Shelf
	Log    *slog.Logger

	// Find and Backfill also need the following.
	Importer Importer
	Stored   func(ctx context.Context, uuid string) (playlists.Playlist, error)
	Admits   func(ctx context.Context, host string, accounts ...string) (bool, error)
}

// Selections takes other instances' playlists in. Safe for concurrent use; Run must run for any to be had.
type Selections struct {
	o        Options
	requests *rate.Limiter

	mu      sync.Mutex
	waiting map[string]*told     // by id
	fetched map[string]time.Time // until when one rests
	deleted map[*told]bool       // imports in progress; true once Gone is called for the playlist
	news    chan struct{}        // has one when something waits
}

// told is a playlist as its account has told of it.
type told struct {
	by   string
	list *activitypub.Playlist
	due  time.Time

	limit        int  // how many elements to fetch
	importVideos bool // fetch the videos that are not stored yet
}

// New makes a Selections.
func New(o Options) *Selections {
	return &Selections{
		o: o, requests: rate.NewLimiter(requestsPerSecond, requestBurst),
		waiting: map[string]*told{}, fetched: map[string]time.Time{}, deleted: map[*told]bool{}, news: make(chan struct{}, 1),
	}
}

// Told takes a playlist that an account tells of. The Rules have judged it.
func (s *Selections) Told(ctx context.Context, by string, p *activitypub.Playlist) error {
	if !activitypub.SameHost(by, p.ID) {
		return nil
	}
	if !p.IsPublic() {
		return s.Gone(ctx, by, p.ID)
	}
	if _, err := s.o.Videos.VideoOfElsewhere(ctx, by); err != nil {
		return unlessMissing(err)
	}
	s.enqueue(&told{by: by, list: p, limit: mostVideos}, settles)
	return nil
}

// enqueue schedules a playlist for Run, unless the queue is full.
func (s *Selections) enqueue(t *told, delay time.Duration) {
	p := t.list
	s.mu.Lock()
	defer s.mu.Unlock()
	now, host, same := time.Now(), activitypub.HostOf(p.ID), 0
	for id := range s.waiting {
		if activitypub.HostOf(id) == host {
			same++
		}
	}
	if s.waiting[p.ID] == nil && (len(s.waiting) >= mostWaiting || same >= ofHost) {
		return
	}
	t.due = now.Add(delay)
	if rested := s.fetched[p.ID]; rested.After(t.due) {
		t.due = rested
	}
	s.waiting[p.ID] = t
	select {
	case s.news <- struct{}{}:
	default:
	}
}

// Gone forgets a playlist whose host says that it is no more. It may be something else that is gone.
func (s *Selections) Gone(ctx context.Context, by, id string) error {
	if !activitypub.SameHost(by, id) {
		return nil
	}
	s.mu.Lock()
	delete(s.waiting, id)
	for t := range s.deleted {
		if t.list.ID == id {
			s.deleted[t] = true
		}
	}
	s.mu.Unlock()
	return s.o.Shelf.DropElsewhere(ctx, id)
}

// Run fetches what was told of, until ctx ends.
func (s *Selections) Run(ctx context.Context) error {
	for {
		next, wait := s.next(time.Now())
		if next != nil {
			if err := s.take(ctx, next); err != nil && ctx.Err() == nil {
				s.o.Log.Debug("failed to fetch remote playlist", "playlist", next.list.ID, "error", err)
			}
			continue
		}
		late := time.NewTimer(wait)
		select {
		case <-ctx.Done():
		case <-s.news:
		case <-late.C:
		}
		late.Stop()
		if ctx.Err() != nil {
			return nil
		}
	}
}

// next gives the one that is due; if there is none, how long it is until there may be one.
func (s *Selections) next(now time.Time) (first *told, wait time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, until := range s.fetched {
		if !until.After(now) {
			delete(s.fetched, id)
		}
	}
	for _, t := range s.waiting {
		if first == nil || t.due.Before(first.due) {
			first = t
		}
	}
	if first == nil {
		return nil, time.Hour
	}
	if left := first.due.Sub(now); left > 0 {
		return nil, left
	}
	delete(s.waiting, first.list.ID)
	s.fetched[first.list.ID] = now.Add(rests)
	return first, 0
}

// take fetches what is in a playlist, and keeps it.
func (s *Selections) take(ctx context.Context, t *told) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	s.mu.Lock()
	s.deleted[t] = false
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.deleted, t)
	}()
	p := t.list
	of, err := s.o.Videos.VideoOfElsewhere(ctx, t.by)
	if err != nil || of.Channel.Account.URL != t.by {
		return unlessMissing(err)
	}
	list := playlists.Playlist{
		URL: p.ID, UUID: p.UUID, Account: of.Channel.Account.ID, Name: p.Name, Description: p.Content, Created: p.Published.Time, Updated: p.Updated.Time,
	}
	for _, a := range p.AttributedTo[:min(len(p.AttributedTo), 3)] {
		if in, err := s.o.Videos.VideoOfElsewhere(ctx, a.ID); err == nil && in.Channel.URL == a.ID && in.Channel.Account.URL == t.by {
			list.Channel = in.Channel.ID
		}
	}
	videos, err := s.videos(ctx, t)
	if err != nil {
		return err
	}
	s.mu.Lock()
	_, again := s.waiting[p.ID] // or it has gone, and come again
	s.mu.Unlock()
	if again && !t.importVideos {
		return nil
	}
	if s.wasDeleted(t) {
		return errDeleted
	}
	err = s.o.Shelf.PutElsewhere(ctx, list, videos)
	if s.wasDeleted(t) { // Gone may have dropped the playlist before the write committed
		return errors.Join(errDeleted, s.o.Shelf.DropElsewhere(ctx, p.ID))
	}
	return err
}

func (s *Selections) wasDeleted(t *told) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.deleted[t]
}

// videos asks for a playlist's elements, and gives those whose video is here.
func (s *Selections) videos(ctx context.Context, t *told) (all []playlists.Element, err error) {
	ids, err := s.items(ctx, t.list.ID, t.list.First, t.limit)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		e, err := s.element(ctx, id, t)
		if err != nil {
			return nil, err
		}
		if e != nil {
			all = append(all, *e)
		}
	}
	return all, nil
}

// element asks for a video's place in a playlist; nil if the video is not here.
func (s *Selections) element(ctx context.Context, id string, t *told) (*playlists.Element, error) {
	if !activitypub.SameHost(id, t.list.ID) {
		return nil, nil
	}
	o, err := s.object(ctx, id)
	if fetch.Gone(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("fetch playlist element: %w", err)
	}
	e, ok := o.(*activitypub.Element)
	if !ok || s.o.Rules.Element(e) != nil {
		return nil, nil
	}
	v, err := s.find(ctx, e.URL)
	if errors.Is(err, catalog.ErrNotFound) && t.importVideos && s.importVideo(ctx, e.URL) {
		v, err = s.find(ctx, e.URL)
	}
	if err != nil {
		return nil, unlessMissing(err)
	}
	return &playlists.Element{Video: v.ID, Start: seconds(e.Start), Stop: seconds(e.Stop)}, nil
}

// find finds a video by its id: a public one of this instance, or one of another that is here.
func (s *Selections) find(ctx context.Context, id string) (catalog.Video, error) {
	p, ours := s.o.At.Place(id)
	if !ours {
		return s.o.Videos.VideoElsewhere(ctx, id)
	}
	if p.Kind != activitypub.VideoPlace || len(p.Below) > 0 {
		return catalog.Video{}, catalog.ErrNotFound
	}
	v, err := s.o.Videos.Video(ctx, p.Name)
	if err == nil && v.Privacy != catalog.Public {
		err = catalog.ErrNotFound
	}
	return v, err
}

// longest is more than any video has, in seconds.
const longest = 1e8

func seconds(f *float64) *int64 {
	if f == nil || !(*f >= 0 && *f < longest) {
		return nil
	}
	n := int64(*f)
	return &n
}

func unlessMissing(err error) error {
	if errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	return err
}
