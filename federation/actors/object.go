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

// Object fetches an object by ID. The returned object's ID must be the URL from which it was
// fetched. If the response claims another URL on the same host, Object fetches that URL once. The
// result is not otherwise validated (see activitypub.Rules) and is not cached.
func (a *Actors) Object(ctx context.Context, id string) (activitypub.Object, error) {
	o, _, err := a.fetchObject(ctx, id, fetch.DefaultLimit)
	return o, err
}

// fetchObject is like Object with a limit on the response size. It also returns the document's size
// in bytes.
func (a *Actors) fetchObject(ctx context.Context, id string, limit int64) (activitypub.Object, int, error) {
	id, _, _ = strings.Cut(id, "#")
	o, sizeBytes, err := a.fetchDocument(ctx, id, limit)
	if err != nil {
		return o, sizeBytes, err
	}
	if o.ObjectID() == id {
		return o, sizeBytes, nil
	}
	claimedID := o.ObjectID()
	if !activitypub.SameHost(claimedID, id) {
		return nil, 0, fmt.Errorf("%w: %.200s has mismatched id %.200q", ErrRefused, id, claimedID)
	}
	if o, sizeBytes, err = a.fetchDocument(ctx, claimedID, limit); err != nil {
		return nil, 0, err
	}
	if o.ObjectID() != claimedID {
		return nil, 0, fmt.Errorf("%w: %.200s has mismatched id %.200q", ErrRefused, claimedID, o.ObjectID())
	}
	return o, sizeBytes, nil
}

// doConfirming404 sends a request for an object. Callers treat a 404 error as a deletion, but a
// reverse proxy may also send a 404 while the instance restarts. After a 404, the function
// therefore checks that the instance is up by fetching its NodeInfo, and then repeats the request.
// If that check fails, it returns an error that does not count as a deletion.
func (a *Actors) doConfirming404(ctx context.Context, host string, r fetch.Request) (*fetch.Response, error) {
	resp, err := a.o.Client.Do(ctx, r)
	var statusErr *fetch.StatusError
	isNotFound := errors.As(err, &statusErr) && statusErr.Status == http.StatusNotFound
	if !isNotFound {
		return resp, err
	}
	// The error is formatted with %v instead of %w, so that callers do not treat the object as
	// deleted.
	inconclusive := fmt.Errorf("instance discovery failed for %.200s: %v", host, err)
	links, linksErr := a.fetchJRD(ctx, host, a.baseURL(host)+"/.well-known/nodeinfo", "application/json")
	if linksErr != nil {
		return nil, inconclusive
	}
	// If NodeInfo still lists the requested URL as the instance actor, that actor was not deleted.
	if links.Link(activitypub.RelApplication) == r.URL {
		return nil, inconclusive
	}
	return a.o.Client.Do(ctx, r)
}

// fetchDocument fetches an object as the instance actor. It also returns the size in bytes.
func (a *Actors) fetchDocument(ctx context.Context, url string, limit int64) (activitypub.Object, int, error) {
	host := activitypub.HostOf(url)
	if host == a.o.At.Host() {
		return nil, 0, fmt.Errorf("%.200s: %w", url, ErrOurs)
	}
	resp, err := a.doConfirming404(ctx, host, fetch.Request{URL: url, Accept: activitypub.Accept, Limit: limit, Sign: a.o.Sign})
	if err != nil {
		return nil, 0, err
	}
	if finalHost := strings.ToLower(resp.URL.Host); finalHost != host {
		return nil, 0, fmt.Errorf("%w: %.200s redirects to %.200s", ErrRefused, url, finalHost)
	}
	// Check the content type, because a host may also serve files that its users uploaded. Such
	// files must not be accepted as the host's own objects.
	switch contentType, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type")); contentType {
	case "application/activity+json", "application/ld+json":
	default:
		return nil, 0, fmt.Errorf("%w: %.200s has unexpected content type %.80q", ErrRefused, url, contentType)
	}
	o, err := activitypub.Decode(resp.Body)
	if err != nil {
		return nil, 0, fmt.Errorf("%w: %.200s: %w", ErrRefused, url, err)
	}
	return o, len(resp.Body), nil
}
