// Package library provides the catalog lookups that every media request needs. It determines
// whether a video exists, whether the request may access it, and which recordings belong to it.
//
// Results are cached until the replicated state changes. The package never learns a viewer's
// identity.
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
	// maxCached limits the cached videos, which take about 1 kB each. A full cache is cleared.
	maxCached = 4096
	// lookupTimeout limits how long a media request waits for a catalog lookup.
	lookupTimeout = 10 * time.Second
)

// Catalog is the part of catalog.Catalog that a Library uses.
type Catalog interface {
	Index() uint64
	Video(ctx context.Context, ref string) (catalog.Video, error)
	Cutoff(ctx context.Context, uuid string) (catalog.Cutoff, error)
}

// Tokens checks media tokens.
type Tokens interface {
	CheckMediaToken(ctx context.Context, v *catalog.Video, token string) error
}

// Library looks up videos and checks access to their media. It is safe for concurrent use.
type Library struct {
	// Attached, if set before first use, returns the video whose access rules and tokens apply to a
	// stream that is attached to it, such as a language. It returns catalog.ErrNotFound for any
	// other ID.
	Attached func(context.Context, media.LiveID) (catalog.Video, error)
	// Delays, if set before first use, reports whether this node plays a stream with a safety delay.
	Delays func(media.LiveID) bool
	// Held, if set before first use, reports whether a stream's recording is suspended. Shoal itself
	// calls SuspendRecording. The field is part of the released API of lookup.Gate.
	Held func(media.LiveID) bool

	catalog Catalog
	tokens  Tokens
	log     *slog.Logger

	loads singleflight.Group

	mu    sync.RWMutex
	index uint64 // state index at which the cache was filled
	cache map[string]*entry
	// suspended counts the calls of SuspendRecording that are in effect.
	suspended map[media.LiveID]int
	// unrecordedAt has the streams that were last seen in an unrecorded talk, with the state index.
	unrecordedAt map[media.LiveID]uint64
}

// entry is the cached state of one video. For a stream, the cutoff says which of its earlier media
// is withheld, for example because its privacy has changed since.
type entry struct {
	catalog.Video
	cutoff   catalog.Cutoff
	attached bool // see Library.Attached
}

// Options holds the initial values of a Library's fields of the same names. They may be nil.
type Options struct {
	Attached func(context.Context, media.LiveID) (catalog.Video, error)
	Delays   func(media.LiveID) bool
}

// New returns a Library.
func New(c Catalog, t Tokens, log *slog.Logger) *Library { return NewWith(c, t, log, Options{}) }

// NewWith is like New, with options.
func NewWith(c Catalog, t Tokens, log *slog.Logger, o Options) *Library {
	return &Library{
		Attached:  o.Attached,
		Delays:    o.Delays,
		catalog:   c,
		tokens:    t,
		log:       log,
		cache:     map[string]*entry{},
		suspended: map[media.LiveID]int{},

		unrecordedAt: map[media.LiveID]uint64{},
	}
}

// Video returns the video with a UUID. The result is shared and must not be modified.
func (l *Library) Video(uuid string) (*catalog.Video, bool) {
	e, err := l.lookup(uuid)
	if err != nil {
		return nil, false
	}
	return &e.Video, true
}

// Title implements health.Videos.
func (l *Library) Title(uuid string) (string, bool) {
	v, ok := l.Video(uuid)
	if !ok {
		return "", false
	}
	return v.Name, true
}

// Stream returns a stream's video, and the latest epoch whose media viewers may no longer get (see
// catalog.Cutoff).
func (l *Library) Stream(id media.LiveID) (catalog.Video, media.Epoch, error) {
	e, err := l.lookup(string(id))
	if err != nil {
		return catalog.Video{}, media.Epoch{}, err
	}
	return e.Video, e.cutoff.LastWithheld(), nil
}

// lookup returns a video's entry from the cache, and loads it from the catalog on a miss.
func (l *Library) lookup(uuid string) (*entry, error) {
	index := l.catalog.Index()
	l.mu.RLock()
	cached := l.cache[uuid]
	fresh := l.index == index
	l.mu.RUnlock()
	if fresh && cached != nil {
		return cached, nil
	}
	// Every state change invalidates the cache for all viewers at once, so they share one query.
	// The index is in the key so that no request gets a result older than the state it has seen.
	loaded, err, _ := l.loads.Do(uuid+"@"+strconv.FormatUint(index, 10), func() (any, error) {
		return l.load(uuid, index)
	})
	return loaded.(*entry), err
}

// load reads a video from the catalog and caches it. The ID may also be that of a stream's
// rehearsal, or of an attached stream.
func (l *Library) load(uuid string, index uint64) (*entry, error) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	e, err := l.find(ctx, uuid)
	if err != nil {
		if !errors.Is(err, catalog.ErrNotFound) {
			l.log.Error("video lookup failed", "video", uuid, "error", err)
		}
		return nil, err
	}
	// The catalog also finds a video by other forms of its ID. Accept only the exact UUID, so that
	// caches store each file once. An attached stream has the UUID of its parent.
	if e.UUID != uuid && !e.attached {
		return nil, catalog.ErrNotFound
	}
	l.store(index, uuid, e)
	return e, nil
}

// find returns the entry for an ID. In order of precedence, that is a local video, a stream's
// rehearsal, an attached stream or a remote video. A remote video comes last, because a remote
// instance can choose any UUID.
func (l *Library) find(ctx context.Context, uuid string) (*entry, error) {
	e, err := l.readVideo(ctx, uuid)
	isRemote := err == nil && e.Remote != nil
	if !isRemote && !errors.Is(err, catalog.ErrNotFound) {
		return e, err
	}
	// RehearsalID is its own inverse, so here it returns the ID of the rehearsal's stream.
	streamID := catalog.RehearsalID(media.LiveID(uuid))
	stream, streamErr := l.catalog.Video(ctx, string(streamID))
	if streamErr == nil && stream.Live != nil {
		return &entry{Video: stream.Rehearsal()}, nil
	}
	if l.Attached != nil {
		v, attachedErr := l.Attached(ctx, media.LiveID(uuid))
		if !errors.Is(attachedErr, catalog.ErrNotFound) {
			return &entry{Video: v, attached: true}, attachedErr
		}
	}
	return e, err // the remote video, or ErrNotFound
}

// readVideo reads a video and its cutoff.
func (l *Library) readVideo(ctx context.Context, uuid string) (*entry, error) {
	v, err := l.catalog.Video(ctx, uuid)
	if err != nil {
		return nil, err
	}
	// The cutoff is read second, so that it is never older than the video's privacy setting.
	cutoff, err := l.catalog.Cutoff(ctx, v.UUID)
	if err != nil {
		return nil, err
	}
	return &entry{Video: v, cutoff: cutoff}, nil
}

// store caches an entry that was read at the given index of the replicated state.
func (l *Library) store(index uint64, uuid string, e *entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.index > index:
		return // the cache is already newer
	case l.index < index || len(l.cache) >= maxCached:
		l.index = index
		clear(l.cache)
	}
	l.cache[uuid] = e
}

// Access is the result of an access check for media.
type Access uint8

// The results of Admit.
const (
	Unknown     Access = iota // the video does not exist
	Open                      // no token is needed
	Admitted                  // the token is valid
	Forbidden                 // the token is missing, wrong or revoked
	Unavailable               // the catalog could not be read
	Expired                   // the token has expired but is otherwise valid
)

// Admit checks access to a video's media. The token argument is a media token, or "" for none.
func (l *Library) Admit(id media.LiveID, token string) Access {
	e, err := l.lookup(string(id))
	switch {
	case err != nil && !errors.Is(err, catalog.ErrNotFound):
		return Unavailable
	case err != nil:
		return Unknown
	case e.Privacy == catalog.RemotePublic: // remote media is not served here
		return Unknown
	case e.Privacy.IsOpen():
		return Open
	case token == "":
		return Forbidden
	}
	switch err := l.tokens.CheckMediaToken(context.Background(), &e.Video, token); {
	case err == nil:
		return Admitted
	case errors.Is(err, auth.ErrMediaTokenExpired):
		return Expired
	case errors.Is(err, auth.ErrInvalidMediaToken):
		return Forbidden
	}
	return Unavailable
}

// AdmitEpoch reports whether a stream's buffered media of the given epoch may be served (see
// catalog.Cutoff). ended says that the media's broadcast is over. Every output protocol must call it
// after Admit.
func (l *Library) AdmitEpoch(id media.LiveID, epoch media.Epoch, ended bool) bool {
	e, err := l.lookup(string(id))
	if err != nil {
		return false
	}
	// The entry of an attached stream has no cutoff, so its media is withheld as soon as it ends.
	if e.attached && ended {
		return false
	}
	if e.cutoff.Allows(epoch, ended) {
		return true
	}
	// With a safety delay, viewers may still finish the previous broadcast.
	return e.cutoff.Delayed().Allows(epoch, ended) && l.delays(id)
}

func (l *Library) delays(id media.LiveID) bool { return l.Delays != nil && l.Delays(id) }

// LastWithheldHere returns the latest epoch whose media this node may not serve to a stream's
// viewers. If this node plays the stream with a safety delay, its viewers may still finish the
// previous broadcast, so the epoch can be earlier than the one that Library.Stream returns.
func (l *Library) LastWithheldHere(id media.LiveID) (media.Epoch, error) {
	e, err := l.lookup(string(id))
	if err != nil {
		return media.Epoch{}, err
	}
	if l.delays(id) {
		return e.cutoff.Delayed().LastWithheld(), nil
	}
	return e.cutoff.LastWithheld(), nil
}

// IsPreviousBroadcast reports whether an epoch belongs to a broadcast that only a safety delay keeps
// available, because the next one has begun.
func (l *Library) IsPreviousBroadcast(id media.LiveID, epoch media.Epoch) bool {
	e, err := l.lookup(string(id))
	const ended = false // judge by the epoch alone
	return err == nil && !e.cutoff.Allows(epoch, ended) && e.cutoff.Delayed().Allows(epoch, ended)
}

// FirstSegment returns the lowest media sequence numbers that a stream may serve from memory and
// from its recordings (see catalog.Cutoff.FirstSegment).
func (l *Library) FirstSegment(id media.LiveID) (buffered, recorded uint64) {
	e, err := l.lookup(string(id))
	if err != nil {
		return math.MaxUint64, math.MaxUint64 // serve nothing
	}
	return e.cutoff.FirstSegment()
}

// FirstKept returns the first segment after a stream's last unrecorded talk (see
// catalog.Cutoff.FirstKept). It returns math.MaxUint64, which means that nothing may be kept, while
// recording is suspended or the catalog cannot be read.
func (l *Library) FirstKept(id media.LiveID) uint64 {
	// Check the suspension before the catalog. The suspension ends once the catalog has the talk's
	// start. In the opposite order, that could happen between the two checks, and both would miss it.
	if l.isSuspended(id) {
		return math.MaxUint64
	}
	e, err := l.lookup(string(id))
	if err != nil {
		return math.MaxUint64
	}
	return e.cutoff.FirstKept()
}

// TalkStart returns the segment at which the crew last started or finished a talk in a stream. It
// returns 0 if there is none, or if the catalog cannot be read.
func (l *Library) TalkStart(id media.LiveID) uint64 {
	e, err := l.lookup(string(id))
	if err != nil {
		return 0
	}
	return e.cutoff.TalkStart()
}

// AudienceStart returns the segment at which a stream's latest broadcast was last made more public,
// or 0. If the catalog cannot be read, it returns math.MaxUint64, so that all media counts as
// earlier.
func (l *Library) AudienceStart(id media.LiveID) uint64 {
	e, err := l.lookup(string(id))
	if err != nil {
		return math.MaxUint64
	}
	return e.cutoff.AudienceStart()
}
