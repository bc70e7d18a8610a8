package actors

import (
	"context"
	"crypto/rsa"
	"fmt"
	"net/http"
	"strings"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/httpsig"
	"shoal/internal/network/fetch"
)

// Errors beside those of fetch, which says of each whether it makes sense to ask again (fetch.Temporary, fetch.Gone).
var (
	// ErrOurs is an address of this instance, which asks nobody about itself.
	ErrOurs error = final("URL belongs to this instance")
	// ErrRefused is an answer that does not hold: an object of another host, or under another id, or no actor.
	ErrRefused error = final("invalid remote response")
	// ErrNoInstance is a host that is no instance, or hides it.
	ErrNoInstance error = final("host is not a fediverse instance")
)

// final is an error that will be the same when one asks again.
type final string

func (f final) Error() string { return string(f) }

// Is has fetch.Temporary see it.
func (f final) Is(target error) bool { return target == fetch.ErrForbidden }

// Options are what an Actors needs.
type Options struct {
	Client *fetch.Client
	// Sign signs what is asked for objects, as this instance's actor; nil for nobody.
	Sign  func(*http.Request) error
	At    activitypub.Addresses // this instance's
	Rules activitypub.Rules
	Now   func() time.Time
	// Plain reaches hosts that are known by name alone by http. It is for networks of tests: see fetch.Options.Private.
	Plain bool
}

// Actors knows other instances' actors. Safe for concurrent use.
type Actors struct {
	o      Options
	actors *memory[actor]  // by URL
	named  *memory[string] // their ids, by "acct:name@host"
}

// actor is one with its key.
type actor struct {
	*activitypub.Actor
	key *rsa.PublicKey
}

// New makes an Actors that knows nobody.
func New(o Options) *Actors {
	return &Actors{o: o, actors: newMemory[actor](o.Now), named: newMemory[string](o.Now)}
}

// Get gives the actor of an id. fresh asks for it again, at most once a minute. The answer is shared: nobody changes it.
func (a *Actors) Get(ctx context.Context, id string, fresh bool) (*activitypub.Actor, error) {
	known, err := a.get(ctx, id, fresh)
	return known.Actor, err
}

func (a *Actors) get(ctx context.Context, id string, fresh bool) (actor, error) {
	id, _, _ = strings.Cut(id, "#")
	return a.actors.get(ctx, id, fresh, func(ctx context.Context) (actor, int, error) {
		known, bytes, err := a.fetch(ctx, id)
		if err == nil && known.ID != id { // a key's address
			a.actors.put(known.ID, known, bytes)
		}
		return known, bytes, err
	})
}

// maxActor bounds an actor's document. PeerTube's have 3 kB, those of Mastodon, with many fields, 10.
const maxActor = 64 << 10

// fetch asks for an actor and judges it. It says how many bytes its document had.
func (a *Actors) fetch(ctx context.Context, id string) (actor, int, error) {
	o, bytes, err := a.object(ctx, id, maxActor)
	if err != nil {
		return actor{}, 0, err
	}
	got, ok := o.(*activitypub.Actor)
	if !ok {
		return actor{}, 0, fmt.Errorf("%w: %.200s has type %.40s, expected an actor", ErrRefused, id, o.ObjectType())
	}
	if err := a.o.Rules.Actor(got, id); err != nil {
		return actor{}, 0, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	key, err := httpsig.ParsePublicKey(got.PublicKey.PEM)
	if err != nil {
		return actor{}, 0, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return actor{got, key}, bytes, nil
}

// Key is httpsig.KeySource's: the key of an actor that is named by its URL, by its key's, or as acct:name@host.
func (a *Actors) Key(ctx context.Context, name string, fresh bool) (owner string, key *rsa.PublicKey, err error) {
	if strings.HasPrefix(name, "acct:") {
		if name, err = a.finger(ctx, name, fresh); err != nil {
			return "", nil, unusable(err)
		}
	}
	known, err := a.get(ctx, name, fresh)
	if err != nil {
		return "", nil, unusable(err)
	}
	return known.ID, known.key, nil
}

// unusable says of a key that was not had whether it may be later.
func unusable(err error) error {
	if fetch.Temporary(err) {
		return fmt.Errorf("%w: %w", httpsig.ErrKeyUnavailable, err)
	}
	return fmt.Errorf("%w: %w", httpsig.ErrKey, err)
}

// Near says whether Key would answer from memory, so that it costs nobody anything.
func (a *Actors) Near(name string, fresh bool) bool {
	if strings.HasPrefix(name, "acct:") {
		id, ok := a.named.near(name, fresh)
		if !ok || id == "" {
			return ok
		}
		name = id
	}
	_, ok := a.actors.near(name, fresh)
	return ok
}

// Known is what Key gave last, however long ago that was; ok is false if there is nothing, or something newer. It asks nobody.
func (a *Actors) Known(name string) (owner string, key *rsa.PublicKey, ok bool) {
	if strings.HasPrefix(name, "acct:") {
		if name, ok = a.named.last(name); !ok {
			return "", nil, false
		}
	}
	known, ok := a.actors.last(name)
	if !ok {
		return "", nil, false
	}
	return known.ID, known.key, true
}

// Changed says that an actor is another than it was: it is asked for when it is needed next.
func (a *Actors) Changed(id string) { a.actors.outdate(id) }

// Told takes an actor as it has told of itself: the Rules have judged it. ErrRefused if it has no key that can be read.
func (a *Actors) Told(now *activitypub.Actor) error {
	key, err := httpsig.ParsePublicKey(now.PublicKey.PEM)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	text, err := activitypub.Encode(now)
	if err != nil {
		return err
	}
	a.actors.put(now.ID, actor{now, key}, len(text))
	return nil
}
