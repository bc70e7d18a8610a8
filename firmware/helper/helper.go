// Package helper connects the unprivileged node to shoal-helper, the appliance's root process.
//
// A call named "network/set" is an HTTP POST to /network/set on a Unix socket. The socket's
// permissions are the only authentication, so handlers must validate every value that they receive.
package helper

import "errors"

// DefaultSocket is where shoal-helper listens in the appliance image.
const DefaultSocket = "/run/shoal-helper/helper.sock"

// These are the general values of Error.Code. Handlers can define more.
const (
	CodeInvalid     = "invalid"     // the request is malformed or has an invalid value
	CodeUnknownCall = "unknown"     // the helper has no such call
	CodeFailed      = "failed"      // the handler returned an error that is not an *Error
	CodeUnavailable = "unavailable" // the helper could not be reached
)

// Error is an error that the helper sends to the node. Admins see Message, so it must not contain
// secrets.
type Error struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

func (e *Error) Error() string { return e.Message }

// toError converts err to an *Error. The code is CodeFailed unless err wraps an *Error.
func toError(err error) *Error {
	code := CodeFailed
	if e, ok := errors.AsType[*Error](err); ok {
		code = e.Code
	}
	return &Error{Code: code, Message: err.Error()}
}

const (
	// maxMessageBytes limits a JSON request or reply, in bytes. Streams have no limit.
	maxMessageBytes = 1 << 20
	// errorTrailer carries the URL-encoded error of a stream that fails after its first byte.
	errorTrailer = "Helper-Error"
)
