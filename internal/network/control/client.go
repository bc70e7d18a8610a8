package control

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"syscall"
)

// ErrNoNode reports that no node is running in the data directory.
var ErrNoNode = errors.New("no node is running in this data directory; start the node, or specify its directory with --data")

// Client calls the node running in a data directory. It implements Node.
type Client struct {
	dataDir string
	http    http.Client
}

var _ Node = (*Client)(nil)

// Dial returns a client. It does not connect until the first call.
func Dial(dataDir string) *Client {
	c := &Client{dataDir: dataDir}
	c.http.Transport = &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			path, done, err := shortPath(dataDir)
			if err != nil {
				return nil, err
			}
			defer done()
			var d net.Dialer
			return d.DialContext(ctx, "unix", path)
		},
	}
	return c
}

// request sends a request. The caller must close the response body.
func (c *Client) request(ctx context.Context, method, path string, body any) (*http.Response, error) {
	var content io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		content = bytes.NewReader(text)
	}
	r, err := http.NewRequestWithContext(ctx, method, "http://node"+path, content)
	if err != nil {
		return nil, err
	}
	res, err := c.http.Do(r)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED):
		return nil, fmt.Errorf("%w (checked %s)", ErrNoNode, c.dataDir)
	case err != nil:
		return nil, fmt.Errorf("contact node: %w", err)
	case res.StatusCode == http.StatusOK:
		return res, nil
	}
	defer func() { _ = res.Body.Close() }()
	var failure errorResponse
	if err := json.NewDecoder(io.LimitReader(res.Body, maxRequestBytes)).Decode(&failure); err != nil {
		return nil, fmt.Errorf("contact node: unexpected status %s", res.Status)
	}
	if failure.Error == "" {
		return nil, fmt.Errorf("contact node: unexpected status %s", res.Status)
	}
	return nil, errors.New(failure.Error)
}

func (c *Client) call(ctx context.Context, method, path string, body, reply any) error {
	res, err := c.request(ctx, method, path, body)
	if err != nil {
		return err
	}
	defer func() { _ = res.Body.Close() }()
	if reply == nil {
		return nil
	}
	if err := json.NewDecoder(res.Body).Decode(reply); err != nil {
		return fmt.Errorf("read node response: %w", err)
	}
	return nil
}

// Status implements Node. Here and below, the call decodes the reply into the named result.
func (c *Client) Status(ctx context.Context, hash bool) (s Status, err error) {
	return s, c.call(ctx, http.MethodGet, fmt.Sprintf("/status?hash=%t", hash), nil, &s)
}

// Token implements Node.
func (c *Client) Token(ctx context.Context, request TokenRequest) (t Token, err error) {
	return t, c.call(ctx, http.MethodPost, "/token", request, &t)
}

// Join implements Node.
func (c *Client) Join(ctx context.Context, j JoinRequest) error {
	return c.call(ctx, http.MethodPost, "/join", j, nil)
}

// Pair implements Node.
func (c *Client) Pair(ctx context.Context, discard bool) (p Pairing, err error) {
	return p, c.call(ctx, http.MethodPost, "/pair", discard, &p)
}

// Add implements Node.
func (c *Client) Add(ctx context.Context, a AddRequest) error {
	return c.call(ctx, http.MethodPost, "/add", a, nil)
}

// Password implements Node.
func (c *Client) Password(ctx context.Context, p Password) (generated Password, err error) {
	return generated, c.call(ctx, http.MethodPost, "/password", p, &generated)
}

// Promote implements Node.
func (c *Client) Promote(ctx context.Context, node string) error {
	return c.nodeAction(ctx, node, "promote")
}

// PromoteAlone implements Node.
func (c *Client) PromoteAlone(ctx context.Context) error {
	return c.call(ctx, http.MethodPost, "/alone", nil, nil)
}

// Remove implements Node.
func (c *Client) Remove(ctx context.Context, node string) error {
	return c.nodeAction(ctx, node, "remove")
}

// ForceRemove implements Node.
func (c *Client) ForceRemove(ctx context.Context, node string) error {
	return c.nodeAction(ctx, node, "force-remove")
}

// Revoke implements Node.
func (c *Client) Revoke(ctx context.Context, request RevokeRequest) (r RevokeResult, err error) {
	return r, c.call(ctx, http.MethodPost, "/revoke", request, &r)
}

// Drain implements Node.
func (c *Client) Drain(ctx context.Context, node string, on bool) error {
	if on {
		return c.nodeAction(ctx, node, "drain")
	}
	return c.nodeAction(ctx, node, "undrain")
}

func (c *Client) nodeAction(ctx context.Context, node, action string) error {
	return c.call(ctx, http.MethodPost, "/nodes/"+url.PathEscape(node)+"/"+action, nil, nil)
}

// Backup implements Node.
func (c *Client) Backup(ctx context.Context, w io.Writer, recordings bool) error {
	return c.copyBackup(ctx, w, fmt.Sprintf("/backup?recordings=%t", recordings))
}

// BackupState implements Node.
func (c *Client) BackupState(ctx context.Context, w io.Writer) error {
	return c.copyBackup(ctx, w, "/backup?noMusic=true")
}

func (c *Client) copyBackup(ctx context.Context, w io.Writer, path string) error {
	res, err := c.request(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	defer func() { _ = res.Body.Close() }()
	if _, err := io.Copy(w, res.Body); err != nil {
		return fmt.Errorf("backup interrupted: %w; the partial output cannot be restored", err)
	}
	return nil
}
