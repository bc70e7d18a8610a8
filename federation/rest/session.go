package rest

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"

	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/avatars"
)

func (a *API) sessionCalls() []operation {
	return []operation{
		answered(operation{id: "logIn", method: "POST", path: "/session", logsIn: true, summary: "Log in from a browser. Tokens are returned as HttpOnly cookies."}, a.postSession),
		answered(operation{id: "refreshSession", method: "POST", path: "/session/refresh", logsIn: true, summary: "Refresh a browser session using its cookie."}, a.postRefresh),
		answered(operation{id: "getSession", method: "GET", path: "/session", access: user, summary: "Get the current user."}, a.getSession),
		answered(operation{id: "logOut", method: "DELETE", path: "/session", logsIn: true, summary: "Log out."}, a.deleteSession),
		answered(operation{id: "changePassword", method: "PUT", path: "/password", access: user, summary: "Change your password and log out all other sessions."}, a.putPassword),
	}
}

func (a *API) postSession(c *call, _ *none, b *shape.LogIn) (shape.Me, error) {
	p, err := a.auth.LogIn(c.ctx(), b.Username, b.Password, remoteAddr(c.r))
	if err != nil {
		return shape.Me{}, err
	}
	return c.enter(p)
}

func (a *API) postRefresh(c *call, _ *none, _ *none) (shape.Me, error) {
	p, err := a.auth.Refresh(c.ctx(), auth.RefreshFromRequest(c.r))
	if err != nil {
		return shape.Me{}, err
	}
	return c.enter(p)
}

// enter sets the session cookies and returns the logged-in user.
func (c *call) enter(p auth.Pair) (shape.Me, error) {
	auth.SetCookies(c.w, c.r, p)
	c.user = &p.User
	return c.me()
}

func (a *API) getSession(c *call, _ *none, _ *none) (shape.Me, error) { return c.me() }

// me returns the current user's details.
func (c *call) me() (shape.Me, error) {
	u := c.user
	m := shape.Me{
		ID: u.ID, Username: u.Name, Role: int64(u.Role), MustChange: u.MustChange,
		Account: shape.MyAccount{
			ChannelRef:  shape.ChannelRef{Name: u.Account.Name, DisplayName: u.Account.DisplayName, Avatar: c.path(avatars.Slot{Whose: avatars.Account, Owner: u.Account.ID, Kind: avatars.Avatar}, "")},
			Description: u.Account.Description,
		},
		Channels: []shape.MyChannel{}, Quota: u.Quota, DailyQuota: u.DailyQuota,
		UnsynchronizedTime: c.unsynchronizedTime(),
		NoQuorum:           c.api.Isolated(),
		Appliance:          c.api.BoardControl != nil && auth.CanAdminister(c.who()),
	}
	channels, err := c.channelsOf(u)
	if err != nil {
		return m, err
	}
	for _, ch := range channels {
		m.Channels = append(m.Channels, shape.MyChannel{
			ID: ch.ID, ChannelRef: c.channelRef(&ch), Description: ch.Description,
			Banner: c.path(avatars.Slot{Whose: avatars.Channel, Owner: ch.ID, Kind: avatars.Banner}, ""),
		})
	}
	m.Used, m.UsedToday, err = c.api.catalog.UsedBytes(c.ctx(), u.ID)
	return m, err
}

func (a *API) deleteSession(c *call, _ *none, _ *none) (none, error) {
	auth.ClearCookies(c.w, c.r)
	if token := auth.FromRequest(c.r); token != "" {
		return none{}, a.auth.LogOut(c.ctx(), token)
	}
	return none{}, nil
}

func (a *API) putPassword(c *call, _ *none, b *shape.Password) (none, error) {
	err := c.changePassword(b.Current, b.New, "new", catalog.UserChange{})
	if errors.Is(err, auth.ErrWrong) {
		// Not 401, because the session is still valid.
		err = refuseAs(http.StatusForbidden, codeInvalidGrant, "Current password is incorrect.")
	}
	return none{}, err
}

// setPassword sets the caller's initial password and logs out all other sessions.
func (c *call) setPassword(password string) error {
	if auth.CheckPassword(password) != nil {
		return mistake("password", "must have 6 to 255 characters")
	}
	hash, err := c.api.auth.Hash(c.ctx(), password)
	if err != nil {
		return err
	}
	sum := sha256.Sum256([]byte(auth.FromRequest(c.r)))
	no := false
	_, err = c.api.catalog.UpdateUser(c.ctx(), c.user.ID, catalog.UserChange{
		PasswordHash: &hash, MustChange: &no, KeepToken: hex.EncodeToString(sum[:]),
	})
	return err
}
