package publish

import (
	"context"
	"crypto/rsa"
	"strings"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/httpsig"
	"shoal/federation/links"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/posts"
	"shoal/internal/media"
)

// Catalog is the part of the catalog that a Publisher uses. Only Secret writes to it.
// catalog.Catalog implements it.
type Catalog interface {
	Video(ctx context.Context, ref string) (catalog.Video, error)
	Account(ctx context.Context, name string) (catalog.Account, error)
	Channel(ctx context.Context, name string) (catalog.Channel, error)
	Session(ctx context.Context, uuid string) (catalog.Session, error)
	// Continuation returns a session's link to the earlier sessions of the same broadcast.
	Continuation(ctx context.Context, session string) (catalog.Continuation, error)
	// SessionOf returns the session in which a replay was recorded, or a stream's latest session.
	SessionOf(ctx context.Context, replayOrLiveUUID string) (catalog.Session, error)
	// WithdrawnBroadcasts returns the UUIDs of the last broadcasts of a stream that was deleted or
	// is no longer public.
	WithdrawnBroadcasts(ctx context.Context, uuid string) ([]string, error)
	AccountByID(ctx context.Context, id int64) (catalog.Account, error)
	ChannelByID(ctx context.Context, id int64) (catalog.Channel, error)
	Settings(ctx context.Context) (catalog.Settings, error)
	// News returns the change log entries after the given sequence number.
	News(ctx context.Context, after int64, limit int) ([]catalog.News, error)
	Captions(ctx context.Context, uuid string) ([]catalog.Caption, error)
	// Event returns a stream's event details, which include its announced start times.
	Event(ctx context.Context, uuid string) (catalog.Event, error)
	// Secret returns an instance secret, and creates it if it does not exist.
	Secret(ctx context.Context, name string, create func() string) (string, error)
}

// Avatars lists the avatars and banners of local actors. avatars.Store
// implements it.
type Avatars interface {
	All(ctx context.Context) (map[avatars.Slot]avatars.Image, error)
}

// Playlists reads accounts' playlists. playlists.Playlists implements it.
type Playlists interface {
	Get(ctx context.Context, ref string) (playlists.Playlist, error)
	List(ctx context.Context, f playlists.Filter) (all []playlists.Playlist, total int, err error)
	Videos(ctx context.Context, playlist int64, start, count int) ([]playlists.Element, error)
}

// Zones knows the time zones of streams. calendar.Service implements it.
type Zones interface {
	// ReplayZone returns the zone in which a stream takes place, or nil if it is unknown.
	ReplayZone(context.Context, media.LiveID) (*time.Location, error)
}

// Publisher builds objects and messages. It is safe for concurrent use.
type Publisher struct {
	// Copied reports whether remote instances may mirror videos. If so, videos list their segment
	// hashes, because players need them to use mirrors. If Copied is nil, mirroring is off.
	Copied func(context.Context) (bool, error)
	// SafetyDelay, if set, returns how far a running stream's remote viewers are behind its source.
	SafetyDelay func(video string) time.Duration
	// ListedSegments returns the number of segments in a running stream's playlist, and whether
	// that number is known. If nil, streams are announced without waiting.
	ListedSegments func(ctx context.Context, uuid string) (int, bool)
	// FileSizes returns the sizes in bytes of a replay's MP4 file and of its separate audio-only
	// file. A size is 0 if it is unknown or the file does not exist. FileSizes may be nil.
	FileSizes func(*catalog.Video) (main, audio int64)
	// Qualities returns a replay's files in other resolutions. It may be nil.
	Qualities func(*catalog.Video) []links.Quality
	// IsMP3 reports whether a replay's audio is MP3. It also reports true for an audio-only replay
	// that cannot be read right now. It may be nil.
	IsMP3 func(*catalog.Video) bool
	// Description, if set, returns a video's description with any notice in the given language.
	Description func(ctx context.Context, v *catalog.Video, language string) (string, error)
	// Posts, if set, lets the Publisher edit and delete a channel's posts, and announce replays.
	Posts *posts.Store
	// Zones may be nil, in which case posts give times in UTC.
	Zones Zones
	// FinishedUntil, if set, returns the planned end of a stream's program if no talk is left to
	// start, and otherwise the zero time.
	FinishedUntil func(ctx context.Context, stream int64) (time.Time, error)

	build     activitypub.Builder
	store     Catalog
	avatars   Avatars
	playlists Playlists
	now       func() time.Time

	keyLock chan struct{}   // held while loading or generating the key
	key     *rsa.PrivateKey // guarded by keyLock
	keyText string          // the PEM text of key; guarded by keyLock
}

// New returns a Publisher. The now function must be the clock that timestamps the catalog's rows.
func New(addrs activitypub.Addresses, store Catalog, images Avatars, lists Playlists, now func() time.Time) *Publisher {
	return &Publisher{
		build:     activitypub.Builder{At: addrs},
		store:     store,
		avatars:   images,
		playlists: lists,
		now:       now,
		keyLock:   make(chan struct{}, 1),
	}
}

// At returns the instance's URL builder.
func (p *Publisher) At() activitypub.Addresses { return p.build.At }

// Actor builds the instance actor (activitypub.InstanceName), an account or a channel. It returns
// catalog.ErrNotFound for an unknown or remote name.
func (p *Publisher) Actor(ctx context.Context, name string) (*activitypub.Actor, error) {
	if strings.EqualFold(name, activitypub.InstanceName) {
		return p.instance(ctx)
	}
	account, err := p.Account(ctx, name)
	if isNotFound(err) {
		return p.Channel(ctx, name)
	}
	return account, err
}

// instance builds the instance actor.
func (p *Publisher) instance(ctx context.Context) (*activitypub.Actor, error) {
	settings, err := p.store.Settings(ctx)
	if err != nil {
		return nil, err
	}
	input := activitypub.ActorFacts{DisplayName: settings.Name, Description: settings.Short}
	const noOwnerID = 0 // unlike accounts and channels, the instance has no ID
	if err := p.addKeyAndImages(ctx, &input, avatars.Instance, noOwnerID); err != nil {
		return nil, err
	}
	return p.build.Application(input), nil
}

// Account builds the actor of an account or of the instance, or returns catalog.ErrNotFound.
func (p *Publisher) Account(ctx context.Context, name string) (*activitypub.Actor, error) {
	if strings.EqualFold(name, activitypub.InstanceName) {
		return p.instance(ctx)
	}
	if !isLocal(name) {
		return nil, catalog.ErrNotFound
	}
	a, err := p.store.Account(ctx, name)
	if err != nil {
		return nil, err
	}
	input := activitypub.ActorFacts{Name: a.Name, DisplayName: a.DisplayName, Description: a.Description, Created: a.Created}
	if err := p.addKeyAndImages(ctx, &input, avatars.Account, a.ID); err != nil {
		return nil, err
	}
	return p.build.Person(input), nil
}

// Channel builds the actor of a channel, or returns catalog.ErrNotFound.
func (p *Publisher) Channel(ctx context.Context, name string) (*activitypub.Actor, error) {
	if !isLocal(name) {
		return nil, catalog.ErrNotFound
	}
	c, err := p.store.Channel(ctx, name)
	if err != nil {
		return nil, err
	}
	input := activitypub.ActorFacts{
		Name:        c.Name,
		DisplayName: c.DisplayName,
		Description: c.Description,
		Support:     c.Support,
		Created:     c.Created,
		Account:     c.Account.Name,
	}
	if err := p.addKeyAndImages(ctx, &input, avatars.Channel, c.ID); err != nil {
		return nil, err
	}
	return p.build.Group(input), nil
}

// isLocal reports whether a name could belong to a local actor. Remote names include their host.
func isLocal(name string) bool { return name != "" && !strings.Contains(name, "@") }

// addKeyAndImages adds the public key, avatar and banner to f.
func (p *Publisher) addKeyAndImages(ctx context.Context, f *activitypub.ActorFacts, ownerKind avatars.OwnerType, owner int64) (err error) {
	if f.PublicKey, err = p.publicKey(ctx); err != nil {
		return err
	}
	all, err := p.avatars.All(ctx)
	if err != nil {
		return err
	}
	f.Avatar = p.images(all, avatars.Slot{OwnerType: ownerKind, Owner: owner, Kind: avatars.Avatar})
	f.Banner = p.images(all, avatars.Slot{OwnerType: ownerKind, Owner: owner, Kind: avatars.Banner})
	return nil
}

// images returns an avatar or banner in each of its sizes.
func (p *Publisher) images(all map[avatars.Slot]avatars.Image, slot avatars.Slot) (images []activitypub.Image) {
	img, ok := all[slot]
	if !ok {
		return nil
	}
	for _, size := range slot.Kind.Sizes() {
		images = append(images, activitypub.Image{
			URL:       p.absoluteURL(links.ActorImage(img, size.Width)),
			MediaType: "image/jpeg",
			Width:     size.Width,
			Height:    size.Height,
		})
	}
	return images
}

// publicKey returns the PEM-encoded public key.
func (p *Publisher) publicKey(ctx context.Context) (string, error) {
	key, err := p.Key(ctx)
	if err != nil {
		return "", err
	}
	return httpsig.MarshalPublicKey(&key.PublicKey)
}
