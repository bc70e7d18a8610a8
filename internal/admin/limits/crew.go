package limits

import (
	"context"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/library"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
)

// loginTimeout limits how long a request for media waits for its login to be checked.
const loginTimeout = 2 * time.Second

// Crew recognizes the viewers whom no limit refuses.
type Crew struct {
	Auth    *auth.Auth
	Library *library.Library
}

// Includes reports whether a request's sender is logged in as someone who may manage a video. It
// looks nothing up for a sender without a login.
func (c Crew) Includes(sender httpd.Sender, id media.LiveID) bool {
	user, ok := c.user(sender)
	if !ok {
		return false
	}
	video, ok := c.Library.Video(string(id))
	return ok && auth.CanEdit(user, video)
}

// IsAdmin reports whether a request's sender is logged in as an administrator.
func (c Crew) IsAdmin(sender httpd.Sender) bool {
	user, ok := c.user(sender)
	return ok && auth.CanAdminister(user)
}

// user returns false for a sender without a valid login, who may still watch as a guest.
func (c Crew) user(sender httpd.Sender) (catalog.User, bool) {
	request := sender.Request()
	if request == nil {
		return catalog.User{}, false
	}
	token := auth.AccessTokenFromRequest(request)
	if token == "" {
		return catalog.User{}, false
	}
	ctx, cancel := context.WithTimeout(context.Background(), loginTimeout)
	defer cancel()
	user, err := c.Auth.Check(ctx, token)
	return user, err == nil
}
