// Package peertube publishes to an account on a PeerTube server, or on another Shoal.
package peertube

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"strings"

	"shoal/internal/storage/publishing/remote"
)

// Client acts for one account and channel. It implements remote.Server, and is not safe for
// concurrent use.
type Client struct {
	HTTP    *remote.Client
	URL     string // the server's origin
	Channel Channel
	Token   string
	// Renew, if set, returns an access token in place of one that the server has rejected.
	Renew func(ctx context.Context, rejected string) (string, error)

	secrets []string // besides Token, kept out of errors
}

// do sends a request, and repeats it once if the access token has expired.
func (c *Client) do(ctx context.Context, method, path string, header http.Header, body remote.Body) (*remote.Reply, error) {
	send := func() (*remote.Reply, error) {
		if c.Token != "" {
			header.Set("Authorization", "Bearer "+c.Token)
		}
		return c.HTTP.Do(ctx, method, c.URL+"/api/v1/"+path, header, body)
	}
	reply, err := send()
	if err != nil {
		return reply, err
	}
	if reply.Status != http.StatusUnauthorized || c.Renew == nil {
		return reply, nil
	}
	token, err := c.Renew(ctx, c.Token)
	if err != nil {
		return nil, err
	}
	c.Token = token
	return send()
}

// call sends a request and decodes its reply into result, unless that is nil.
func (c *Client) call(ctx context.Context, method, path string, body remote.Body, result any) error {
	reply, err := c.do(ctx, method, path, http.Header{}, body)
	if err != nil {
		return err
	}
	return c.decode(reply, result)
}

func (c *Client) get(ctx context.Context, path string, result any) error {
	return c.call(ctx, "GET", path, remote.Body{}, result)
}

func (c *Client) delete(ctx context.Context, path string) error {
	return ignoreGone(c.call(ctx, "DELETE", path, remote.Body{}, nil))
}

func ignoreGone(err error) error {
	if errors.Is(err, remote.ErrGone) {
		return nil
	}
	return err
}

var errUnexpected = &remote.Error{Reason: remote.Unexpected, Detail: "The reply is not that of a PeerTube server."}

func (c *Client) decode(reply *remote.Reply, result any) error {
	switch {
	case !reply.OK():
		return c.failure(reply)
	case result == nil && reply.Status == http.StatusNoContent:
		return nil
	case json.Unmarshal(reply.Body, &result) != nil: // such as a maintenance page
		return errUnexpected
	}
	return nil
}

// reasons maps PeerTube's error codes.
var reasons = map[string]remote.Reason{
	"invalid_grant":                    remote.LoginNeeded,
	"account_blocked":                  remote.LoginNeeded,
	"invalid_token":                    remote.ServerError, // Client.do has already tried a new token, if it can get one
	"missing_two_factor":               remote.CodeNeeded,
	"invalid_two_factor":               remote.WrongCode,
	"quota_reached":                    remote.Quota,
	"live_not_enabled":                 remote.LiveDisabled,
	"max_user_lives_limit_reached":     remote.LiveLimit,
	"max_instance_lives_limit_reached": remote.LiveLimit,
}

// failure converts an unwanted reply. Only PeerTube's own 404 means that something is gone, because
// a proxy may send that status while the server is down.
func (c *Client) failure(reply *remote.Reply) error {
	e := reply.Failure()
	var problem struct {
		Code   any // a number for some errors
		Detail string
	}
	if json.Unmarshal(reply.Body, &problem) != nil {
		return e
	}
	if reply.Status == http.StatusNotFound {
		return remote.ErrGone
	}
	for _, secret := range append(c.secrets, c.Token) {
		if secret != "" {
			problem.Detail = strings.ReplaceAll(problem.Detail, secret, "***")
		}
	}
	e.Reason = cmp.Or(reasons[fmt.Sprint(problem.Code)], e.Reason)
	e.Detail = cmp.Or(truncate(problem.Detail, 300), e.Detail)
	return e
}

// object is a JSON object of strings, numbers and lists.
type object map[string]any

func (o object) body() remote.Body {
	data, _ := json.Marshal(o) // such values cannot fail
	return remote.Bytes("application/json", data)
}

// fileBody returns a multipart form with one file.
func fileBody(field, name, contentType string, data []byte) remote.Body {
	var buffer bytes.Buffer // its writes cannot fail
	form := multipart.NewWriter(&buffer)
	part, _ := form.CreatePart(textproto.MIMEHeader{
		"Content-Disposition": {multipart.FileContentDisposition(field, name)},
		"Content-Type":        {contentType},
	})
	_, _ = part.Write(data)
	_ = form.Close()
	return remote.Bytes(form.FormDataContentType(), buffer.Bytes())
}

func truncate(text string, characters int) string { return fmt.Sprintf("%.*s", characters, text) }

// entry is a video or a playlist in a reply.
type entry struct {
	ID          int64
	UUID        string
	Name        string
	DisplayName string
	IsLive      bool
}

const pageSize, maxPages = 100, 100

// search returns the first entry of a list for which match is true, or the zero value.
func search[T any](ctx context.Context, c *Client, path string, match func(T) (bool, error)) (none T, err error) {
	separator := "?"
	if strings.Contains(path, "?") {
		separator = "&"
	}
	for number := range maxPages {
		var page struct{ Data []T }
		err := c.get(ctx, fmt.Sprintf("%s%sstart=%d&count=%d", path, separator, number*pageSize, pageSize), &page)
		if errors.Is(err, remote.ErrGone) {
			return none, errUnexpected // the list is missing, which does not prove that the entry is gone
		}
		if err != nil {
			return none, err
		}
		for _, e := range page.Data {
			found, err := match(e)
			if err != nil {
				return e, err
			}
			if found {
				return e, nil
			}
		}
		if len(page.Data) < pageSize {
			return none, nil
		}
	}
	return none, errUnexpected
}
