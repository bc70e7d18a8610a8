package actors

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"shoal/federation/activitypub"
	"shoal/internal/network/fetch"
)

// maxJRDSize limits the size of WebFinger and NodeInfo discovery responses.
const maxJRDSize = 64 << 10

// Finger looks up an actor with WebFinger (RFC 7033). The handle has the form "name@host".
func (a *Actors) Finger(ctx context.Context, handle string) (*activitypub.Actor, error) {
	name, host, ok := activitypub.ParseHandle(handle)
	if !ok {
		return nil, fmt.Errorf("%w: invalid handle %.200q, expected name@example.org", ErrRefused, handle)
	}
	id, err := a.resolveHandle(ctx, "acct:"+name+"@"+host, false)
	if err != nil {
		return nil, err
	}
	return a.Get(ctx, id, false)
}

// resolveHandle resolves "acct:name@host" to an actor ID, using the cache.
func (a *Actors) resolveHandle(ctx context.Context, account string, refresh bool) (string, error) {
	return a.byHandle.get(ctx, account, refresh, func(ctx context.Context) (string, int, error) {
		id, err := a.queryWebFinger(ctx, account)
		return id, len(id), err
	})
}

func (a *Actors) queryWebFinger(ctx context.Context, account string) (string, error) {
	name, host, ok := activitypub.ParseHandle(account)
	if !ok {
		return "", fmt.Errorf("%w: invalid account %.200q", ErrRefused, account)
	}
	endpoint := a.baseURL(host) + "/.well-known/webfinger?resource=" + url.QueryEscape("acct:"+name+"@"+host)
	links, err := a.fetchJRD(ctx, host, endpoint, "application/jrd+json, application/json")
	if err != nil {
		return "", err
	}
	id := links.Link(activitypub.RelSelf)
	if activitypub.HostOf(id) == "" {
		return "", fmt.Errorf("%w: %.200s has no actor for %.200s", ErrRefused, host, account)
	}
	return id, nil
}

// Instance returns a host's instance actor. It follows the link in the host's NodeInfo, and falls
// back to the account "peertube". It returns ErrNoInstance if the host has neither. Discovery is
// not cached, because an admin may be retrying right after the remote host was fixed.
func (a *Actors) Instance(ctx context.Context, host string) (*activitypub.Actor, error) {
	host = strings.ToLower(host)
	id, err := a.nodeInfoActorID(ctx, host)
	if err == nil && id == "" {
		id, err = a.queryWebFinger(ctx, "acct:"+activitypub.InstanceName+"@"+host)
	}
	var found *activitypub.Actor
	if err == nil {
		found, err = a.Get(ctx, id, false)
	}
	switch {
	// The host has answered, but with a missing or invalid document, so it is not an instance.
	case err != nil && (fetch.IsGone(err) || errors.Is(err, ErrRefused)):
		return nil, fmt.Errorf("%w: %w", ErrNoInstance, err)
	case err != nil:
		return nil, err
	}
	if actorHost := activitypub.HostOf(found.ID); actorHost != host {
		return nil, fmt.Errorf("%w: host identifies itself as %.200s", ErrNoInstance, actorHost)
	}
	return found, nil
}

// nodeInfoActorID returns the ID of the instance actor named in a host's NodeInfo, or "".
func (a *Actors) nodeInfoActorID(ctx context.Context, host string) (string, error) {
	links, err := a.fetchJRD(ctx, host, a.baseURL(host)+"/.well-known/nodeinfo", "application/json")
	switch {
	// A missing or invalid NodeInfo is not an error, because the caller then tries WebFinger.
	case fetch.IsGone(err), errors.Is(err, ErrRefused):
		return "", nil
	case err != nil:
		return "", err
	}
	return links.Link(activitypub.RelApplication), nil
}

// fetchJRD fetches a JSON Resource Descriptor, the response format of WebFinger and NodeInfo
// discovery. As in PeerTube, the request is unsigned.
func (a *Actors) fetchJRD(ctx context.Context, host, url, accept string) (*activitypub.JRD, error) {
	if host == a.o.At.Host() {
		return nil, fmt.Errorf("%.200s: %w", host, ErrOurs)
	}
	resp, err := a.o.Client.Do(ctx, fetch.Request{URL: url, Accept: accept, Limit: maxJRDSize})
	if err != nil {
		return nil, err
	}
	links, err := activitypub.DecodeJRD(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("%w: %.200s: %w", ErrRefused, host, err)
	}
	return links, nil
}

// baseURL returns the base URL for a host name.
func (a *Actors) baseURL(host string) string {
	if a.o.Plain {
		return "http://" + host
	}
	return "https://" + host
}
