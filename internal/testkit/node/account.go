package node

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"
)

// RootPassword is the root user's password on every test node.
const RootPassword = "the-password-of-root"

// Account is a client of a node's PeerTube-compatible API.
type Account struct {
	node  *Node
	token string
}

// Token returns the account's access token.
func (a *Account) Token() string { return a.token }

// LogIn logs in as PeerTube's clients do.
func (n *Node) LogIn(ctx context.Context, user, password string) (*Account, error) {
	var client struct {
		ID     string `json:"client_id"`
		Secret string `json:"client_secret"`
	}
	anonymous := &Account{node: n}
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
	return &Account{n, token.Access}, nil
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
func (a *Account) At(n *Node) *Account { return &Account{n, a.token} }

// WithToken returns an account on the same node that uses another access token.
func (a *Account) WithToken(token string) *Account { return &Account{a.node, token} }

// Anonymous returns an anonymous client.
func (n *Node) Anonymous() *Account { return &Account{node: n} }

// StatusError reports a non-2xx response.
type StatusError struct {
	Status int
	Body   string
}

func (e *StatusError) Error() string { return fmt.Sprintf("status %d: %s", e.Status, e.Body) }

// Files is a multipart form body with file contents by field name.
type Files map[string][]byte

// Call sends an API request. A body of type url.Values or Files is sent as a form, a []byte is sent
// unchanged, and any other value is sent as JSON. The JSON response is decoded into reply. The body
// and the reply may both be nil. For a non-2xx response the error wraps a *StatusError.
func (a *Account) Call(ctx context.Context, method, path string, body, reply any) error {
	status, text, err := a.roundTrip(ctx, method, path, body)
	switch {
	case err != nil:
		return fmt.Errorf("%s %s: %w", method, path, err)
	case status < 200 || status > 299:
		return fmt.Errorf("%s %s: %w", method, path, &StatusError{status, string(text)})
	case reply == nil:
		return nil
	}
	if err := json.Unmarshal(text, reply); err != nil {
		return fmt.Errorf("%s %s: %w: %s", method, path, err, text)
	}
	return nil
}

func (a *Account) roundTrip(ctx context.Context, method, path string, body any) (int, []byte, error) {
	var content io.Reader
	contentType := ""
	switch b := body.(type) {
	case nil:
	case url.Values:
		content, contentType = strings.NewReader(b.Encode()), "application/x-www-form-urlencoded"
	case Files:
		var form bytes.Buffer
		w := multipart.NewWriter(&form)
		for name, data := range b {
			part, err := w.CreateFormFile(name, name)
			if err == nil {
				_, err = part.Write(data)
			}
			if err != nil {
				return 0, nil, err
			}
		}
		if err := w.Close(); err != nil {
			return 0, nil, err
		}
		content, contentType = &form, w.FormDataContentType()
	case []byte:
		content, contentType = bytes.NewReader(b), http.DetectContentType(b)
	default:
		text, err := json.Marshal(body)
		if err != nil {
			return 0, nil, err
		}
		content, contentType = bytes.NewReader(text), "application/json"
	}
	req, err := http.NewRequestWithContext(ctx, method, a.node.URL(path), content)
	if err != nil {
		return 0, nil, err
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	if a.token != "" {
		req.Header.Set("Authorization", "Bearer "+a.token)
	}
	res, err := a.node.http.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	return res.StatusCode, text, err
}

// Send sends an API request with a streamed body, and returns the response regardless of its
// status. The caller must close its body.
func (a *Account) Send(ctx context.Context, method, path string, header http.Header, body io.Reader, length int64) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, a.node.URL(path), body)
	if err != nil {
		return nil, err
	}
	req.ContentLength = length
	for name, values := range header {
		req.Header[http.CanonicalHeaderKey(name)] = values
	}
	req.Header.Set("Authorization", "Bearer "+a.token)
	return a.node.http.Do(req)
}
