package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"shoal/cluster/state"
	"shoal/federation/rest/schema"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/comments"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/plugins"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/network/httpd"
	"shoal/internal/storage/uploads"
)

// Error codes from PeerTube (packages/models/src/server/server-error-code.enum.ts) and OAuth (RFC
// 6749, section 5.2; RFC 6750, section 3.1).
const (
	codeInvalidClient      = "invalid_client"
	codeInvalidGrant       = "invalid_grant"
	codeInvalidRequest     = "invalid_request"
	codeInvalidToken       = "invalid_token"
	codeUnauthorized       = "unauthorized_request"
	codeUnsupportedGrant   = "unsupported_grant_type"
	codeAccessDenied       = "access_denied"
	codeNeedsPassword      = "video_requires_password"
	codeLivesOff           = "live_not_enabled"
	codeReplaysOff         = "live_not_allowing_replay"
	codeInstanceLives      = "max_instance_lives_limit_reached"
	codeUserLives          = "max_user_lives_limit_reached"
	codeQuota              = "quota_reached"
	codeTooManyRequests    = "too_many_requests"
	documentationOfErrors  = "https://docs.joinpeertube.org/api-rest-reference.html#section/Errors/"
	unavailableRetryAfter  = 2 * time.Second
	unreachableRetryAfter  = 2 * time.Minute
	messageOfInternalFault = "Internal server error. See the server log for details."
)

// fault is an API error with its HTTP response.
type fault struct {
	status int
	code   string // machine-readable; may be ""
	detail string // message for the user, including what to do next
	wrong  schema.Mistakes
	where  string // location of wrong: "body" or "query"
	retry  time.Duration
	cause  error // for the log
}

// Error returns the text for the log, which includes the cause.
func (f *fault) Error() string {
	if f.cause != nil {
		return fmt.Sprintf("%d: %s: %v", f.status, f.detail, f.cause)
	}
	return fmt.Sprintf("%d: %s", f.status, f.detail)
}

// Unwrap returns the cause.
func (f *fault) Unwrap() error { return f.cause }

// refuse returns a fault. detail is a format string if there are args.
func refuse(status int, detail string, args ...any) *fault {
	if len(args) > 0 {
		detail = fmt.Sprintf(detail, args...)
	}
	return &fault{status: status, detail: detail}
}

// refuseAs returns a fault with a code.
func refuseAs(status int, code, detail string, args ...any) *fault {
	f := refuse(status, detail, args...)
	f.code = code
	return f
}

// mistaken returns a 400 fault for the validation errors of a query or body.
func mistaken(wrong schema.Mistakes, where string) *fault {
	return &fault{
		status: http.StatusBadRequest, wrong: wrong, where: where,
		detail: "Incorrect request parameters: " + wrong.Error() + ".",
	}
}

// mistake returns a 400 fault for one field of the body.
func mistake(field, text string) *fault {
	return mistaken(schema.Mistakes{{Field: field, Text: text}}, "body")
}

// statuses maps refusal codes to HTTP statuses. The default is 400.
var statuses = map[string]int{
	catalog.ErrNotFound.Code:       http.StatusNotFound,
	codeNoMember:                   http.StatusNotFound,
	codeNoToken:                    http.StatusNotFound,
	catalog.ErrNameTaken.Code:      http.StatusConflict,
	catalog.ErrNameUsed.Code:       http.StatusConflict,
	catalog.ErrEmailTaken.Code:     http.StatusConflict,
	catalog.ErrUUIDTaken.Code:      http.StatusConflict,
	catalog.ErrKeyTaken.Code:       http.StatusConflict,
	catalog.ErrDeclared.Code:       http.StatusConflict,
	catalog.ErrLastChannel.Code:    http.StatusConflict,
	catalog.ErrLimitChannels.Code:  http.StatusBadRequest,
	catalog.ErrBlocked.Code:        http.StatusForbidden,
	catalog.ErrLimitLives.Code:     http.StatusForbidden,
	catalog.ErrLimitUserLives.Code: http.StatusForbidden,
	catalog.ErrLimitWaiting.Code:   http.StatusForbidden,
	catalog.ErrQuota.Code:          http.StatusForbidden,
	comments.ErrNotFound.Code:      http.StatusNotFound,
	comments.ErrVideo.Code:         http.StatusNotFound,
	comments.ErrFull.Code:          http.StatusForbidden,
	avatars.ErrNotFound.Code:       http.StatusNotFound,
	playlists.ErrNotFound.Code:     http.StatusNotFound,
	plugins.ErrTooLarge.Code:       http.StatusRequestEntityTooLarge,
	playlists.ErrFull.Code:         http.StatusForbidden,
	playlists.ErrLater.Code:        http.StatusForbidden,
	playlists.ErrChannel.Code:      http.StatusBadRequest,
	codeInstanceUnreachable:        http.StatusServiceUnavailable,
	subscriptions.ErrChannel.Code:  http.StatusNotFound,
	subscriptions.ErrFull.Code:     http.StatusForbidden,
	subscriptions.ErrFullHere.Code: http.StatusForbidden,
	auth.ErrWrong.Code:             http.StatusUnauthorized,
	auth.ErrToken.Code:             http.StatusUnauthorized,
	auth.ErrMediaToken.Code:        http.StatusForbidden,
	auth.ErrVideoPassword.Code:     http.StatusForbidden,
}

// codes maps refusal codes to PeerTube's error codes.
var codes = map[string]string{
	catalog.ErrLimitLives.Code:     codeInstanceLives,
	catalog.ErrLimitUserLives.Code: codeUserLives,
	catalog.ErrLimitWaiting.Code:   codeUserLives,
	catalog.ErrQuota.Code:          codeQuota,
	uploads.ErrMaking.Code:         "video_already_being_transcoded",
}

// toFault converts any error to a fault.
func toFault(err error) *fault {
	var (
		f        *fault
		refusal  *state.Refusal
		tooLarge *http.MaxBytesError
		known    *httpd.Error
		throttle *auth.ErrThrottled
	)
	switch {
	case errors.As(err, &f):
		return f
	case errors.As(err, &throttle):
		return &fault{
			status: http.StatusTooManyRequests, code: codeTooManyRequests, retry: throttle.RetryAfter,
			detail: "Too many attempts. Try again later.",
		}
	case errors.As(err, &refusal):
		f = refuseAs(http.StatusBadRequest, refusal.Code, refusal.Text)
		if s, ok := statuses[refusal.Code]; ok {
			f.status = s
		}
		if c, ok := codes[refusal.Code]; ok {
			f.code = c
		}
		return f
	case errors.Is(err, state.ErrUnavailable) && errors.Is(err, state.ErrDiskFull):
		return &fault{
			status: http.StatusServiceUnavailable, code: codeUnavailable, retry: unavailableRetryAfter, cause: err,
			detail: "The server's disk is full. Delete videos, or ask an administrator to free up space.",
		}
	case errors.Is(err, state.ErrUnavailable) && errors.Is(err, state.ErrNoQuorum):
		return &fault{
			status: http.StatusServiceUnavailable, code: codeUnavailable, retry: unavailableRetryAfter, cause: err,
			detail: "This server cannot reach the rest of its cluster (no quorum), so the change was not saved. Try again when the connection is back.",
		}
	case errors.Is(err, state.ErrUnavailable):
		return &fault{
			status: http.StatusServiceUnavailable, code: codeUnavailable, retry: unavailableRetryAfter, cause: err,
			detail: "The server cannot save changes right now. Try again in a moment. If the problem persists, ask an administrator to check Admin > Nodes.",
		}
	case errors.Is(err, state.ErrUnknownOutcome):
		return &fault{
			status: http.StatusServiceUnavailable, code: codeUnknownOutcome, cause: err,
			detail: "The server could not confirm the change. Check whether it was saved before trying again.",
		}
	case errors.As(err, &tooLarge):
		return refuse(http.StatusRequestEntityTooLarge, "The request body is too large. The limit is %d bytes.", tooLarge.Limit)
	case errors.As(err, &known):
		return &fault{status: known.Status, detail: known.Message, cause: known.Cause}
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return &fault{status: http.StatusServiceUnavailable, detail: "The request was canceled or timed out.", cause: err}
	}
	return &fault{status: http.StatusInternalServerError, detail: messageOfInternalFault, cause: err}
}

// problem returns the response body for f.
func (f *fault) problem() shape.Problem {
	p := shape.Problem{
		Type: "about:blank", Title: http.StatusText(f.status), Status: f.status, Detail: f.detail, Error: f.detail, Code: f.code,
	}
	if f.code != "" {
		p.Type = documentationOfErrors + f.code
	}
	if f.code == codeUnavailable && errors.Is(f.cause, state.ErrNoQuorum) {
		p.Reason = codeNoQuorum
	}
	for _, m := range f.wrong {
		if m.Field == "" {
			continue
		}
		if p.InvalidParams == nil {
			p.InvalidParams = map[string]shape.InvalidParam{}
		}
		p.InvalidParams[m.Field] = shape.InvalidParam{Msg: m.Text, Path: m.Field, Location: f.where}
	}
	return p
}

// write sends f as the response.
func (f *fault) write(w http.ResponseWriter) {
	h := w.Header()
	for _, name := range []string{"Content-Length", "Etag", "Last-Modified"} {
		h.Del(name)
	}
	h.Set("Content-Type", "application/problem+json")
	h.Set("Cache-Control", "no-store")
	if f.retry > 0 {
		h.Set("Retry-After", strconv.FormatInt(int64((f.retry+time.Second-1)/time.Second), 10))
	}
	if f.status == http.StatusUnauthorized {
		challenge := "Bearer"
		if strings.HasPrefix(f.code, "invalid_") {
			challenge += ` error="` + f.code + `"`
		}
		h.Set("WWW-Authenticate", challenge)
	}
	w.WriteHeader(f.status)
	// This fails only if the client has gone.
	_ = json.NewEncoder(w).Encode(f.problem())
}
