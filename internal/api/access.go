package api

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
)

// authenticate identifies the caller. An invalid bearer token is rejected, as in PeerTube, but a
// request with an expired cookie continues anonymously.
func (c *Call) authenticate() error {
	if c.Op.SkipAuth {
		return nil
	}
	token := auth.AccessTokenFromRequest(c.Request)
	if token == "" {
		return nil
	}
	u, err := c.Server.Auth.Check(c.Context(), token)
	_, isBearer := auth.BearerToken(c.Request)
	switch {
	case err == nil:
		c.User = &u
		c.readOnly = auth.IsReadOnly(token)
		return c.checkScope()
	case !errors.Is(err, auth.ErrInvalidToken) && !errors.Is(err, auth.ErrBlocked):
		return err // the token could not be checked
	case isBearer && auth.IsAPIToken(token):
		return CodeErrorf(http.StatusUnauthorized, CodeInvalidToken,
			"The API token is invalid or has been revoked. Create a new one on your account page.")
	case isBearer:
		return InvalidToken()
	}
	return nil
}

// InvalidToken returns the 401 error for an invalid access token.
func InvalidToken() error {
	return CodeErrorf(http.StatusUnauthorized, CodeInvalidToken, "Your access token is invalid or has expired. Log in again.")
}

// authorize checks that the caller has the login and role that the operation requires.
func (c *Call) authorize() error {
	if c.Op.Access == Anyone {
		return nil
	}
	if c.User == nil {
		return CodeErrorf(http.StatusUnauthorized, CodeUnauthorized, "You must be logged in.")
	}
	switch {
	case c.Op.Access == Admin && !auth.CanAdminister(*c.User):
		return CodeErrorf(http.StatusForbidden, CodeAdminRequired, "This action requires the administrator role.")
	case c.Op.Access == Moderator && !auth.CanModerate(*c.User):
		return Errorf(http.StatusForbidden, "This action requires the moderator or administrator role.")
	}
	// A GET can be a long download, so abort it if the caller loses access in the meantime.
	if c.Request.Method == http.MethodGet {
		httpd.AbortWhen(c.Writer, c.userLostAccess)
	}
	return nil
}

// userLostAccess reports whether the caller was blocked, deleted or given another role or other
// crews since the call began.
func (c *Call) userLostAccess() bool {
	u, err := c.Server.Catalog.User(c.Context(), c.User.ID)
	if err != nil {
		return errors.Is(err, catalog.ErrNotFound)
	}
	// Crew lists the channels that the user helps to run. A user who had none cannot have lost one.
	crewChanged := c.User.Crew != "" && u.Crew != c.User.Crew
	return u.Blocked || u.Role != c.User.Role || crewChanged
}

// Caller returns the logged-in user, or auth.Anonymous if there is none.
func (c *Call) Caller() catalog.User {
	if c.User == nil {
		return auth.Anonymous
	}
	return *c.User
}

// ConvertNotFound converts catalog.ErrNotFound to a 404 with the given text.
func ConvertNotFound(err error, text string) error {
	if errors.Is(err, catalog.ErrNotFound) {
		return Errorf(http.StatusNotFound, text)
	}
	return err
}

// LocalName converts a handle ("name" or "name@host") to the name in the catalog. It removes the
// host if the host is this instance.
func (c *Call) LocalName(handle string) string {
	if name, host, _ := strings.Cut(handle, "@"); strings.EqualFold(host, c.Origin.Host) {
		return name
	}
	return handle
}

// CanManage reports whether the caller may manage v.
func (c *Call) CanManage(v *catalog.Video) bool { return auth.CanEdit(c.Caller(), v) }

// CanHoldKey reports whether the caller may see and reset v's stream key.
func (c *Call) CanHoldKey(v *catalog.Video) bool {
	return !c.readOnly && auth.CanManageStreamKey(c.Caller(), v)
}

// HeaderVideoPassword is the header in which PeerTube's clients send a video's password.
const HeaderVideoPassword = "X-Peertube-Video-Password"

// VideoAccess returns the caller's access to a video. The ref argument is the ID, UUID or alias
// that the request used for the video.
func (c *Call) VideoAccess(v *catalog.Video, ref string) auth.Access {
	if v.Privacy == catalog.Unlisted && isNumericID(ref) && !c.CanManage(v) {
		return auth.Denied // numeric IDs can be guessed
	}
	return auth.CanWatch(c.Caller(), v)
}

// CheckVideo rejects a caller who may not see the video requested by ref, with 401 if anonymous and
// 403 if logged in. A caller whose login is not enough may present a media token (an expiring
// credential for one video) or the video's password. CheckVideo then stores a media token in
// c.Grant, for the URLs in the reply. This follows checkCanSeeVideo in PeerTube's
// server/core/middlewares/validators/shared/videos.ts.
func (c *Call) CheckVideo(v *catalog.Video, ref string) error {
	access := c.VideoAccess(v, ref)
	if access == auth.Open {
		return nil
	}
	if token := c.UnverifiedMediaToken(); token != "" && auth.NeedsToken(v) {
		if err := c.Server.Auth.CheckMediaToken(c.Context(), v, token); err != nil {
			return err
		}
		c.Grant.Token = token
		c.Grant.Expires, _ = auth.MediaTokenExpiry(token)
		return nil
	}
	switch {
	case access == auth.NeedsPassword:
		err := c.CheckVideoPassword(v, c.Request.Header.Get(HeaderVideoPassword))
		if err == nil {
			// Issue a media token, which the URLs in the reply carry instead of the password.
			c.Grant.Token, c.Grant.Expires, err = c.Server.Auth.MediaToken(c.Context(), v, 0) // 0 selects the default lifetime
		}
		return err
	case c.User == nil:
		return CodeErrorf(http.StatusUnauthorized, CodeUnauthorized, "This video is not public. Log in to watch it.")
	}
	return Errorf(http.StatusForbidden, "You don't have permission to view this video.")
}

// UnverifiedMediaToken returns the request's unverified media token, or "".
func (c *Call) UnverifiedMediaToken() string { return c.Request.URL.Query().Get(media.TokenKey) }

// MediaToken returns a media token for a video that the caller may see. A caller who was admitted
// by a token gets the same token back, so that a token cannot be exchanged for one that expires
// later.
func (c *Call) MediaToken(v *catalog.Video) (token string, expires time.Time, err error) {
	if c.Grant.Token != "" && v.UUID == c.Video.UUID {
		return c.Grant.Token, c.Grant.Expires, nil
	}
	return c.Server.Auth.UserMediaToken(c.Context(), c.Caller(), v)
}

// CheckVideoPassword returns an error unless password is one of the video's passwords.
func (c *Call) CheckVideoPassword(v *catalog.Video, password string) error {
	if password == "" {
		status := http.StatusUnauthorized
		if c.User != nil {
			status = http.StatusForbidden
		}
		return CodeErrorf(status, CodePasswordRequired, "Please provide a password to access this password protected video.")
	}
	return c.Server.Auth.Unlock(c.Context(), v, password, RemoteAddr(c.Request))
}

// isNumericID reports whether a video reference is a numeric ID, which can be guessed.
func isNumericID(ref string) bool {
	_, err := strconv.ParseUint(ref, 10, 64)
	return err == nil
}

// Viewer returns the caller for use in catalog filters.
func (c *Call) Viewer() catalog.Viewer {
	if c.User == nil {
		return catalog.Viewer{}
	}
	return catalog.Viewer{UserID: c.User.ID, Role: c.User.Role, LoggedIn: true}
}

// CanList reports whether v may appear in the video lists that the caller sees. Unlisted, private
// and password-protected videos are listed only for their owner and crew.
func (c *Call) CanList(v *catalog.Video) bool {
	switch v.Privacy {
	case catalog.Public, catalog.RemotePublic:
		return true
	case catalog.Internal:
		return c.User != nil
	}
	return auth.CanStream(c.Caller(), &v.Channel)
}
