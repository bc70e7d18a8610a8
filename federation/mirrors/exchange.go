package mirrors

import (
	"context"
	"log/slog"
	"strings"

	"shoal/federation/activitypub"
	"shoal/federation/publish"
	"shoal/internal/catalog"
)

// Videos looks up mirrored videos. catalog.Catalog implements it.
type Videos interface {
	Video(ctx context.Context, ref string) (catalog.Video, error)
	// VideoElsewhere returns the remote video with the given ActivityPub ID.
	VideoElsewhere(ctx context.Context, url string) (catalog.Video, error)
}

// Actors looks up the actors that offer mirrors. actors.Actors implements it.
type Actors interface {
	Get(ctx context.Context, id string, refresh bool) (*activitypub.Actor, error)
}

// allowCached is the refresh argument of Actors.Get that accepts an actor from the cache.
const allowCached = false

// Teller renders change log entries other than mirrors. discussion.Discussion implements it.
type Teller interface {
	Tell(ctx context.Context, n catalog.News, cursor int64) ([]publish.Message, error)
}

// Options configures an Exchange.
type Options struct {
	At      activitypub.Addresses // this instance's URLs
	Rules   activitypub.Rules
	Mirrors *Mirrors
	Videos  Videos
	Actors  Actors
	Teller  Teller
	Log     *slog.Logger
	// Publisher builds the messages that make remote instances discard an outdated mirror.
	// *publish.Publisher implements it.
	Publisher interface {
		DropCopies(ctx context.Context, video string) ([]publish.Message, error)
	}
}

// Exchange accepts mirrors from remote instances and forwards them to followers. It is safe for
// concurrent use.
type Exchange struct {
	*Mirrors
	o Options
}

// NewExchange returns an Exchange.
func NewExchange(o Options) *Exchange { return &Exchange{o.Mirrors, o} }

// Take processes an authenticated activity and reports whether it concerned a mirror. The sender is
// the actor that delivered the activity. An activity without effect returns nil, a *state.Refusal
// or an error that wraps activitypub.ErrRefused.
func (x *Exchange) Take(ctx context.Context, sender string, a *activitypub.Activity) (handled bool, err error) {
	// The CacheFile that describes a mirror is the object of a Create or Update. In an Undo, it is
	// the object of the nested Create.
	file, isCacheFile := a.Object.Object.(*activitypub.CacheFile)
	undone, isNested := a.Object.Object.(*activitypub.Activity)
	if isNested {
		file, isCacheFile = undone.Object.Object.(*activitypub.CacheFile)
	}
	if !isCacheFile {
		return false, nil
	}
	if err := x.o.Rules.Activity(a); err != nil {
		return true, err
	}
	switch {
	case a.Type == activitypub.TypeUndo && isNested && undone.Type == activitypub.TypeCreate:
		return true, x.handleUndo(ctx, sender, a, file)
	case a.Type == activitypub.TypeCreate, a.Type == activitypub.TypeUpdate:
		return true, x.handleOffer(ctx, sender, a, file)
	}
	return true, nil
}

// findVideo returns the local or remote video with the given ActivityPub ID, or
// catalog.ErrNotFound.
func (x *Exchange) findVideo(ctx context.Context, id string) (catalog.Video, error) {
	if !x.o.At.Owns(id) {
		return x.o.Videos.VideoElsewhere(ctx, id)
	}
	p, ok := x.o.At.Place(id)
	if !ok || p.Kind != activitypub.VideoPlace || len(p.Below) > 0 {
		return catalog.Video{}, catalog.ErrNotFound
	}
	v, err := x.o.Videos.Video(ctx, p.Name)
	// Accept only a local video's UUID, because numeric IDs and other references can be guessed.
	if err == nil && (v.Remote != nil || v.UUID != p.Name) {
		err = catalog.ErrNotFound
	}
	return v, err
}

// mayDeliver reports whether sender may deliver a mirror activity for v. For a local video, the
// sender must be the offering actor, and the video must be public or unlisted. For a remote video,
// the sender must be on the origin instance, which forwards offers.
func mayDeliver(v *catalog.Video, sender, actor string) bool {
	if v.Remote != nil {
		return activitypub.SameHost(sender, v.Remote.URL)
	}
	return sender == actor && v.Privacy.IsOpen()
}

// handleOffer stores a new or renewed mirror if the admin's policy accepts its host.
func (x *Exchange) handleOffer(ctx context.Context, sender string, a *activitypub.Activity, file *activitypub.CacheFile) error {
	host := activitypub.HostOf(a.Actor)
	ok, err := x.admits(ctx, host)
	if err != nil {
		return err
	}
	if !ok {
		return nil
	}
	v, err := x.findVideo(ctx, file.Object)
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	if !mayDeliver(&v, sender, a.Actor) {
		return nil
	}
	mirror := Mirror{URL: file.ID, Video: v.UUID, Actor: a.Actor, Base: strings.TrimRight(file.URL.Href, "/")}
	if file.Expires != nil {
		mirror.Expires = file.Expires.Time
	}
	if !x.isUsableBase(mirror.Base) {
		return nil
	}
	hasExpired := !mirror.Expires.IsZero() && !mirror.Expires.After(x.now())
	if hasExpired {
		return nil
	}
	actor, err := x.o.Actors.Get(ctx, a.Actor, allowCached)
	if err != nil {
		return err
	}
	if actor.Type != activitypub.TypeApplication {
		return nil // only instances can host mirrors
	}
	mirror.Name = actor.PreferredUsername + "@" + host
	return x.Put(ctx, mirror, activityToForward(&v, a))
}

// isUsableBase reports whether players can use a mirror's base URL. An HTTPS page must be able to
// load from it, and it must be possible to append a file name.
func (x *Exchange) isUsableBase(base string) bool {
	return (strings.HasPrefix(base, "https://") || x.o.Rules.Local) && !strings.ContainsAny(base, "?#")
}

func (x *Exchange) handleUndo(ctx context.Context, sender string, a *activitypub.Activity, file *activitypub.CacheFile) error {
	v, err := x.findVideo(ctx, file.Object)
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	if !mayDeliver(&v, sender, a.Actor) {
		return nil
	}
	return x.Drop(ctx, file.ID, a.Actor, activityToForward(&v, a))
}

// activityToForward returns the activity to forward to followers. It returns nil if the video is
// remote or the activity has no linked-data signature.
func activityToForward(v *catalog.Video, a *activitypub.Activity) []byte {
	if v.Remote != nil || a.Creator == "" {
		return nil
	}
	return a.Text
}

// Tell renders a change log entry about a mirror, and delegates all others to Options.Teller.
func (x *Exchange) Tell(ctx context.Context, change catalog.News, cursor int64) ([]publish.Message, error) {
	// In an entry about a mirror, the Video field holds the video's UUID and a slot number.
	video, slot, ok := parseSubject(change.Video)
	if !ok {
		return x.o.Teller.Tell(ctx, change, cursor)
	}
	// Forwarded activities are stored in slots that are numbered from 1. An entry with slot 0
	// instead asks remote instances to discard their outdated copies of the video. mp3ResetSQL
	// creates such entries.
	if slot == 0 {
		return x.o.Publisher.DropCopies(ctx, video)
	}
	body, host, err := x.storedActivity(ctx, video, slot)
	if err != nil {
		return nil, err
	}
	if body == nil {
		return nil, nil
	}
	// Forward the activity to the followers of the instance and of the video's owners, except for
	// the host that sent it.
	return []publish.Message{{
		Actor: x.o.At.Instance(), Locals: append([]string{activitypub.InstanceName}, change.Owners()...), Body: body, Except: host,
	}}, nil
}
