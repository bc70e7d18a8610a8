package publish

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"strings"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
)

// An authorization is the proof that a remote user may quote a local post, or list a local actor in a
// collection (see activitypub.Authorization). That post or actor is its "target".
//
// An authorization is not stored. Its URL is that of its target, followed by AuthorizationSegment
// and a token. The token holds the URL of the remote post or collection, and a MAC that proves that
// this instance has issued it. Each request checks the target again, so an authorization ends as soon
// as its target is deleted or is no longer public.

const (
	// AuthorizationSegment is the last but one segment in the path of an authorization.
	AuthorizationSegment = "authorizations"

	// authorizationSecret is the name under which the catalog stores the MAC's key.
	authorizationSecret = "authorizations"
	macBytes            = 16
)

// Authorize returns the consent to an interaction, which is a remote post that quotes the target, or
// a remote collection that lists it. It returns catalog.ErrNotFound unless the target is the ID of a
// public video, of a channel's post about one, of an account or of a channel.
func (p *Publisher) Authorize(ctx context.Context, target, interaction string) (*activitypub.Authorization, error) {
	actor, err := p.authorOf(ctx, target)
	if err != nil {
		return nil, err
	}
	secret, err := p.store.Secret(ctx, authorizationSecret, rand.Text)
	if err != nil {
		return nil, err
	}
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(target + " " + interaction))
	encode := base64.RawURLEncoding.EncodeToString
	token := encode([]byte(interaction)) + "." + encode(mac.Sum(nil)[:macBytes])
	return p.build.Authorization(target+"/"+AuthorizationSegment+"/"+token, actor, target, interaction), nil
}

// Authorization returns the authorization with the given ID, or catalog.ErrNotFound if Authorize has
// not issued it, or would not issue it now.
func (p *Publisher) Authorization(ctx context.Context, id string) (*activitypub.Authorization, error) {
	target, token, _ := strings.Cut(id, "/"+AuthorizationSegment+"/")
	encoded, _, _ := strings.Cut(token, ".")
	interaction, err := base64.RawURLEncoding.DecodeString(encoded)
	if err != nil {
		return nil, catalog.ErrNotFound
	}
	a, err := p.Authorize(ctx, target, string(interaction))
	if err != nil {
		return nil, err
	}
	if !hmac.Equal([]byte(a.ID), []byte(id)) {
		return nil, catalog.ErrNotFound
	}
	return a, nil
}

// authorOf returns the actor that can consent for the target of an interaction.
func (p *Publisher) authorOf(ctx context.Context, target string) (string, error) {
	place, ok := p.At().Place(target)
	if !ok {
		return "", catalog.ErrNotFound
	}
	if place.Kind == activitypub.VideoPlace {
		return p.authorOfPost(ctx, place)
	}
	actor, err := p.Actor(ctx, place.Name)
	if err != nil {
		return "", err
	}
	if actor.ID != target || !actor.Discoverable { // the target may be another URL with that name, such as an inbox
		return "", catalog.ErrNotFound
	}
	return actor.ID, nil
}

// authorOfPost is authorOf for a video, or for a channel's post about it.
func (p *Publisher) authorOfPost(ctx context.Context, place activitypub.Place) (string, error) {
	v, err := p.store.Video(ctx, place.Name)
	if err != nil {
		return "", err
	}
	switch {
	case v.UUID != place.Name, !v.Privacy.IsFederated(): // a video's ID always has its full UUID
		return "", catalog.ErrNotFound
	case len(place.Below) == 0: // the video itself; a post's URL continues with "/posts/ID"
		return p.At().Account(v.Channel.Account.Name), nil
	case len(place.Below) != 2 || place.At(0) != "posts":
		return "", catalog.ErrNotFound
	}
	post, err := p.Post(ctx, &v, place.At(1))
	if err != nil {
		return "", err
	}
	return post.AttributedTo, nil
}
