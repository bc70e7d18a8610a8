package flows

import (
	"context"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
)

// Authorizer consents to quotes and to places in collections. publish.Publisher implements it.
type Authorizer interface {
	// Authorize returns catalog.ErrNotFound if the target is not public.
	Authorize(ctx context.Context, target, interaction string) (*activitypub.Authorization, error)
}

// handleConsentRequest accepts a request to quote a public post, or to list an actor in a collection.
// It ignores a request for anything else, so as not to confirm that it exists.
func (f *Flows) handleConsentRequest(ctx context.Context, a *activitypub.Activity) error {
	if f.o.Authorizer == nil {
		return nil
	}
	authorization, err := f.o.Authorizer.Authorize(ctx, a.Object.ID(), a.Instrument)
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	// The target decides the type: a post can be quoted, and an actor listed. Ignore a request for the other.
	isQuote := authorization.Type == activitypub.TypeQuoteAuthorization
	if isQuote != (a.Type == activitypub.TypeQuoteRequest) {
		return nil
	}
	actor, err := f.o.Actors.Get(ctx, a.Actor, allowCached)
	if err != nil {
		return err
	}
	consent := activitypub.Builder{At: f.o.At}.Consent(a, authorization)
	body, err := activitypub.Encode(consent)
	if err != nil {
		return err
	}
	return f.o.Letters.Post(ctx, actor.Inbox, consent.Actor, body)
}
