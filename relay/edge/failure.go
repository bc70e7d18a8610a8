package edge

import (
	"context"
	"errors"
	"net"
	"net/http"

	"shoal/internal/network/fetch"
)

// failure describes why a file cannot be served. Its fields are exported because nodes send
// failures to each other.
type failure struct {
	Reason  string // a stable code for Problem.Reason; empty if the origin is not at fault
	Status  int    // 307 sends the viewer back to the origin
	Message string // for viewers
	Detail  string // for administrators
}

func (f *failure) Error() string { return f.Message }

func (f *failure) withCause(err error) *failure {
	return &failure{f.Reason, f.Status, f.Message, err.Error()}
}

// Failures without a Reason are normal operation, and are not reported as an origin's problem.
var (
	errNotServed   = &failure{Status: http.StatusNotFound, Message: "not an HLS file of an origin that this server caches"}
	errNotFound    = &failure{Status: http.StatusNotFound, Message: "file not found on the origin server"}
	errPrivatePath = &failure{Status: http.StatusForbidden, Message: "private media is only available from the origin server"}
	errLoop        = &failure{Status: http.StatusLoopDetected, Message: "redirect loop between the origin server and this cache"}
	errDeclined    = &failure{Status: http.StatusTemporaryRedirect, Message: "paused or over budget"}
	errReplaced    = &failure{Status: http.StatusTemporaryRedirect, Message: "the file has changed"}
	errShutdown    = &failure{Status: http.StatusTemporaryRedirect, Message: "server is shutting down"}

	errPrivate    = &failure{Reason: "private", Status: http.StatusTemporaryRedirect, Message: "the file is private or must not be cached"}
	errOverloaded = &failure{Reason: "overloaded", Status: http.StatusTemporaryRedirect, Message: "too many transfers in progress"}
	errTooLarge   = &failure{
		Reason:  "too_large",
		Status:  http.StatusTemporaryRedirect,
		Message: "the file is too large to fetch in one piece",
	}
	errTimeout     = &failure{Reason: "timeout", Status: http.StatusGatewayTimeout, Message: "the origin server did not respond in time"}
	errUnreachable = &failure{Reason: "unreachable", Status: http.StatusBadGateway, Message: "the connection to the origin server failed"}
	errStatus      = &failure{Reason: "status", Status: http.StatusBadGateway, Message: "the origin server returned an error"}
	errMalformed   = &failure{Reason: "malformed", Status: http.StatusBadGateway, Message: "the origin server sent an invalid response"}
	errRedirected  = &failure{
		Reason:  "redirect",
		Status:  http.StatusBadGateway,
		Message: "the origin server redirected the cache's own request",
	}
)

// classify turns the error of a fetch into a failure.
func classify(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	status, _ := errors.AsType[*fetch.StatusError](err)
	timeout, _ := errors.AsType[net.Error](err)
	switch {
	case fetch.IsGone(err):
		return errNotFound
	case status != nil && (status.Status == http.StatusUnauthorized || status.Status == http.StatusForbidden):
		return errPrivate.withCause(err)
	case status != nil:
		return errStatus.withCause(err)
	case errors.Is(err, fetch.ErrRedirect):
		return errRedirected
	case errors.Is(err, fetch.ErrTooLarge):
		return errTooLarge
	case errors.Is(err, context.Canceled):
		return errShutdown
	case timeout != nil && timeout.Timeout():
		return errTimeout
	}
	return errUnreachable.withCause(err)
}
