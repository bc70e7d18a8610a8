package rest

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/live/m3u8"
	"shoal/internal/network/httpd"
)

// authenticate identifies the caller. An invalid bearer token is rejected, as in PeerTube, but a
// request with an expired cookie continues anonymously.
func (c *call) authenticate() error {
	if c.op.logsIn {
		return nil
	}
	token := auth.FromRequest(c.r)
	if token == "" {
		return nil
	}
	u, err := c.api.auth.Check(c.ctx(), token)
	switch {
	case err == nil:
		c.user = &u
		return nil
	case !errors.Is(err, auth.ErrToken) && !errors.Is(err, auth.ErrBlocked):
		return err
	case c.r.Header.Get("Authorization") != "":
		return invalidToken()
	}
	return nil
}

func invalidToken() error {
	return refuseAs(http.StatusUnauthorized, codeInvalidToken, "Your access token is invalid or has expired. Log in again.")
}

// admit checks that the caller has the login and role that the operation requires.
func (c *call) admit() error {
	if c.op.access == anyone {
		return nil
	}
	if c.user == nil {
		return refuseAs(http.StatusUnauthorized, codeUnauthorized, "You must be logged in.")
	}
	switch {
	case c.op.access == admin && !auth.CanAdminister(*c.user):
		return refuseAs(http.StatusForbidden, codeAdminRequired, "This action requires the administrator role.")
	case c.op.access == moderator && !auth.CanModerate(*c.user):
		return refuse(http.StatusForbidden, "This action requires the moderator or administrator role.")
	}
	if c.r.Method == http.MethodGet { // some are long downloads
		httpd.AbortWhen(c.w, c.userLostAccess)
	}
	return nil
}

// userLostAccess reports whether the caller was blocked, deleted or given another role since the
// call began.
func (c *call) userLostAccess() bool {
	u, err := c.api.catalog.User(c.ctx(), c.user.ID)
	return errors.Is(err, catalog.ErrNotFound) || err == nil && (u.Blocked || u.Role != c.user.Role)
}

// who returns the caller, or auth.Nobody for an anonymous one.
func (c *call) who() catalog.User {
	if c.user == nil {
		return auth.Nobody
	}
	return *c.user
}

// resolve loads the resource that the path names. It rejects a caller who may not see it or, for an
// owner's operation, may not manage it.
func (c *call) resolve() (err error) {
	id := c.r.PathValue("id")
	var mine bool
	switch c.op.of {
	// the handler resolves these
	case nothing, ofNode, ofToken, ofFollow, ofBlocked, ofHost, ofSubscription:
		return nil
	case ofPlaylist:
		return c.findPlaylist(id)
	case ofReport, ofRequest:
		return c.moderated()
	case ofVideo, ofLive:
		if c.video, err = c.api.catalog.Video(c.ctx(), id); err != nil {
			return missing(err, "Video not found")
		}
		if c.op.of == ofLive && !c.video.IsLive {
			return refuse(http.StatusNotFound, "Live video not found")
		}
		if c.op.unlocks {
			return nil
		}
		if c.op.access != owner {
			return c.maySee(&c.video, id)
		}
		mine = c.manages(&c.video)
	case ofChannel:
		if c.channel, err = c.api.catalog.Channel(c.ctx(), c.named(id)); err != nil {
			return missing(err, "Video channel not found")
		}
		mine = auth.CanEditChannel(c.who(), &c.channel)
	case ofAccount:
		if c.account, err = c.api.catalog.Account(c.ctx(), c.named(id)); err != nil {
			return missing(err, "Account not found")
		}
	case ofUser:
		n, parseErr := strconv.ParseInt(id, 10, 64)
		if parseErr != nil {
			return refuse(http.StatusNotFound, "User not found")
		}
		if c.subject, err = c.api.catalog.User(c.ctx(), n); err != nil {
			return missing(err, "User not found")
		}
		if !auth.CanManage(c.who(), c.subject) {
			return refuseAs(http.StatusForbidden, codeAdminRequired, "Only administrators can manage moderators and other administrators.")
		}
		return nil
	}
	if c.op.access == owner && !mine {
		return refuse(http.StatusForbidden, "You don't have permission to manage another user's content.")
	}
	return nil
}

// missing converts catalog.ErrNotFound to a 404 with the given text.
func missing(err error, text string) error {
	if errors.Is(err, catalog.ErrNotFound) {
		return refuse(http.StatusNotFound, text)
	}
	return err
}

// named converts a handle to the catalog's name, which includes the host only for remote accounts
// and channels.
func (c *call) named(handle string) string {
	if name, host, _ := strings.Cut(handle, "@"); strings.EqualFold(host, c.at.host) {
		return name
	}
	return handle
}

// manages reports whether the caller may manage v.
func (c *call) manages(v *catalog.Video) bool { return auth.CanEdit(c.who(), v) }

// holdsKey reports whether the caller may see and reset v's stream key.
func (c *call) holdsKey(v *catalog.Video) bool { return auth.CanHoldKey(c.who(), v) }

// headerVideoPassword is the header in which PeerTube's clients send a video's password.
const headerVideoPassword = "X-Peertube-Video-Password"

// accessTo returns the caller's access to a video that was requested by ref.
func (c *call) accessTo(v *catalog.Video, ref string) auth.Access {
	if v.Privacy == catalog.Unlisted && isNumber(ref) && !c.manages(v) {
		return auth.Closed // numeric IDs can be guessed
	}
	return auth.CanWatch(c.who(), v)
}

// maySee rejects a caller who may not see the video requested by ref, with 401 if anonymous and 403
// if logged in. This follows checkCanSeeVideo in PeerTube's
// server/core/middlewares/validators/shared/videos.ts.
func (c *call) maySee(v *catalog.Video, ref string) error {
	access := c.accessTo(v, ref)
	if access == auth.Open {
		return nil
	}
	if token := c.tokenShown(); token != "" && auth.NeedsToken(v) {
		if err := c.api.auth.CheckMediaToken(c.ctx(), v, token); err != nil {
			return err
		}
		c.pass.token = token
		c.pass.expires, _ = auth.MediaTokenExpiry(token)
		return nil
	}
	switch {
	case access == auth.NeedsPassword:
		err := c.checkVideoPassword(v, c.r.Header.Get(headerVideoPassword))
		if err == nil {
			c.pass.token, c.pass.expires, err = c.api.auth.MediaToken(c.ctx(), v, 0)
		}
		return err
	case c.user == nil:
		return refuseAs(http.StatusUnauthorized, codeUnauthorized, "This video is not public. Log in to watch it.")
	}
	return refuse(http.StatusForbidden, "You don't have permission to view this video.")
}

// tokenShown returns the request's unverified media token, or "".
func (c *call) tokenShown() string { return c.r.URL.Query().Get(m3u8.TokenKey) }

// mediaToken returns a media token for a video that the caller may see. A caller admitted by a
// token gets the same token back, so that tokens cannot renew themselves.
func (c *call) mediaToken(v *catalog.Video) (token string, expires time.Time, err error) {
	if c.pass.token != "" && v.UUID == c.video.UUID {
		return c.pass.token, c.pass.expires, nil
	}
	return c.api.auth.UserMediaToken(c.ctx(), c.who(), v)
}

// checkVideoPassword returns an error unless password is one of the video's passwords.
func (c *call) checkVideoPassword(v *catalog.Video, password string) error {
	if password == "" {
		status := http.StatusUnauthorized
		if c.user != nil {
			status = http.StatusForbidden
		}
		return refuseAs(status, codeNeedsPassword, "Please provide a password to access this password protected video.")
	}
	return c.api.auth.Unlock(c.ctx(), v, password, remoteAddr(c.r))
}

// isNumber reports whether a video reference is a numeric ID, which can be guessed.
func isNumber(ref string) bool {
	_, err := strconv.ParseUint(ref, 10, 64)
	return err == nil
}

// viewer returns the caller for use in catalog filters.
func (c *call) viewer() catalog.Viewer {
	if c.user == nil {
		return catalog.Viewer{}
	}
	return catalog.Viewer{UserID: c.user.ID, Role: c.user.Role, LoggedIn: true}
}

// lists reports whether v may appear in the caller's lists, without the caller knowing its link.
func (c *call) lists(v *catalog.Video) bool {
	switch v.Privacy {
	case catalog.Public, catalog.Elsewhere:
		return true
	case catalog.Internal:
		return c.user != nil
	}
	return auth.Owns(c.who(), v)
}
