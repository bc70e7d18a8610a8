package remote

import (
	"errors"
	"time"
)

// Reason says why something has not been done. The web UI translates it.
type Reason string

// The reasons that a server can cause.
const (
	Unreachable  Reason = "unreachable"
	RateLimited  Reason = "rate_limited"
	ServerError  Reason = "server_error"
	Unexpected   Reason = "unexpected_reply"
	Refused      Reason = "refused"
	Quota        Reason = "quota"
	LoginNeeded  Reason = "login"
	CodeNeeded   Reason = "code_needed" // two-factor authentication
	WrongCode    Reason = "wrong_code"
	SingleSignOn Reason = "single_sign_on" // the login has failed, and the account may have no password
	LiveDisabled Reason = "live_disabled"
	LiveLimit    Reason = "live_limit"
	Moderation   Reason = "moderation"
	Processing   Reason = "processing"
	// ProcessingFailed means that the server has the file, but could not transcode or store it.
	ProcessingFailed Reason = "processing_failed"
	ChannelGone      Reason = "channel_gone" // the account no longer has the chosen channel
)

// Error is a failure that the user is shown.
type Error struct {
	Reason     Reason
	Detail     string // in English, and free of secrets
	RetryAfter time.Duration
	status     int // of the reply, if there was one
	cause      error
}

// ErrUnusable is wrapped by a failure that only another upload can repair.
var ErrUnusable = errors.New("the copy is unusable")

// Unusable returns an error that wraps ErrUnusable.
func Unusable(reason Reason, detail string) error {
	return &Error{Reason: reason, Detail: detail, cause: ErrUnusable}
}

func (e *Error) Error() string { return string(e.Reason) + ": " + e.Detail }

func (e *Error) Unwrap() error { return e.cause }

// ReasonOf returns the reason of an *Error, and "" for any other error.
func ReasonOf(err error) Reason {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Reason
	}
	return ""
}

// StatusOf returns the HTTP status of an error from Reply.Failure, and 0 for any other error.
func StatusOf(err error) int {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.status
	}
	return 0
}
