// Package grants is the registry of everything that gives access or sends data somewhere, such as a
// stream key, a role or a webhook.
//
// Each feature declares its kinds of grant, and what happens to them when a crew member or an
// administrator leaves, a node is stolen or a backup is restored. See docs/design/grants.md.
package grants

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	"shoal/internal/media"
)

// ErrKept is wrapped by the error of Kind.Revoke if a grant cannot be revoked, such as a stream key
// from the configuration file. An event then leaves the grant to its owner.
var ErrKept = errors.New("the grant cannot be revoked")

// Kind declares one kind of grant.
type Kind struct {
	// Name identifies the kind in the API and in stored fingerprints, so it must never change.
	Name string
	// StoredAs, if set, replaces Name when a grant's ID is computed. Shoal 0.5.0 stored some kinds
	// under one shared name, and their IDs must stay the same.
	StoredAs string
	// ActsByItself means that a grant broadcasts or sends data without anyone using it.
	ActsByItself bool
	// IsStreamSecret means that Event.KeepStreamKeys spares the kind.
	IsStreamSecret bool

	// List returns the grants in the order of revocation.
	List func(context.Context, View) ([]Grant, error)
	// Revoke ends a grant that List has just returned. Whatever is connected through the grant must
	// notice that in the replicated state. If the grant is gone, the error may be catalog.ErrNotFound.
	Revoke func(context.Context, Revocation) error
	// Suspend is like Revoke, but lets the stream's owner resume the grant. SuspendOwn needs it.
	Suspend func(context.Context, Revocation) error

	// These say what happens to the kind's grants when a crew member leaves, an administrator
	// leaves, a node is stolen, or a backup is restored.
	CrewLeft, AdminLeft, Theft, Restore Action

	// AdviceIfRevoked and AdviceIfKept are the kind's entries in the checklist after a theft.
	AdviceIfRevoked, AdviceIfKept Advice
}

// Advice is an entry of the checklist after a theft. The zero value means none.
type Advice struct {
	Item string // the name by which the admin page finds a translation
	Text string
}

// NewLinks is the Kind.AdviceIfRevoked of a stream's links.
var NewLinks = Advice{
	Item: "newLinks",
	Text: "Send out the new links and passwords for presenters, interpreters and captioners, " +
		"and update any buttons that use a control link.",
}

// CameraPasswords is the Kind.AdviceIfKept of sources.
var CameraPasswords = Advice{
	Item: "cameras",
	Text: "Change the passwords of cameras and of other servers' streams, including those in radio schedules.",
}

// Validate reports what a declaration lacks.
func (k *Kind) Validate() error {
	var errs []error
	if k.Name == "" || k.List == nil || k.Revoke == nil {
		errs = append(errs, fmt.Errorf("kind %q needs Name, List and Revoke", k.Name))
	}
	for _, event := range EventTypes {
		action := k.On(event)
		if action == (Action{}) {
			errs = append(errs, fmt.Errorf("kind %q declares no action for %q", k.Name, event))
		}
		if action == SuspendOwn && k.Suspend == nil {
			errs = append(errs, fmt.Errorf("kind %q needs Suspend", k.Name))
		}
	}
	return errors.Join(errs...)
}

// On returns the kind's action for a type of event.
func (k *Kind) On(event EventType) Action {
	switch event {
	case CrewLeft:
		return k.CrewLeft
	case AdminLeft:
		return k.AdminLeft
	case Theft:
		return k.Theft
	case Restore:
		return k.Restore
	}
	return Action{}
}

// Grant is one key, link, role or address. Kind.List fills in all fields but Kind and ID.
type Grant struct {
	Kind *Kind
	// ID is the grant's fingerprint. It is not secret, is the same on all nodes, and changes with Version.
	ID string

	// Subject names what the grant belongs to, such as a stream or a user. Item distinguishes the
	// grant from the subject's other grants. Version changes when the grant is replaced. Item and
	// Version may be secret, so they must not be shown or logged.
	Subject, Item, Version string
	// Label tells a person which grant this is, such as a name or a host. It may be empty.
	Label string

	Place

	Author  int64 // the user who created or entered it; 0 if that is not recorded
	ByAdmin bool  // an administrator entered it; only SuspendOwn needs this
	// Off means that the grant is turned off, which counts as revoked. Its secrets are still stored.
	Off bool
	// Suspended means that Kind.Suspend has ended the grant.
	Suspended bool

	Advice []Advice // entries in the checklist after a theft, besides those of the kind
}

// Place is the stream, video or channel to which a grant belongs. It is zero for the whole instance.
type Place struct {
	Stream  media.LiveID // empty for a channel
	Title   string       // of the stream or the channel
	Channel int64
	Owner   int64 // the channel's user
	// Ended marks a one-time stream that has become a replay, but can continue with its grants.
	Ended bool
}

// works reports whether a grant can be used now.
func (g Grant) works() bool { return !g.Off && !g.Suspended && !g.Ended }

// Revocation is the argument of Kind.Revoke.
type Revocation struct {
	*Registry
	Grant Grant
	Event Event // zero if a person revokes the grant
}

// HasSameAuthor reports whether an address in a stream's settings was entered by the same author as
// r.Grant, so that an event treats both alike. It is a streamconfig.AuthorFilter.
func (r Revocation) HasSameAuthor(addedBy int64, byAdmin bool) bool {
	return addedBy == r.Grant.Author && byAdmin == r.Grant.ByAdmin
}

// DeleteStreamSetting returns a Kind.Revoke that deletes a setting of the grant's stream.
func DeleteStreamSetting(name string) func(context.Context, Revocation) error {
	return func(ctx context.Context, r Revocation) error { return r.Settings.Delete(ctx, r.Grant.Stream, name) }
}

// DeleteSiteSetting is a Kind.Revoke that deletes the instance-wide setting that the grant's
// Subject names, as in the grants that InSite lists.
func DeleteSiteSetting(ctx context.Context, r Revocation) error {
	return r.SiteConfig.Delete(ctx, r.Grant.Subject)
}

// Tuple combines several values into a Grant.Version.
func Tuple(values ...any) string {
	text, _ := json.Marshal(values) // they come from stored JSON
	return string(text)
}

// Host returns the part of a URL that can be a Grant.Label.
func Host(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Host
}
