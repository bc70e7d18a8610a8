package api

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
	"shoal/internal/api/schema"
	"shoal/internal/catalog/auth"
	"shoal/internal/network/httpd"
)

const (
	errorDocsURL          = "https://docs.joinpeertube.org/api-rest-reference.html#section/Errors/"
	unavailableRetryAfter = 2 * time.Second
	internalErrorMessage  = "Internal server error. See the server log for details."
)

// Error is an API error with its HTTP response.
type Error struct {
	Status     int
	Code       string // machine-readable; may be ""
	Detail     string // message for the user, including what to do next
	Fields     schema.FieldErrors
	Location   string        // where the invalid Fields are: "body" or "query"
	RetryAfter time.Duration // sent as the Retry-After header if positive
	Losses     []Loss        // see Problem
	Confirm    string
	Cause      error // for the log
}

// Error returns the text for the log, which includes the cause.
func (e *Error) Error() string {
	if e.Cause != nil {
		return fmt.Sprintf("%d: %s: %v", e.Status, e.Detail, e.Cause)
	}
	return fmt.Sprintf("%d: %s", e.Status, e.Detail)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// Errorf returns an Error. If args are given, detail is used as a format string.
func Errorf(status int, detail string, args ...any) *Error {
	if len(args) > 0 {
		detail = fmt.Sprintf(detail, args...)
	}
	return &Error{Status: status, Detail: detail}
}

// CodeErrorf returns an Error with a code.
func CodeErrorf(status int, code, detail string, args ...any) *Error {
	e := Errorf(status, detail, args...)
	e.Code = code
	return e
}

// ErrNotFederated rejects an operation that needs federation.
var ErrNotFederated = CodeErrorf(http.StatusConflict, "federation_disabled",
	"Federation is disabled. Turn it on and set the public URL under Admin > Reach people at home > Address and protocols.")

// InvalidFields returns a 400 error for the validation errors of a query or body.
func InvalidFields(fields schema.FieldErrors, location string) *Error {
	return &Error{
		Status: http.StatusBadRequest, Fields: fields, Location: location,
		Detail: "Incorrect request parameters: " + fields.Error() + ".",
	}
}

// FieldError reports an invalid field of a request's body. If a handler returns a FieldError, the
// response has status 400.
type FieldError = schema.FieldError

// Invalid returns a *FieldError. The text is shown after the field's name, so it should read like
// "must be an rtsp:// URL". It must not contain secrets.
func Invalid(field, text string) error { return &FieldError{Field: field, Text: text} }

// ErrorMap assigns an HTTP status and an API error code to each refusal code. The replicated state
// returns a *state.Refusal when it rejects a command.
type ErrorMap struct {
	Statuses map[string]int    // the default is 400
	Codes    map[string]string // the default is the refusal's code
}

// Convert converts any error to an Error.
func (m ErrorMap) Convert(err error) *Error {
	var (
		apiErr   *Error
		fieldErr *FieldError
		refusal  *state.Refusal
		tooLarge *http.MaxBytesError
		httpErr  *httpd.Error
		throttle *auth.ThrottledError
	)
	switch {
	case errors.As(err, &apiErr):
		return apiErr
	case errors.As(err, &fieldErr):
		return InvalidFields(schema.FieldErrors{*fieldErr}, "body")
	case errors.As(err, &throttle):
		return &Error{
			Status: http.StatusTooManyRequests, Code: CodeTooManyRequests, RetryAfter: throttle.RetryAfter,
			Detail: "Too many attempts. Try again later.",
		}
	case errors.As(err, &refusal):
		return m.convertRefusal(refusal)
	case errors.Is(err, state.ErrUnavailable):
		return &Error{
			Status: http.StatusServiceUnavailable, Code: CodeUnavailable, RetryAfter: unavailableRetryAfter, Cause: err,
			Detail: unavailableDetail(err),
		}
	case errors.Is(err, state.ErrUnknownOutcome):
		return &Error{
			Status: http.StatusServiceUnavailable, Code: CodeUnknownOutcome, Cause: err,
			Detail: "The server could not confirm the change. Check whether it was saved before trying again.",
		}
	case errors.As(err, &tooLarge):
		return Errorf(http.StatusRequestEntityTooLarge, "The request body is too large. The limit is %d bytes.", tooLarge.Limit)
	case errors.As(err, &httpErr):
		return &Error{Status: httpErr.Status, Detail: httpErr.Message, Cause: httpErr.Cause}
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return &Error{Status: http.StatusServiceUnavailable, Detail: "The request was canceled or timed out.", Cause: err}
	}
	return &Error{Status: http.StatusInternalServerError, Detail: internalErrorMessage, Cause: err}
}

func (m ErrorMap) convertRefusal(refusal *state.Refusal) *Error {
	e := CodeErrorf(http.StatusBadRequest, refusal.Code, refusal.Text)
	if status, ok := m.Statuses[refusal.Code]; ok {
		e.Status = status
	}
	if code, ok := m.Codes[refusal.Code]; ok {
		e.Code = code
	}
	return e
}

// unavailableDetail tells the user why the replicated state cannot be changed, and what to do.
func unavailableDetail(err error) string {
	switch {
	case errors.Is(err, state.ErrDiskFull):
		return "The server's disk is full. Delete videos, or ask an administrator to free up space."
	case errors.Is(err, state.ErrDiskFailed):
		return "The server's disk does not accept writes, so the change was not saved. An administrator can see what to do in Admin."
	case errors.Is(err, state.ErrNoQuorum):
		return "This server cannot reach the rest of its cluster (no quorum), so the change was not saved. " +
			"Try again when the connection is back."
	}
	return "The server cannot save changes right now. Try again in a moment. " +
		"If the problem persists, ask an administrator to check Admin > System > Servers."
}

// Problem returns the response body for e.
func (e *Error) Problem() Problem {
	p := Problem{
		Type: "about:blank", Title: http.StatusText(e.Status), Status: e.Status, Detail: e.Detail, Error: e.Detail, Code: e.Code,
		Losses: e.Losses, Confirm: e.Confirm,
	}
	if e.Code != "" {
		p.Type = errorDocsURL + e.Code
	}
	if e.Code == CodeUnavailable && errors.Is(e.Cause, state.ErrNoQuorum) {
		p.Reason = codeNoQuorum
	}
	for _, fieldErr := range e.Fields {
		if fieldErr.Field == "" {
			continue
		}
		if p.InvalidParams == nil {
			p.InvalidParams = map[string]InvalidParam{}
		}
		p.InvalidParams[fieldErr.Field] = InvalidParam{Msg: fieldErr.Text, Path: fieldErr.Field, Location: e.Location}
	}
	return p
}

// write sends e as the response.
func (e *Error) write(w http.ResponseWriter) {
	h := w.Header()
	// Remove the headers that a handler may have set for a successful response.
	for _, name := range []string{"Content-Length", "Etag", "Last-Modified"} {
		h.Del(name)
	}
	h.Set("Content-Type", TypeProblem)
	h.Set("Cache-Control", "no-store")
	if e.RetryAfter > 0 {
		// Round up to whole seconds.
		h.Set("Retry-After", strconv.FormatInt(int64((e.RetryAfter+time.Second-1)/time.Second), 10))
	}
	if e.Status == http.StatusUnauthorized {
		challenge := "Bearer"
		if strings.HasPrefix(e.Code, "invalid_") {
			challenge += ` error="` + e.Code + `"`
		}
		h.Set("WWW-Authenticate", challenge)
	}
	w.WriteHeader(e.Status)
	// This fails only if the client has gone.
	_ = json.NewEncoder(w).Encode(e.Problem())
}
