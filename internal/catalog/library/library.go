// Package library owns the answers, for every request of media, to what the ways out must know: whether there is such a video, whether
// it may be had without asking or with the token that came along, and which recordings it is made of.
//
// What it has looked up stays good until the state changes. It starts no goroutine. It never serves anything, and never
// learns who is asking.
package library

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/media"
)

const (
	// most is how many videos are remembered; beyond, all are looked up anew. One takes about a kilobyte.
	most = 4096
	// patience bounds a look-up: a request for media waits no longer for the state.
	patience = 10 * time.Second
)

// Catalog is what the library needs of the catalog.
type Catalog interface {
	Index() uint64
	Video(ctx context.Context, ref string) (catalog.Video, error)
	Cutoff(ctx context.Context, uuid string) (catalog.Cutoff, error)
}

// Tokens checks media tokens.
type Tokens interface {
	CheckMediaToken(ctx context.Context, v *catalog.Video, token string) error
}

// Library looks videos up. Safe for concurrent use.
type Library struct {
	catalog Catalog
	tokens  Tokens
	log     *slog.Logger

	loads singleflight.Group

	mu    sync.RWMutex
	index uint64 // of the state that known was read from
	known map[string]*entry
}

// entry is the cached state of one video.
type entry struct {
	catalog.Video
	cutoff catalog.Cutoff
}

// New makes a library.
func New(c Catalog, t Tokens, log *slog.Logger) *Library {
	return &Library{catalog: c, tokens: t, log: log, known: map[string]*entry{}}
}

// Video finds a video by its UUID. What it points to is shared: it must not be changed.
func (l *Library) Video(uuid string) (*catalog.Video, bool) {
	e, err := l.lookup(uuid)
	if err != nil {
		return nil, false
	}
	return &e.Video, true
}

func (l *Library) lookup(uuid string) (*entry, error) {
	index := l.catalog.Index()
	l.mu.RLock()
	v := l.known[uuid]
	fresh := l.index == index
	l.mu.RUnlock()
	if fresh && v != nil {
		return v, nil
	}
	// Every state change invalidates the cache for all viewers at once, so they share one query. The
	// index is in the key so that no request gets a result older than the state it has seen.
	loaded, err, _ := l.loads.Do(uuid+"@"+strconv.FormatUint(index, 10), func() (any, error) {
		return l.load(uuid, index)
	})
	return loaded.(*entry), err
}

// load reads a video from the catalog and caches it.
func (l *Library) load(uuid string, index uint64) (*entry, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	v := new(entry)
	var err error
	// The cutoff is read second, so that it is never older than the privacy it is used with.
	if v.Video, err = l.catalog.Video(ctx, uuid); err == nil {
		v.cutoff, err = l.catalog.Cutoff(ctx, v.UUID)
	}
	if errors.Is(err, catalog.ErrNotFound) || err == nil && v.Remote != nil { // remote instances choose their UUIDs
		if stream, streamErr := l.catalog.Video(ctx, string(catalog.RehearsalID(media.LiveID(uuid)))); streamErr == nil && stream.Live != nil {
			v, err = &entry{Video: stream.Rehearsal()}, nil
		}
	}
	if err != nil {
		if !errors.Is(err, catalog.ErrNotFound) {
			l.log.Error("video lookup failed", "video", uuid, "error", err)
		}
		return nil, err
	}
	if v.UUID != uuid { // an address has one spelling, so that caches hold a file once
		return nil, catalog.ErrNotFound
	}
	l.remember(index, v)
	return v, nil
}

func (l *Library) remember(index uint64, v *entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.index > index:
		return // somebody has read a later state
	case l.index < index || len(l.known) >= most:
		l.index = index
		clear(l.known)
	}
	l.known[v.UUID] = v
}

// Access is who may have media.
type Access uint8

// The answers to who asks for media.
const (
	Unknown     Access = iota // there is no such video
	Open                      // everybody may
	Admitted                  // whoever has this token may
	Forbidden                 // the token is missing, wrong or revoked
	Unavailable               // the catalog could not be read
	Expired                   // the token is valid except for its age
)

// Admit says whether the media of a video may be had with a media token, "" for none.
func (l *Library) Admit(id media.LiveID, token string) Access {
	v, err := l.lookup(string(id))
	switch {
	case err != nil && !errors.Is(err, catalog.ErrNotFound):
		return Unavailable
	case err != nil || v.Privacy == catalog.Elsewhere: // its media is there
		return Unknown
	case v.Privacy == catalog.Public || v.Privacy == catalog.Unlisted:
		return Open
	case token == "":
		return Forbidden
	}
	switch err := l.tokens.CheckMediaToken(context.Background(), &v.Video, token); {
	case err == nil:
		return Admitted
	case errors.Is(err, auth.ErrMediaTokenExpired):
		return Expired
	case errors.Is(err, auth.ErrMediaToken):
		return Forbidden
	}
	return Unavailable
}

// AdmitEpoch reports whether a stream's buffered media of the given epoch may be served (see
// catalog.Cutoff). Every output protocol must call it after Admit.
func (l *Library) AdmitEpoch(id media.LiveID, epoch media.Epoch, ended bool) bool {
	e, err := l.lookup(string(id))
	return err == nil && e.cutoff.Allows(epoch, ended)
}

// FirstSegment returns the lowest media sequence numbers that a stream may serve (see
// catalog.Cutoff.FirstSegment).
func (l *Library) FirstSegment(id media.LiveID) (buffered, recorded uint64) {
	e, err := l.lookup(string(id))
	if err != nil {
		return math.MaxUint64, math.MaxUint64
	}
	return e.cutoff.FirstSegment()
}
