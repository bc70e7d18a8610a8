package flows

import (
	"context"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
)

// Authorizer gives the consent that Mastodon requests before a user quotes a local post or lists a
// local actor in a collection. publish.Publisher implements it.
type Authorizer interface {
	// Authorize consents to an interaction (the remote post or collection) with a target (the local
	// post or actor). It returns catalog.ErrNotFound if the target is not public.
	Authorize(ctx context.Context, target, interaction string) (*activitypub.Authorization, error)
}

// handleConsentRequest accepts a request to quote a public post, or to list an actor in a
// collection. It does not answer if the target is unknown or not public, so as not to reveal
// whether the target exists.
func (f *Flows) handleConsentRequest(ctx context.Context, a *activitypub.Activity) error {
	if f.o.Authorizer == nil {
		return nil
	}
	authorization, err := f.o.Authorizer.Authorize(ctx, a.Object.ID(), a.Instrument)
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	// Authorize chooses the type from the target: a quote for a post, and a listing for an actor.
	// Ignore a mismatched request, such as one to quote an actor.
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
