package api

import (
	"net/http"
	"strconv"

	"shoal/internal/catalog/auth"
)

// Subject is the type of resource, such as a video or a channel, that the {id} parameter of a path
// identifies.
type Subject struct {
	Description string // describes the {id} parameter in the OpenAPI document
	// Load, if set, runs before the handler and stores the resource in the call. It rejects a
	// caller who may not see the resource. If the operation's Access is Owner, it also rejects a
	// caller who may not manage the resource.
	Load func(c *Call, id string) error
}

// Subjects for the resources in the catalog.
var (
	VideoSubject   = &Subject{"Video ID, UUID, short UUID or alias.", func(c *Call, id string) error { return c.loadVideo(id, false) }}
	LiveSubject    = &Subject{"Live stream ID, UUID, short UUID or alias.", func(c *Call, id string) error { return c.loadVideo(id, true) }}
	ChannelSubject = &Subject{"Channel handle: name or name@host.", (*Call).loadChannel}
	AccountSubject = &Subject{"Account handle: name or name@host.", (*Call).loadAccount}
	UserSubject    = &Subject{"User ID.", (*Call).loadUser}
)

// CheckOwner returns a 403 error if the operation's Access is Owner and the argument says that the
// caller may not manage the resource in the path.
func (c *Call) CheckOwner(mayManage bool) error {
	if c.Op.Access == Owner && !mayManage {
		return Errorf(http.StatusForbidden, "You don't have permission to manage another user's content.")
	}
	return nil
}

// loadVideo is the Subject.Load function of videos and live streams.
func (c *Call) loadVideo(id string, mustBeLive bool) (err error) {
	c.Video, err = c.Server.Catalog.Video(c.Context(), id)
	switch {
	case err != nil:
		return ConvertNotFound(err, "Video not found")
	case mustBeLive && !c.Video.IsLive:
		return Errorf(http.StatusNotFound, "Live video not found")
	case c.Op.SkipVideoCheck:
		return nil
	case c.Op.Access != Owner:
		return c.CheckVideo(&c.Video, id)
	}
	return c.CheckOwner(c.CanManage(&c.Video))
}

func (c *Call) loadChannel(id string) (err error) {
	if c.Channel, err = c.Server.Catalog.Channel(c.Context(), c.LocalName(id)); err != nil {
		return ConvertNotFound(err, "Video channel not found")
	}
	return c.CheckOwner(auth.CanEditChannel(c.Caller(), &c.Channel))
}

func (c *Call) loadAccount(id string) (err error) {
	if c.Account, err = c.Server.Catalog.Account(c.Context(), c.LocalName(id)); err != nil {
		return ConvertNotFound(err, "Account not found")
	}
	// No caller may manage an account through an operation that requires Owner access.
	return c.CheckOwner(false)
}

func (c *Call) loadUser(id string) error {
	n, err := strconv.ParseInt(id, 10, 64)
	if err != nil {
		return Errorf(http.StatusNotFound, "User not found")
	}
	if c.TargetUser, err = c.Server.Catalog.User(c.Context(), n); err != nil {
		return ConvertNotFound(err, "User not found")
	}
	if !auth.CanManage(c.Caller(), c.TargetUser) {
		return CodeErrorf(http.StatusForbidden, CodeAdminRequired, "Only administrators can manage moderators and other administrators.")
	}
	return nil
}
