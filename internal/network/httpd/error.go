package httpd

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// Error is an HTTP error response.
type Error struct {
	Status  int           // 400 to 599
	Message string        // safe to show to the client; should say what to do next
	Cause   error         // for the log, never shown; may be nil
	MaxAge  time.Duration // cache lifetime, in whole seconds; 0 disables caching

	Code       string        // identifies the error to programs; may be empty
	RetryAfter time.Duration // sent as Retry-After, in whole seconds, if it is set
}

// Error returns the status, message and cause, for logging.
func (e *Error) Error() string {
	if e.Cause == nil {
		return fmt.Sprintf("%d: %s", e.Status, e.Message)
	}
	return fmt.Sprintf("%d: %s: %v", e.Status, e.Message, e.Cause)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// HandlerFunc either writes a response or returns an error without writing. An error other than
// *Error results in a 500 that hides its text.
type HandlerFunc func(http.ResponseWriter, *http.Request) error

// ServeHTTP makes a HandlerFunc an http.Handler.
func (f HandlerFunc) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := f(w, r); err != nil {
		WriteError(w, err)
	}
}

// problem is an error body (RFC 9457, section 3.1). Its type is always "about:blank".
type problem struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail,omitempty"`
}

// WriteError sends err as application/problem+json (RFC 9457) and records its cause for the log. It
// clears the headers that described the intended response (type, length, encoding, validators,
// caching) and keeps others, such as CORS. It writes nothing if the response has already started.
func WriteError(w http.ResponseWriter, err error) {
	reply := &Error{Status: http.StatusInternalServerError, Message: "internal server error; see the server log for details"}
	if e := (*Error)(nil); errors.As(err, &e) {
		reply = e
	}
	if rec := unwrapResponse(w); rec != nil {
		rec.cause = err
		if rec.status != 0 { // the response has already started
			return
		}
	}
	h := w.Header()
	for _, name := range []string{"Content-Length", "Content-Encoding", "Content-Range", "Etag", "Last-Modified", "Expires"} {
		h.Del(name)
	}
	h.Set("Content-Type", "application/problem+json")
	h.Set("Cache-Control", "no-store")
	if s := int64(reply.MaxAge / time.Second); s > 0 {
		h.Set("Cache-Control", fmt.Sprintf("public, max-age=%d", s))
	}
	if s := int64(reply.RetryAfter / time.Second); s > 0 {
		h.Set("Retry-After", fmt.Sprint(s))
	}
	w.WriteHeader(reply.Status)
	// A write fails only if the client is gone.
	_, _ = w.Write(reply.Problem())
}

// Problem returns an application/problem+json body.
func Problem(status int, message string) []byte {
	return (&Error{Status: status, Message: message}).Problem()
}

// Problem returns the error as application/problem+json.
func (e *Error) Problem() []byte {
	// Marshaling strings and an integer cannot fail.
	text, _ := json.Marshal(struct {
		problem
		Code string `json:"code,omitempty"`
	}{problem{Type: "about:blank", Title: http.StatusText(e.Status), Status: e.Status, Detail: e.Message}, e.Code})
	return append(text, '\n')
}
