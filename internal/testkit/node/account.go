package node

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"
)

// RootPassword is the root user's password on every test node.
const RootPassword = "the-password-of-root"

// Account is a client of a node's API.
type Account struct {
	url    func(path string) string // a node's port can change when it restarts
	http   *http.Client
	header http.Header // sent with every request
}

// NewAccount returns a client of the server at origin, such as a node inside the test's process.
// It sends an Origin header like the server's pages, so it can use a session in the client's cookie jar.
func NewAccount(origin string, client *http.Client) *Account {
	return &Account{
		url:    func(path string) string { return origin + path },
		http:   client,
		header: http.Header{"Origin": {origin}},
	}
}

// Token returns the account's access token.
func (a *Account) Token() string { return strings.TrimPrefix(a.header.Get("Authorization"), "Bearer ") }

// LogIn logs in as PeerTube's clients do.
func (n *Node) LogIn(ctx context.Context, user, password string) (*Account, error) {
	var client struct {
		ID     string `json:"client_id"`
		Secret string `json:"client_secret"`
	}
	anonymous := n.Anonymous()
	if err := anonymous.Call(ctx, http.MethodGet, "/api/v1/oauth-clients/local", nil, &client); err != nil {
		return nil, err
	}
	form := url.Values{
		"client_id": {client.ID}, "client_secret": {client.Secret}, "grant_type": {"password"}, "response_type": {"code"},
		"username": {user}, "password": {password},
	}
	var token struct {
		Type   string `json:"token_type"`
		Access string `json:"access_token"`
	}
	if err := anonymous.Call(ctx, http.MethodPost, "/api/v1/users/token", form, &token); err != nil {
		return nil, err
	}
	if token.Type != "Bearer" || token.Access == "" {
		return nil, fmt.Errorf("log in as %s: the response has no bearer token", user)
	}
	return anonymous.WithToken(token.Access), nil
}

// Root logs in as root.
func (n *Node) Root(ctx context.Context) *Account {
	n.tb.Helper()
	a, err := n.LogIn(ctx, "root", RootPassword)
	if err != nil {
		n.tb.Fatalf("%v\n%s", err, n.log)
	}
	return a
}

// At returns a client that uses the same login to call another node of the cluster.
func (a *Account) At(n *Node) *Account { return &Account{url: n.URL, http: n.http, header: a.header} }

// WithToken returns an account on the same node that uses another access token.
func (a *Account) WithToken(token string) *Account {
	if token == "" {
		return a.WithHeader("Authorization", "")
	}
	return a.WithHeader("Authorization", "Bearer "+token)
}

// WithHeader returns a client that sends a header with every request, or omits it if value is empty.
func (a *Account) WithHeader(name, value string) *Account {
	changed := *a
	changed.header = a.header.Clone()
	changed.header.Del(name)
	if value != "" {
		changed.header.Set(name, value)
	}
	return &changed
}

// Anonymous returns an anonymous client.
func (n *Node) Anonymous() *Account { return &Account{url: n.URL, http: n.http, header: http.Header{}} }

// StatusError reports a non-2xx response.
type StatusError struct {
	Status int
	Body   string
}

func (e *StatusError) Error() string { return fmt.Sprintf("status %d: %s", e.Status, e.Body) }

// Files is a multipart form body with file contents by field name.
type Files map[string][]byte

// JSON is a body that is sent as JSON without being checked or encoded.
type JSON string

// Call sends an API request. A body of type url.Values or Files is sent as a form, a []byte or JSON is
// sent unchanged, and any other value is encoded as JSON. The JSON response is decoded into reply. The
// body and the reply may both be nil. For a non-2xx response the error wraps a *StatusError.
func (a *Account) Call(ctx context.Context, method, path string, body, reply any) error {
	res, text, err := a.Do(ctx, method, path, body)
	switch {
	case err != nil:
		return fmt.Errorf("%s %s: %w", method, path, err)
	case res.StatusCode < 200 || res.StatusCode > 299:
		return fmt.Errorf("%s %s: %w", method, path, &StatusError{res.StatusCode, string(text)})
	case reply == nil:
		return nil
	}
	if err := json.Unmarshal(text, reply); err != nil {
		return fmt.Errorf("%s %s: %w: %s", method, path, err, text)
	}
	return nil
}

// Do sends a request like Call, and returns the response and its body regardless of its status.
// It confirms what a change would destroy, as a user would, unless the account has the header Shoal-Confirm.
func (a *Account) Do(ctx context.Context, method, path string, body any) (*http.Response, []byte, error) {
	res, text, err := a.doOnce(ctx, method, path, body)
	if err != nil {
		return res, text, err
	}
	if token := Confirmation(res.StatusCode, text); token != "" && a.header.Get(HeaderConfirm) == "" {
		return a.WithHeader(HeaderConfirm, token).doOnce(ctx, method, path, body)
	}
	return res, text, nil
}

// HeaderConfirm is the header that confirms a change's losses.
const HeaderConfirm = "Shoal-Confirm"

// Confirmation returns the value of HeaderConfirm that a reply asks for, or "".
func Confirmation(status int, body []byte) string {
	var problem struct{ Code, Confirm string }
	if status != http.StatusConflict || json.Unmarshal(body, &problem) != nil || problem.Code != "confirmation_required" {
		return ""
	}
	return problem.Confirm
}

func (a *Account) doOnce(ctx context.Context, method, path string, body any) (*http.Response, []byte, error) {
	content, contentType, err := encodeBody(body)
	if err != nil {
		return nil, nil, err
	}
	req, err := http.NewRequestWithContext(ctx, method, a.url(path), bytes.NewReader(content))
	if err != nil {
		return nil, nil, err
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	maps.Copy(req.Header, a.header)
	res, err := a.http.Do(req)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	return res, text, err
}

func encodeBody(body any) (content []byte, contentType string, err error) {
	switch b := body.(type) {
	case nil:
		return nil, "", nil
	case url.Values:
		return []byte(b.Encode()), "application/x-www-form-urlencoded", nil
	case Files:
		return b.encode()
	case []byte:
		return b, http.DetectContentType(b), nil
	case JSON:
		return []byte(b), "application/json", nil
	}
	content, err = json.Marshal(body)
	return content, "application/json", err
}

func (f Files) encode() (content []byte, contentType string, err error) {
	var form bytes.Buffer
	w := multipart.NewWriter(&form)
	for name, data := range f {
		part, err := w.CreateFormFile(name, name)
		if err != nil {
			return nil, "", err
		}
		if _, err := part.Write(data); err != nil {
			return nil, "", err
		}
	}
	if err := w.Close(); err != nil {
		return nil, "", err
	}
	return form.Bytes(), w.FormDataContentType(), nil
}

// Send sends an API request with a streamed body, and returns the response regardless of its
// status. The caller must close its body.
func (a *Account) Send(ctx context.Context, method, path string, header http.Header, body io.Reader, length int64) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, a.url(path), body)
	if err != nil {
		return nil, err
	}
	req.ContentLength = length
	for name, values := range header {
		req.Header[http.CanonicalHeaderKey(name)] = values
	}
	maps.Copy(req.Header, a.header)
	return a.http.Do(req)
}
