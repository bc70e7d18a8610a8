package auth

import (
	"errors"
	"fmt"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Authentication errors. They use PeerTube's codes where PeerTube has an equivalent error
// (packages/models/src/server/server-error-code.enum.ts).
var (
	// ErrInvalidCredentials does not say whether the name or the password is wrong, so that it does
	// not reveal which users exist.
	ErrInvalidCredentials = &state.Refusal{
		Code: "invalid_grant",
		Text: "Incorrect username or password. If you forgot your password, ask an administrator to reset it.",
	}
	// ErrBlocked is returned only after the password or token has been verified.
	ErrBlocked = catalog.ErrBlocked
	// ErrInvalidToken means that an access or refresh token is unknown, revoked or expired.
	ErrInvalidToken = &state.Refusal{Code: "invalid_token", Text: "Your session has expired. Log in again."}
	// ErrInvalidMediaToken means that a media token is invalid for the video or has expired.
	ErrInvalidMediaToken = &state.Refusal{Code: "invalid_media_token", Text: "The link to this video has expired. Reload the page."}
	// ErrVideoPassword means that a password matches none of a video's passwords.
	ErrVideoPassword = &state.Refusal{Code: "incorrect_video_password", Text: "Incorrect video password."}
	// ErrPasswordLength means that a new password is too short, too long or not valid UTF-8.
	ErrPasswordLength = &state.Refusal{Code: "password", Text: "The password must be 6 to 255 characters long."}
)

// ThrottledError means that the client must wait before trying again.
type ThrottledError struct {
	RetryAfter time.Duration // at least a second
}

// Error returns a message that is safe to show.
func (e *ThrottledError) Error() string {
	return fmt.Sprintf("Too many attempts. Try again in %s.", e.RetryAfter.Round(time.Second))
}

// ErrClaimed is returned for an attempt to set the initial password of an appliance that already
// has a password.
var ErrClaimed = errors.New("the administrator already has a password")
