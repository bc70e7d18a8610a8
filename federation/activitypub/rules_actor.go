package activitypub

import (
	"regexp"

	"shoal/federation/httpsig"
)

const (
	minSummaryLength = 3
	maxSummaryLength = 1000

	maxUsernameLength    = 120
	maxDisplayNameLength = 120
)

// usernamePattern matches a valid preferredUsername.
var usernamePattern = regexp.MustCompile(`^[A-Za-z0-9\-_.:]+$`)

// Actor validates an actor. requestedURL is the URL from which it was fetched, or "" for a local
// actor. Actor also normalizes the document. The summary is dropped if too short and truncated if
// too long, and the name defaults to the username.
func (r Rules) Actor(a *Actor, requestedURL string) error {
	var v validation
	switch a.Type {
	case TypePerson, TypeApplication, TypeGroup, TypeService, TypeOrganization:
	default:
		v.require(false, "type")
	}
	v.require(r.validURL(a.ID), "id")
	v.require(requestedURL == "" || SameHost(a.ID, requestedURL), "id (host differs from the requested URL)")
	v.require(r.validURL(a.Inbox) && SameHost(a.ID, a.Inbox), "inbox")
	v.require(usernamePattern.MatchString(a.PreferredUsername) && len(a.PreferredUsername) <= maxUsernameLength, "preferredUsername")
	v.require(r.validOptionalURL(a.URL), "url")
	v.require(r.validURL(a.PublicKey.ID) && SameHost(a.ID, a.PublicKey.ID), "publicKey.id")
	v.require(a.PublicKey.Owner == a.ID, "publicKey.owner")
	_, err := httpsig.ParsePublicKey(a.PublicKey.PEM)
	v.require(err == nil, "publicKey.publicKeyPem")
	v.require(a.Endpoints == nil || r.validOptionalURL(a.Endpoints.SharedInbox), "endpoints.sharedInbox")
	for field, u := range map[string]string{
		"outbox": a.Outbox, "followers": a.Followers, "following": a.Following, "playlists": a.Playlists,
	} {
		v.require(r.validOptionalURL(u), field)
	}
	if a.Type == TypeGroup {
		v.require(r.hasOwner(a), "attributedTo (must include a Person on the same host)")
	}
	if err := v.err(a); err != nil {
		return err
	}
	a.Name = truncate(a.Name, maxDisplayNameLength)
	if a.Name == "" {
		a.Name = a.PreferredUsername
	}
	a.Summary = truncate(a.Summary, maxSummaryLength)
	if !lengthWithin(a.Summary, minSummaryLength, maxSummaryLength) {
		a.Summary = ""
	}
	a.Support = truncate(a.Support, maxSummaryLength)
	a.Icon, a.Image = r.validImages(a.Icon), r.validImages(a.Image)
	return nil
}

// hasOwner reports whether a Group is attributed to a Person on the same host. A bare URL has no
// type and is assumed to be a Person. The result is false if any attribution has an invalid URL.
func (r Rules) hasOwner(a *Actor) bool {
	found := false
	for _, owner := range a.AttributedTo {
		if !r.validURL(owner.ID) {
			return false
		}
		if (owner.Type == TypePerson || owner.Type == "") && SameHost(a.ID, owner.ID) {
			found = true
		}
	}
	return found
}

// validImages returns the images that have a valid URL and a supported or unspecified media type.
func (r Rules) validImages(images []Image) []Image {
	var out []Image
	for _, image := range images {
		switch image.MediaType {
		case "image/png", "image/gif", "image/webp", "image/jpeg", "image/jpg", "":
			if r.validURL(image.URL) {
				out = append(out, image)
			}
		}
	}
	return out
}
