package rest

import (
	"errors"
	"net/http"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
)

// meOperations lists the routes for the logged-in user's own account.
func (a *API) meOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{ID: "getMe", Method: "GET", Path: "/users/me", Access: api.User, Summary: "Get the current user."}, a.getMe),
		handle(api.Operation{
			ID:       "updateMe",
			Method:   "PUT",
			Path:     "/users/me",
			Access:   api.User,
			Resource: meResource,
			Summary:  "Update your account. Changing the password logs out all other sessions.",
		}, a.putMe),
		handle(api.Operation{
			ID:      "listMyVideos",
			Method:  "GET",
			Path:    "/users/me/videos",
			Access:  api.User,
			Summary: "List your videos and live streams, regardless of privacy.",
		}, a.getMyVideos),
		handle(api.Operation{
			ID:      "getMyQuota",
			Method:  "GET",
			Path:    "/users/me/video-quota-used",
			Access:  api.User,
			Summary: "Get your video quota usage.",
		}, a.getMyQuota),
	}
}

func (a *API) getMe(c *call, _ *None, _ *None) (shape.User, error) {
	s, err := c.fullUser(c.User)
	if err == nil {
		s.NotificationSettings, err = c.notificationSettings()
	}
	if err != nil {
		return s, err
	}
	s.VideoChannelCollaborations = []shape.Channel{}
	err = c.eachMembership(func(m *catalog.CrewMember, ch *catalog.Channel) {
		if m.Accepted {
			s.VideoChannelCollaborations = append(s.VideoChannelCollaborations, c.channelOf(ch))
		}
	})
	return s, err
}

func (a *API) putMe(c *call, _ *None, b *shape.MeChange) (None, error) {
	// Ignore an unchanged email address, so that sending it does not require the password.
	if b.Email != nil && *b.Email == c.User.Email {
		b.Email = nil
	}
	if (b.Password != nil || b.Email != nil) && b.CurrentPassword == nil {
		return None{}, api.Invalid("currentPassword", "is required")
	}
	change := catalog.UserChange{Email: b.Email, Display: b.DisplayName, Description: b.Description.Pointer()}
	if b.Password != nil {
		return None{}, wrongPasswordAs401(c.changePassword(*b.CurrentPassword, *b.Password, "password", change))
	}
	if b.Email != nil {
		if err := c.verifyPassword(*b.CurrentPassword); err != nil {
			return None{}, wrongPasswordAs401(err)
		}
	}
	if b.DisplayName == nil && !b.Description.Set && b.Email == nil {
		return None{}, nil
	}
	_, err := a.catalog.UpdateUser(c.Context(), c.User.ID, change)
	return None{}, err
}

// wrongPasswordAs401 converts a wrong-password error to status 401, which PeerTube's clients
// expect.
func wrongPasswordAs401(err error) error {
	if errors.Is(err, auth.ErrInvalidCredentials) {
		return api.CodeErrorf(http.StatusUnauthorized, codeInvalidGrant, "Current password is incorrect.")
	}
	return err
}

// changePassword sets the caller's password and applies the other updates in change. The field
// argument is the new password's field name in the request body, for error messages.
func (c *call) changePassword(current, newPassword, field string, change catalog.UserChange) error {
	token := auth.AccessTokenFromRequest(c.Request)
	_, err := c.api.auth.ChangePassword(c.Context(), token, current, newPassword, api.RemoteAddr(c.Request), change)
	if errors.Is(err, auth.ErrPasswordLength) {
		return api.Invalid(field, "must have 6 to 255 characters")
	}
	return err
}

// verifyPassword verifies the caller's password by logging in and out again, so that the login rate
// limit applies.
func (c *call) verifyPassword(password string) error {
	tokens, err := c.api.auth.LogIn(c.Context(), c.User.Name, password, api.RemoteAddr(c.Request))
	if err != nil {
		return err
	}
	return c.api.auth.LogOut(c.Context(), tokens.Access)
}

// myVideosQuery is the query for listing the caller's videos.
type myVideosQuery struct {
	page
	Sort      string `json:"sort" rule:"line,max=40" doc:"Accepts the same values as other video lists."`
	Search    string `json:"search" rule:"line,max=255"`
	IsLive    *bool  `json:"isLive"`
	ChannelID *int64 `json:"channelId" rule:"min=1"`
	SkipCount bool   `json:"skipCount"`

	PrivacyOneOf []int64 `json:"privacyOneOf" rule:"max=5" enum:"1,2,3,4,5"`

	ExceptTracks          bool `json:"exceptTracks" doc:"Leave out private audio uploads without an original publication date, which /api/v1/shoal/tracks lists."`
	IncludeCollaborations bool `json:"includeCollaborations" doc:"Include the channels in whose crew you are."`
}

func (a *API) getMyVideos(c *call, q *myVideosQuery, _ *None) (shape.Page[shape.Video], error) {
	f := catalog.VideoFilter{
		Viewer:       c.Viewer(),
		OwnedBy:      c.User.ID,
		States:       allStates(),
		IsLive:       q.IsLive,
		Search:       q.Search,
		Sort:         q.Sort,
		ExceptTracks: q.ExceptTracks,
	}
	f.Start, f.Count = q.bounds()
	for _, p := range q.PrivacyOneOf {
		f.Privacies = append(f.Privacies, catalog.Privacy(p))
	}
	if q.IncludeCollaborations {
		f.OrCrew = c.User.Crew
	}
	if q.ChannelID != nil {
		ch, err := a.catalog.ChannelByID(c.Context(), *q.ChannelID)
		if err != nil {
			return shape.Page[shape.Video]{}, api.ConvertNotFound(err, "Video channel not found")
		}
		f.Channel = ch.Name
	}
	videos, total, err := a.catalog.Videos(c.Context(), f)
	if err == nil {
		err = c.loadTallies(videos)
	}
	return pageReply(&q.page, q.SkipCount, total, videos, c.managedVideo), err
}

func (a *API) getMyQuota(c *call, _ *None, _ *None) (shape.QuotaUsed, error) {
	total, today, err := a.catalog.UsedBytes(c.Context(), c.User.ID)
	return shape.QuotaUsed{VideoQuotaUsed: total, VideoQuotaUsedDaily: today}, err
}
