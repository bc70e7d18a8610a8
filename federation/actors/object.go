package actors

import (
	"context"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"strings"

	"shoal/federation/activitypub"
	"shoal/internal/network/fetch"
)

// Object asks for the object of an id. What comes is what the id's host gives out under the id that the object says it has: if that
// is another one of the same host, it is asked for there, once. The object has not been judged beyond that (see
// activitypub.Rules), and is not remembered.
func (a *Actors) Object(ctx context.Context, id string) (activitypub.Object, error) {
	o, _, err := a.object(ctx, id, fetch.Limit)
	return o, err
}

func (a *Actors) object(ctx context.Context, id string, limit int64) (activitypub.Object, int, error) {
	id, _, _ = strings.Cut(id, "#")
	o, bytes, err := a.document(ctx, id, limit)
	if err != nil || o.ObjectID() == id {
		return o, bytes, err
	}
	claimed := o.ObjectID()
	if !activitypub.SameHost(claimed, id) {
		return nil, 0, fmt.Errorf("%w: %.200s has mismatched id %.200q", ErrRefused, id, claimed)
	}
	if o, bytes, err = a.document(ctx, claimed, limit); err != nil {
		return nil, 0, err
	}
	if o.ObjectID() != claimed {
		return nil, 0, fmt.Errorf("%w: %.200s has mismatched id %.200q", ErrRefused, claimed, o.ObjectID())
	}
	return o, bytes, nil
}

// ask makes a request for an object. A 404 may come from what stands before an instance while that starts anew: it counts if the instance
// has its NodeInfo, and says so again. None is without its own actor.
func (a *Actors) ask(ctx context.Context, host string, r fetch.Request) (*fetch.Response, error) {
	answer, err := a.o.Client.Do(ctx, r)
	if s := (*fetch.StatusError)(nil); !errors.As(err, &s) || s.Status != http.StatusNotFound {
		return answer, err
	}
	links, down := a.links(ctx, host, a.base(host)+"/.well-known/nodeinfo", "application/json")
	if down != nil || links.Link(activitypub.RelApplication) == r.URL {
		return nil, fmt.Errorf("instance discovery failed for %.200s: %v", host, err) // not %w: it is no word of the instance's
	}
	return a.o.Client.Do(ctx, r)
}

// document asks for an object as the instance's actor, and says how many bytes it had.
func (a *Actors) document(ctx context.Context, url string, limit int64) (activitypub.Object, int, error) {
	host := activitypub.HostOf(url)
	if host == a.o.At.Host() {
		return nil, 0, fmt.Errorf("%.200s: %w", url, ErrOurs)
	}
	answer, err := a.ask(ctx, host, fetch.Request{URL: url, Accept: activitypub.Accept, Limit: limit, Sign: a.o.Sign})
	if err != nil {
		return nil, 0, err
	}
	if from := strings.ToLower(answer.URL.Host); from != host {
		return nil, 0, fmt.Errorf("%w: %.200s redirects to %.200s", ErrRefused, url, from)
	}
	// A host may also give out files that its users have put there: these do not speak for it.
	switch kind, _, _ := mime.ParseMediaType(answer.Header.Get("Content-Type")); kind {
	case "application/activity+json", "application/ld+json":
	default:
		return nil, 0, fmt.Errorf("%w: %.200s has unexpected content type %.80q", ErrRefused, url, kind)
	}
	o, err := activitypub.Decode(answer.Body)
	if err != nil {
		return nil, 0, fmt.Errorf("%w: %.200s: %w", ErrRefused, url, err)
	}
	return o, len(answer.Body), nil
}
