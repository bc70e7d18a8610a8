package rest

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/avatars"
)

// sessionOperations lists the routes for the web UI's login sessions, which keep their tokens in
// cookies.
func (a *API) sessionOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:       "logIn",
			Method:   "POST",
			Path:     "/session",
			SkipAuth: true,
			Summary:  "Log in from a browser. Tokens are returned as HttpOnly cookies.",
		}, a.postSession),
		handle(api.Operation{
			ID:       "refreshSession",
			Method:   "POST",
			Path:     "/session/refresh",
			SkipAuth: true,
			Summary:  "Refresh a browser session using its cookie.",
		}, a.postRefresh),
		handle(api.Operation{
			ID:      "getSession",
			Method:  "GET",
			Path:    "/session",
			Access:  api.User,
			Summary: "Get the current user.",
		}, a.getSession),
		handle(api.Operation{ID: "logOut", Method: "DELETE", Path: "/session", SkipAuth: true, Summary: "Log out."}, a.deleteSession),
		handle(api.Operation{
			ID:      "changePassword",
			Method:  "PUT",
			Path:    "/password",
			Access:  api.User,
			Summary: "Change your password and log out all other sessions.",
		}, a.putPassword),
	}
}

func (a *API) postSession(c *call, _ *None, b *shape.LogIn) (shape.Me, error) {
	tokens, err := a.auth.LogIn(c.Context(), b.Username, b.Password, api.RemoteAddr(c.Request))
	if err != nil {
		return shape.Me{}, err
	}
	return c.startSession(tokens)
}

func (a *API) postRefresh(c *call, _ *None, _ *None) (shape.Me, error) {
	tokens, err := a.auth.Refresh(c.Context(), auth.RefreshTokenFromRequest(c.Request))
	if err != nil {
		return shape.Me{}, err
	}
	return c.startSession(tokens)
}

// startSession sets the session cookies and returns the logged-in user.
func (c *call) startSession(tokens auth.TokenPair) (shape.Me, error) {
	auth.SetCookies(c.Writer, c.Request, tokens)
	c.User = &tokens.User
	return c.me()
}

func (a *API) getSession(c *call, _ *None, _ *None) (shape.Me, error) { return c.me() }

// UseUpdateCheck sets whether administrators are offered the check for updates.
func (a *API) UseUpdateCheck(isAvailable bool) { a.updateCheck = isAvailable }

// me returns the current user's details.
func (c *call) me() (shape.Me, error) {
	u := c.User
	m := shape.Me{
		ID: u.ID, Username: u.Name, Role: int64(u.Role), MustChange: u.MustChange,
		Account: shape.MyAccount{
			ChannelRef: shape.ChannelRef{
				Name:        u.Account.Name,
				DisplayName: u.Account.DisplayName,
				Avatar:      c.imagePath(avatars.Slot{OwnerType: avatars.Account, Owner: u.Account.ID, Kind: avatars.Avatar}, ""),
			},
			Description: u.Account.Description,
		},
		Channels: []shape.MyChannel{}, Quota: u.Quota, DailyQuota: u.DailyQuota,
		UnsynchronizedTime: c.unsynchronizedTime(),
		NoQuorum:           c.api.Isolated(),
		QueuesChanges:      c.api.Offline.Queues(),
		Appliance:          c.api.BoardControl != nil && auth.CanAdminister(c.Caller()),
	}
	// After a backup is restored, some of its settings wait for an administrator's confirmation.
	if c.api.grants != nil {
		waiting, _ := c.api.grants.Review.Count(c.Context()) // a login works without the notice
		m.ReviewPending = waiting > 0
	}
	m.UpdateCheck = c.api.updateCheck && auth.CanAdminister(c.Caller())
	m.Stations = c.myStations()
	m.Sections = c.sectionsInUse()
	channels, err := c.channelsOf(u)
	if err != nil {
		return m, err
	}
	for _, ch := range channels {
		m.Channels = append(m.Channels, shape.MyChannel{
			ID: ch.ID, ChannelRef: c.channelRef(&ch), Description: ch.Description,
			Banner: c.imagePath(avatars.Slot{OwnerType: avatars.Channel, Owner: ch.ID, Kind: avatars.Banner}, ""),
		})
	}
	if err := c.eachMembership(func(member *catalog.CrewMember, ch *catalog.Channel) {
		m.Crews = append(m.Crews, shape.Membership{
			ID: member.ID, Accepted: member.Accepted, Owner: ch.Account.Name,
			Channel: shape.MyChannel{ID: ch.ID, ChannelRef: c.channelRef(ch), Description: ch.Description},
		})
	}); err != nil {
		return m, err
	}
	if m.CrewAccount, err = c.api.catalog.IsCrewAccount(c.Context(), u.ID); err != nil {
		return m, err
	}
	m.Used, m.UsedToday, err = c.api.catalog.UsedBytes(c.Context(), u.ID)
	return m, err
}

func (a *API) deleteSession(c *call, _ *None, _ *None) (None, error) {
	auth.ClearCookies(c.Writer, c.Request)
	if token := auth.AccessTokenFromRequest(c.Request); token != "" {
		return None{}, a.auth.LogOut(c.Context(), token)
	}
	return None{}, nil
}

func (a *API) putPassword(c *call, _ *None, b *shape.Password) (None, error) {
	err := c.changePassword(b.Current, b.New, "new", catalog.UserChange{})
	if errors.Is(err, auth.ErrInvalidCredentials) {
		// Respond with 403 instead of 401, because the login session is still valid.
		err = api.CodeErrorf(http.StatusForbidden, codeInvalidGrant, "Current password is incorrect.")
	}
	return None{}, err
}

// setPassword sets the caller's initial password and logs out all other sessions.
func (c *call) setPassword(password string) error {
	if auth.CheckPassword(password) != nil {
		return api.Invalid("password", "must have 6 to 255 characters")
	}
	hash, err := c.api.auth.Hash(c.Context(), password)
	if err != nil {
		return err
	}
	// KeepToken is the hash of the caller's token, which stays valid when the other tokens are
	// revoked.
	sum := sha256.Sum256([]byte(auth.AccessTokenFromRequest(c.Request)))
	mustChange := false
	_, err = c.api.catalog.UpdateUser(c.Context(), c.User.ID, catalog.UserChange{
		PasswordHash: &hash, MustChange: &mustChange, KeepToken: hex.EncodeToString(sum[:]),
	})
	return err
}

// unsynchronizedTime returns the system time of an appliance whose clock is not synchronized with a
// time server. It returns nil if the clock is synchronized or the caller is not an admin.
func (c *call) unsynchronizedTime() *time.Time {
	if c.api.BoardControl == nil || !auth.CanAdminister(c.Caller()) {
		return nil
	}
	// Every admin page waits for this request. The status comes from the appliance's shoal-helper
	// process, so limit the wait in case that process hangs.
	ctx, cancel := context.WithTimeout(c.Context(), 3*time.Second)
	defer cancel()
	board := c.api.Board.Status(ctx)
	// If the helper could not be asked, the clock's state is unknown, so give no warning.
	if board.HelperError != "" || board.Synchronized != nil && *board.Synchronized {
		return nil
	}
	return &board.Time
}
