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

// Errors in addition to those of package fetch. fetch.Temporary and fetch.IsGone classify both.
var (
	// ErrOurs means that a URL belongs to this instance, which never fetches from itself.
	ErrOurs error = permanentError("URL belongs to this instance")
	// ErrRefused means that a response is invalid, for example an object with another host or ID,
	// or one that is not an actor.
	ErrRefused error = permanentError("invalid remote response")
	// ErrNoInstance means that a host has no discoverable instance actor.
	ErrNoInstance error = permanentError("host is not a fediverse instance")
)

// permanentError is an error that a retry cannot fix.
type permanentError string

func (e permanentError) Error() string { return string(e) }

// Is matches fetch.ErrForbidden, so that fetch.Temporary reports false.
func (e permanentError) Is(target error) bool { return target == fetch.ErrForbidden }

// Options configures an Actors.
type Options struct {
	Client *fetch.Client
	// Sign signs object fetches as the instance actor. If it is nil, they are unsigned.
	Sign  func(*http.Request) error
	At    activitypub.Addresses // this instance's URLs
	Rules activitypub.Rules
	Now   func() time.Time
	// Plain uses http instead of https for discovery by host name. It is for test networks; see
	// fetch.Options.Private.
	Plain bool
}

// Actors fetches and caches remote actors. It is safe for concurrent use.
type Actors struct {
	o        Options
	actors   *cache[actor]  // by URL
	byHandle *cache[string] // actor IDs, by "acct:name@host"
}

// actor is an actor document with its parsed key.
type actor struct {
	*activitypub.Actor
	key *rsa.PublicKey
}

// New returns an Actors with an empty cache.
func New(o Options) *Actors {
	return &Actors{o: o, actors: newCache[actor](o.Now), byHandle: newCache[string](o.Now)}
}

// Get returns the actor with the given ID. If refresh is true, the actor is fetched again, but at
// most once a minute. The result is shared and must not be modified.
func (a *Actors) Get(ctx context.Context, id string, refresh bool) (*activitypub.Actor, error) {
	cached, err := a.get(ctx, id, refresh)
	return cached.Actor, err
}

func (a *Actors) get(ctx context.Context, id string, refresh bool) (actor, error) {
	// Drop the fragment, so that a key ID such as "<actor>#main-key" finds its actor.
	id, _, _ = strings.Cut(id, "#")
	return a.actors.get(ctx, id, refresh, func(ctx context.Context) (actor, int, error) {
		cached, sizeBytes, err := a.fetch(ctx, id)
		// If the fetched actor has another ID, then id was the URL of its key. Cache the actor
		// under its own ID too, so that a lookup by that ID needs no second fetch.
		if err == nil && cached.ID != id {
			a.actors.put(cached.ID, cached, sizeBytes)
		}
		return cached, sizeBytes, err
	})
}

// maxActorSize limits the size of an actor document. PeerTube's documents are 3 kB, and Mastodon's
// are up to 10 kB.
const maxActorSize = 64 << 10

// fetch fetches and validates an actor. It also returns the document's size in bytes.
func (a *Actors) fetch(ctx context.Context, id string) (actor, int, error) {
	o, sizeBytes, err := a.fetchObject(ctx, id, maxActorSize)
	if err != nil {
		return actor{}, 0, err
	}
	doc, ok := o.(*activitypub.Actor)
	if !ok {
		return actor{}, 0, fmt.Errorf("%w: %.200s has type %.40s, expected an actor", ErrRefused, id, o.ObjectType())
	}
	if err := a.o.Rules.Actor(doc, id); err != nil {
		return actor{}, 0, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	key, err := httpsig.ParsePublicKey(doc.PublicKey.PEM)
	if err != nil {
		return actor{}, 0, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return actor{doc, key}, sizeBytes, nil
}

// Key implements httpsig.KeySource. The name argument is an actor's URL, its key's URL or
// acct:name@host.
func (a *Actors) Key(ctx context.Context, name string, refresh bool) (owner string, key *rsa.PublicKey, err error) {
	if strings.HasPrefix(name, "acct:") {
		if name, err = a.resolveHandle(ctx, name, refresh); err != nil {
			return "", nil, keyError(err)
		}
	}
	cached, err := a.get(ctx, name, refresh)
	if err != nil {
		return "", nil, keyError(err)
	}
	return cached.ID, cached.key, nil
}

// keyError wraps a failed key lookup in the httpsig error that says whether it is temporary.
func keyError(err error) error {
	if fetch.Temporary(err) {
		return fmt.Errorf("%w: %w", httpsig.ErrKeyUnavailable, err)
	}
	return fmt.Errorf("%w: %w", httpsig.ErrKey, err)
}

// Near reports whether Key, called with the same arguments, would answer from the cache without a
// fetch.
func (a *Actors) Near(name string, refresh bool) bool {
	if strings.HasPrefix(name, "acct:") {
		id, ok := a.byHandle.getCached(name, refresh)
		if !ok {
			return false
		}
		// An empty ID means that a failed lookup of the handle is cached. Key would return that
		// error without a fetch.
		if id == "" {
			return true
		}
		name = id
	}
	_, ok := a.actors.getCached(name, refresh)
	return ok
}

// Known returns the cached key, however old, without fetching. The ok result is false if no key is
// cached or the key was invalidated.
func (a *Actors) Known(name string) (owner string, key *rsa.PublicKey, ok bool) {
	if strings.HasPrefix(name, "acct:") {
		if name, ok = a.byHandle.lastKnown(name); !ok {
			return "", nil, false
		}
	}
	cached, ok := a.actors.lastKnown(name)
	if !ok {
		return "", nil, false
	}
	return cached.ID, cached.key, true
}

// Changed invalidates a cached actor, so that it is refetched when it is next needed.
func (a *Actors) Changed(id string) { a.actors.invalidate(id) }

// Told stores an actor document in the cache, after the actor has sent it in an Update. The caller
// must have validated it with Rules. Told returns ErrRefused if the public key is invalid.
func (a *Actors) Told(doc *activitypub.Actor) error {
	key, err := httpsig.ParsePublicKey(doc.PublicKey.PEM)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	text, err := activitypub.Encode(doc)
	if err != nil {
		return err
	}
	a.actors.put(doc.ID, actor{doc, key}, len(text))
	return nil
}
