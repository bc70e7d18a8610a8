package helper

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
)

// Client calls the helper. It connects for each call, so the helper can restart at any time. Calls
// have no timeout besides their context. It is safe for concurrent use.
type Client struct{ transport *http.Transport }

// NewClient returns a client for the helper that listens on socket.
func NewClient(socket string) *Client {
	return &Client{&http.Transport{
		DisableKeepAlives: true, DisableCompression: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
			if err != nil {
				return nil, &Error{CodeUnavailable, "shoal-helper is unreachable: " + err.Error()}
			}
			return conn, nil
		},
	}}
}

// Call sends a JSON request and decodes the reply. Both the request and the destination for the
// reply may be nil. The error is an *Error if the handler failed or the helper is not running.
func (c *Client) Call(ctx context.Context, name string, in, out any) error {
	request, err := json.Marshal(in)
	if err != nil {
		return fmt.Errorf("call %s: %w", name, err)
	}
	reply, err := c.Stream(ctx, name, bytes.NewReader(request))
	if err != nil {
		return err
	}
	defer reply.Close()
	if out == nil {
		out = new(json.RawMessage)
	}
	if err := json.NewDecoder(io.LimitReader(reply, maxMessageBytes)).Decode(out); err != nil {
		return fmt.Errorf("read reply to %s: %w", name, err)
	}
	return nil
}

// Stream sends a request body, which may be nil, and returns the reply as soon as it starts to
// arrive. The caller must close the reply. It learns whether the handler succeeded only by reading
// the reply to its end.
func (c *Client) Stream(ctx context.Context, name string, body io.Reader) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://helper/"+name, body)
	if err != nil {
		return nil, err
	}
	res, err := c.transport.RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("call %s: %w", name, err)
	}
	if res.StatusCode == http.StatusOK {
		return reply{res}, nil
	}
	defer res.Body.Close()
	if res.StatusCode == http.StatusNotFound {
		return nil, &Error{CodeUnknownCall, fmt.Sprintf("shoal-helper has no call %q", name)}
	}
	failure := new(Error)
	if err := json.NewDecoder(io.LimitReader(res.Body, maxMessageBytes)).Decode(failure); err != nil {
		return nil, fmt.Errorf("call %s: %s", name, res.Status)
	}
	return nil, failure
}

// reply is a response body that ends with the handler's error, if there was one.
type reply struct{ res *http.Response }

func (r reply) Read(p []byte) (int, error) {
	n, err := r.res.Body.Read(p)
	if errors.Is(err, io.EOF) {
		if v, _ := url.ParseQuery(r.res.Trailer.Get(errorTrailer)); len(v) > 0 {
			err = &Error{v.Get("code"), v.Get("message")}
		}
	}
	return n, err
}

func (r reply) Close() error { return r.res.Body.Close() }
