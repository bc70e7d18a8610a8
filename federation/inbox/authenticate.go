package inbox

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"shoal/federation/activitypub"
	"shoal/federation/httpsig"
	"shoal/federation/ldsig"
	"shoal/internal/network/fetch"
)

// An activity can have two signatures. The HTTP signature proves who delivered the request (the
// sender). The optional linked-data signature inside the body proves who wrote the activity (the
// actor), and a.Creator is set if there is one. The sender and the actor differ if one instance
// forwards the activity of another.

// errActor means that an activity could not be proven to come from its actor.
var errActor = errors.New("activity was not signed by its actor")

// authenticate authenticates an activity and returns the actor that delivered it. The returned
// sender is "" if the activity should be acknowledged but ignored.
func (in *Inbox) authenticate(r *http.Request, body []byte, a *activitypub.Activity, keys keyFetcher) (sender string, _ error) {
	v := httpsig.Verifier{Keys: keys, Now: in.o.Now, Host: in.o.Host, MinBits: in.o.MinBits}
	signer, err := v.Verify(r.Context(), r, body)
	// Mastodon names no actor in this request (feature_request_serializer.rb).
	if a.Type == activitypub.TypeFeatureRequest && a.Actor == "" {
		a.Actor = signer.Owner
	}
	if err != nil {
		deletesOwnActor := a.Type == activitypub.TypeDelete && a.Actor != "" && a.Object.ID() == a.Actor
		if deletesOwnActor { // its key may be gone
			return in.authenticateDeletion(r.Context(), a.Actor, keys), nil
		}
		return "", err
	}
	if isForwarded := a.Actor != signer.Owner; isForwarded {
		if activitypub.HostOf(a.Actor) == in.o.Host {
			return "", nil // a local activity forwarded back to this instance
		}
		// Only the actor's linked-data signature can prove who wrote it.
		return signer.Owner, in.verifyLDSignature(r.Context(), body, a.Actor, keys)
	}
	// The actor delivered the activity itself, so it is authentic. If its linked-data signature does not
	// verify, followers would reject that signature too. Clearing Creator keeps the activity from being
	// forwarded to them.
	if a.Creator != "" && isForwardable(a) {
		if err := in.verifyLDSignature(r.Context(), body, a.Actor, keys); err != nil {
			a.Creator = ""
		}
	}
	return signer.Owner, nil
}

// authenticateDeletion authenticates a Delete in which an actor deletes itself. The signature
// cannot be verified, because the key was deleted with the actor. It returns the actor's ID if the
// actor's host confirms the deletion, and "" otherwise.
func (in *Inbox) authenticateDeletion(ctx context.Context, actor string, keys keyFetcher) (sender string) {
	name, _, err := httpsig.KeyName(actor)
	if err != nil {
		return ""
	}
	if name != actor { // the ID is not in normal form, for example because it has a fragment
		return ""
	}
	// Refetch the actor, to see whether its host reports it as gone.
	const refresh = true
	if _, _, err := keys.Key(ctx, name, refresh); fetch.IsGone(err) {
		return actor
	}
	return ""
}

// verifyLDSignature verifies that an activity has a valid linked-data signature by actor.
func (in *Inbox) verifyLDSignature(ctx context.Context, body []byte, actor string, keys keyFetcher) error {
	doc, err := ldsig.Read(body)
	if err != nil {
		return fmt.Errorf("%w: %w", errActor, err)
	}
	if !doc.Expires.IsZero() && doc.Expires.Before(in.o.Now()) {
		return fmt.Errorf("%w: signature expired at %v", errActor, doc.Expires)
	}
	name, _, err := httpsig.KeyName(doc.Creator)
	if err != nil {
		return fmt.Errorf("%w: %w", errActor, err)
	}
	// Try the cached key first, and then a fresh key in case the actor has replaced it.
	for _, refresh := range []bool{false, true} {
		owner, key, err := keys.Key(ctx, name, refresh)
		switch {
		case errors.Is(err, httpsig.ErrKeyUnavailable):
			return err
		case err != nil:
			return fmt.Errorf("%w: %w", errActor, err)
		case owner != actor:
			return fmt.Errorf("%w: signed by %.200s", errActor, owner)
		}
		err = doc.Verify(key, in.o.MinBits)
		if err == nil {
			return nil
		}
		// Continue with a fresh key only if the cached key did not match the signature.
		if refresh || !errors.Is(err, ldsig.ErrSignature) {
			return fmt.Errorf("%w: %w", errActor, err)
		}
	}
	return errActor
}

func authStatus(err error) int {
	if errors.Is(err, errActor) {
		return http.StatusForbidden
	}
	return httpsig.Status(err)
}

// publicErrors lists the errors whose text is safe to send to the client. Their underlying causes
// are not sent, because they may reveal details of this node's network.
var publicErrors = []error{
	errActor, errBusy, httpsig.ErrMalformed, httpsig.ErrUnsigned, httpsig.ErrAlgorithm, httpsig.ErrSkew, httpsig.ErrDigest, httpsig.ErrHost,
	httpsig.ErrSignature, httpsig.ErrKeyUnavailable, httpsig.ErrKey,
}

func publicMessage(err error) string {
	for _, e := range publicErrors {
		if errors.Is(err, e) {
			return e.Error()
		}
	}
	return "the signature could not be verified"
}
